package s3

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// A bucket's region does not affect where its data is stored. Hangar still stores the region,
// because clients compare the reported region with the region that they asked for, and sign
// requests for the reported region.

// legacyEU is S3's old name for eu-west-1. The old name appears only in XML bodies.
const legacyEU, legacyEURegion = setting.Location("EU"), "eu-west-1"

// awsRegions lists AWS's regions. ListBuckets accepts any of them as a filter.
var awsRegions = strings.Fields(`af-south-1 ap-east-1 ap-east-2 ap-northeast-1 ap-northeast-2 ap-northeast-3 ap-south-1 ap-south-2
 ap-southeast-1 ap-southeast-2 ap-southeast-3 ap-southeast-4 ap-southeast-5 ap-southeast-6 ap-southeast-7 ca-central-1
 ca-west-1 cn-north-1 cn-northwest-1 eu-central-1 eu-central-2 eu-north-1 eu-south-1 eu-south-2 eu-west-1 eu-west-2 eu-west-3
 il-central-1 me-central-1 me-south-1 mx-central-1 sa-east-1 us-east-1 us-east-2 us-gov-east-1 us-gov-west-1 us-west-1 us-west-2`)

// regionOf returns the region that clients see for a bucket, or the cluster's region if b is nil.
func (a *API) regionOf(b *catalog.Bucket) string {
	switch {
	case b == nil || b.Location == "":
		return a.Region
	case b.Location == legacyEU:
		return legacyEURegion
	}
	return string(b.Location)
}

// isRegion reports whether name is the cluster's region or an AWS region.
func (a *API) isRegion(name string) bool {
	return name == a.Region || slices.Contains(awsRegions, name)
}

func (a *API) getBucketLocation(c *call) (*httpd.Response, error) {
	at := cmp.Or(string(c.bucket.Location), a.Region)
	if at == oldestRegion { // S3 reports us-east-1 as an empty element
		return c.respondBody(xmlType, []byte(s3xml.Declaration+`<LocationConstraint xmlns="`+s3xml.Namespace+`"/>`)), nil
	}
	x := s3xml.NewDocument("LocationConstraint")
	x.Text(at)
	return c.respondWith(x), nil
}

// createInRegion creates the caller's bucket with the requested location. Admin processes of older
// releases reject the location setting, so during an upgrade the bucket is created without a
// location.
func (a *API) createInRegion(c *caller, location string, settings []setting.Change) error {
	if location != "" && location != a.Region {
		at, err := setting.Of("location", location)
		if err != nil {
			return err
		}
		_, err = a.Buckets.Create(c.ctx, c.key.ID, c.at.bucket, append(slices.Clip(settings), at)...)
		if !fault.Is(err, fault.Invalid) {
			return err
		}
	}
	_, err := a.Buckets.Create(c.ctx, c.key.ID, c.at.bucket, settings...)
	return err
}

// bucketAddress returns the bucket's URL without a trailing slash. The URL normally has the
// request's host. If the host is an IP address, which other clients may not be able to reach, and a
// root domain is set, bucketAddress returns the virtual-hosted URL instead.
func (c *caller) bucketAddress() string {
	asked := strings.TrimSuffix(c.fullURL(), "/")
	host, port, err := net.SplitHostPort(c.req.Host)
	if err != nil {
		host, port = c.req.Host, ""
	}
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err != nil || c.api.RootDomain == "" {
		return asked
	}
	if port != "" {
		port = ":" + port
	}
	scheme, _, _ := strings.Cut(asked, "://")
	return scheme + "://" + c.at.bucket + "." + strings.TrimPrefix(c.api.RootDomain, ".") + port
}
