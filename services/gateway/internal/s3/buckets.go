package s3

import (
	"iter"
	"math"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/control"
)

// maxBuckets is the maximum number of buckets in one page of ListBuckets.
const maxBuckets = 10_000

// listBucketsParams holds the query parameters of ListBuckets.
type listBucketsParams struct {
	prefix, after string
	// region restricts the listing to one region. An empty string means all regions.
	region string
	limit  int
	// withRegions adds each bucket's region to the response. S3 includes the regions if the request
	// has any parameter.
	withRegions bool
}

func (a *API) parseListBuckets(r *request) (p listBucketsParams, err error) {
	p = listBucketsParams{prefix: r.query.get("prefix")}
	for _, name := range r.route.params {
		p.withRegions = p.withRegions || r.query.has(name)
	}

	if p.limit, err = r.number("max-buckets", maxBuckets, math.MaxInt32); err != nil {
		return p, err
	}
	if p.limit < 1 || p.limit > maxBuckets {
		return p, badArgument("max-buckets", r.query.get("max-buckets"), "Argument max-buckets must be an integer between 1 and 10000")
	}
	if token := r.query.get("continuation-token"); token != "" {
		if p.after, err = readToken(token); err != nil {
			return p, err
		}
	}

	region, ok := r.query.lookup("bucket-region")
	p.region = region
	if ok && !a.isRegion(region) {
		return p, failWith(invalidArgument, "Argument value "+region+" is not a valid AWS Region", "ArgumentName", "bucket-region")
	}
	return p, nil
}

func (a *API) listBuckets(c *caller) (*httpd.Response, error) {
	p, err := a.parseListBuckets(c.request)
	if err != nil {
		return nil, err
	}

	visible, err := c.visibleBuckets(p.after)
	if err != nil {
		return nil, err
	}

	x := s3xml.NewDocument("ListAllMyBucketsResult")
	writeUser(x, "Owner", a.Owner)
	x.Start("Buckets")
	last, more, n := "", false, 0
	for b := range visible {
		if !strings.HasPrefix(b.Name, p.prefix) || p.region != "" && a.regionOf(b.Bucket) != p.region {
			continue
		}
		if n == p.limit {
			more = true
			break
		}
		a.writeBucketEntry(x, b, p.withRegions)
		last, n = b.Name, n+1
	}

	x.End("Buckets")
	if more {
		x.Element("ContinuationToken", makeToken(last))
	}
	x.Optional("Prefix", p.prefix)
	return c.respondWith(x), nil
}

// visibleBuckets returns the buckets that the caller may see, starting after the given name. Under
// a MinIO policy, s3:ListAllMyBuckets shows all buckets. A MinIO user without s3:ListAllMyBuckets
// sees the buckets on which s3:ListBucket or s3:GetBucketLocation is allowed, and is denied if
// there are none.
func (c *caller) visibleBuckets(after string) (iter.Seq[control.Named], error) {
	v, ok := c.view.(*control.View)
	if !ok {
		return c.view.BucketsOf(c.key.ID, after), nil
	}

	var visible []control.Named
	switch {
	case !c.admission.MinIO() && (c.key.AllowCreateBucket || len(v.Owners()) == 0 || c.key.Policy != nil):
		return v.BucketsOf(c.key.ID, after), nil
	case !c.admission.MinIO(): // a user without policies, in a cluster that replaces MinIO
		visible = slices.Collect(v.BucketsOf(c.key.ID, after))
	case c.admission.ListsAll(c.fact):
		return v.AllBuckets(c.key, after), nil
	default:
		visible = slices.DeleteFunc(slices.Collect(v.AllBuckets(c.key, after)), func(b control.Named) bool {
			return !c.admission.MayAlone(b.Bucket, access.Ask{Bucket: b.Name, Need: access.Any, Action: "s3:ListBucket", Facts: c.topLevelFact}) &&
				!c.admission.MayAlone(b.Bucket, access.Ask{Bucket: b.Name, Need: access.Any, Action: "s3:GetBucketLocation", Facts: c.topLevelFact})
		})
	}

	if len(visible) == 0 && after == "" {
		return nil, denied("the key has neither s3:ListAllMyBuckets nor access to any bucket")
	}
	return slices.Values(visible), nil
}

// topLevelFact returns the values of a condition key as if the request listed the bucket's top
// level, with the corresponding prefix and delimiter.
func (c *caller) topLevelFact(key string) []string {
	switch key {
	case "s3:prefix":
		return []string{""}
	case "s3:delimiter":
		return []string{"/"}
	}
	return c.fact(key)
}

func (a *API) writeBucketEntry(x *s3xml.Writer, b control.Named, located bool) {
	x.Start("Bucket")
	x.Element("Name", b.Name)
	x.Time("CreationDate", b.Bucket.Created)
	if located {
		x.Element("BucketRegion", a.regionOf(b.Bucket))
		x.Element("BucketArn", arnOfBucket+b.Name)
	}
	x.End("Bucket")
}
