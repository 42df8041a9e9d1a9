package s3

import (
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// createConfiguration is the optional body of CreateBucket.
type createConfiguration struct {
	XMLName            struct{} `xml:"CreateBucketConfiguration"`
	LocationConstraint string
	Location           *struct{}
	Bucket             *struct{}
	Tags               setting.TagSet
}

// oldestRegion is where S3 began. It has no name in documents, and habits that it
// kept.
const oldestRegion = "us-east-1"

// ofAWS is how AWS names its regions, and how it named the first in Europe.
var ofAWS = regexp.MustCompile(`^([a-z]{2,4}(-[a-z]+)+-[0-9]{1,2}|EU)$`)

// checkLocation refuses a location that is no region. There is one place, and clients
// name what they were told: the region of the cluster, the one that they sign for, or
// any of AWS's.
func (a *API) checkLocation(c *caller, location string) error {
	const global = "aws-global" // what SDKs call AWS without a region
	signed := c.identity.Region
	switch {
	case location == "", location == a.Region:
		return nil
	case location == global && signed != "" && signed != oldestRegion:
		return fail(illegalLocation, "The %s location constraint is incompatible for the region specific endpoint this request was sent to.", location)
	case location != global && (location == signed || ofAWS.MatchString(location)):
		return nil
	}
	return failWith(invalidLocation, "", "LocationConstraint", location)
}

var illegalLocation = code("IllegalLocationConstraintException", http.StatusBadRequest, "The specified location constraint is not valid.")

// How AWS names a bucket among all that it has.
const (
	hdrBucketARN = "x-amz-bucket-arn"
	arnOfBucket  = "arn:aws:s3:::"
)

// hdrLockBucket makes a bucket whose versions can be locked.
const hdrLockBucket = "x-amz-bucket-object-lock-enabled"

const hdrOwnership = "x-amz-object-ownership"

// ownership is that which a new bucket is to have; empty if neither the request nor the
// operator says.
func (a *API) ownership(r *request) (setting.Ownership, error) {
	value, given := r.headers.Get(hdrOwnership)
	o := setting.Ownership(value)
	if given == 0 && (a.ACLs || a.IgnoreACLs) {
		return setting.ObjectWriter, nil
	}
	if given > 0 && (o == setting.OwnerRemoved || o != setting.OwnerEnforced && !o.HasACLs()) {
		return "", failWith(invalidArgument, "Invalid "+hdrOwnership+" header: "+value, "ArgumentName", hdrOwnership)
	}
	return o, nil
}

// settings are those that a new bucket is to begin with.
func (conf *createConfiguration) settings(lock string, owned setting.Ownership) (changes []setting.Change, err error) {
	set := func(name string, v any) {
		c, wrong := setting.Of(name, v)
		changes, err = append(changes, c), errors.Join(err, wrong)
	}
	tags, err := conf.Tags.Read()
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(tags, func(t setting.Tag) bool { return strings.HasPrefix(t.Key, "aws:") }) {
		return nil, failWith(invalidTag, "User-defined tag keys can't start with \"aws:\". This prefix is reserved for system tags. Remove \"aws:\" from your tag keys and try again.")
	}
	if len(tags) > 0 {
		set("tags", tags)
	}
	switch strings.ToLower(lock) {
	case "", "false":
	case "true":
		set("versioning", setting.Enabled)
		set("objectLock", setting.ObjectLock{})
	default:
		return nil, badArgument(hdrLockBucket, lock, "The value of "+hdrLockBucket+" must be true or false.")
	}
	if owned.HasACLs() { // the other kind is so anyway
		set("ownership", owned)
	}
	if err == nil {
		err = new(setting.Settings).Apply(changes...)
	}
	return changes, err
}

func (a *API) createBucket(c *caller) (*httpd.Response, error) {
	var conf createConfiguration
	if c.req.ContentLength != 0 {
		if err := c.document(&conf); err != nil {
			return nil, err
		}
		if conf.Location != nil || conf.Bucket != nil {
			return nil, fail(notImplemented, "Buckets with a location type or bucket type are not implemented.")
		}
		if err := a.checkLocation(c, conf.LocationConstraint); err != nil {
			return nil, err
		}
	}
	if catalog.ValidBucketName(c.at.bucket) != nil {
		return nil, fail(invalidBucketName, "")
	}
	owned, err := a.ownership(c.request)
	if err != nil {
		return nil, err
	}
	settings, err := conf.settings(c.header(hdrLockBucket), owned)
	if err != nil {
		return nil, err
	}
	list, _, err := a.aclHeaders(c.headers)
	if err != nil {
		return nil, err
	}
	if len(list.grants) > 0 {
		change, err := setting.Of("acl", list.grants)
		if err != nil {
			return nil, err
		}
		settings = append(settings, change)
	}
	if a.IgnoreACLs && !a.ACLs && c.header(hdrOwnership) == "" {
		settings = append(settings, setting.IgnoredLists()...)
	}
	err = a.createInRegion(c, conf.LocationConstraint, settings)
	switch {
	case fault.Is(err, fault.AlreadyExists), fault.Is(err, fault.Denied):
		region := cmp.Or(conf.LocationConstraint, c.identity.Region, a.Region) // where the client expects the bucket
		if err := a.thereAlready(c, region, err); err != nil {
			return nil, err
		}
		if c.existingLacks(list.grants) {
			return nil, fail(bucketOwned, "")
		}
	case fault.Is(err, fault.Invalid):
		e := describe(err)
		e.Code = invalidBucketName
		return nil, e
	case fault.Is(err, fault.NotFound):
		return nil, denied("the access key was deleted")
	case err != nil:
		return nil, err
	}
	resp := c.response(http.StatusOK, 2)
	if conf.LocationConstraint == "" {
		resp.Set(hdrLocation, "/"+c.at.bucket)
	} else { // as S3 does it
		resp.Set(hdrLocation, c.bucketAddress()+"/")
	}
	resp.Set(hdrBucketARN, arnOfBucket+c.at.bucket)
	return resp, nil
}

// thereAlready answers who wants to make a bucket that is there: nil if they may use it, else
// what S3 has to say, or why they may not make one. Programs such as rclone ask for the
// bucket before they write to it, with keys that may make none. It may have been made a
// moment ago, by the same client in another request.
func (a *API) thereAlready(c *caller, region string, refusal error) error {
	newer, err := a.Source().Newer(c.ctx, c.view)
	if err != nil {
		return err
	}
	if newer != nil {
		c.view = newer
	}
	if fault.Is(refusal, fault.AlreadyExists) {
		refusal = fail(bucketExists, "")
	}
	b := c.view.Resolve(c.key, c.at.bucket)
	switch {
	case b == nil:
		return refusal
	case access.UserOfMinIO(c.key): // as in MinIO, where all buckets have one owner
		return fail(bucketOwned, "")
	case b.Keys[c.key.ID].Owner && region == oldestRegion:
		return nil
	case b.Keys[c.key.ID].Owner:
		return fail(bucketOwned, "")
	}
	// Whom a policy lets see the bucket may write to a part of it.
	_, err = c.admission.Bucket(c.ctx, access.Ask{Bucket: c.at.bucket, Need: access.Write, Action: "s3:HeadBucket", Facts: c.fact})
	if fault.Is(err, fault.Denied) {
		return refusal
	}
	return err
}

// existingLacks reports whether CreateBucket asks for Object Lock or a grant that the existing bucket
// does not have. The request changes nothing, so success would be a false promise.
func (c *caller) existingLacks(grants setting.ACL) bool {
	b := c.view.Resolve(c.key, c.at.bucket)
	if strings.EqualFold(c.header(hdrLockBucket), "true") && b.ObjectLock == nil {
		return true
	}
	ignored := b.PublicAccessBlock != nil && b.PublicAccessBlock.IgnorePublicAcls
	return !ignored && slices.ContainsFunc(grants, func(g setting.Grant) bool { return !slices.Contains(b.ACL, g) })
}

func (a *API) deleteBucket(c *call) (*httpd.Response, error) {
	if err := a.Buckets.Delete(c.ctx, c.key.ID, c.bucket.ID); err != nil {
		return nil, c.bucketGone(err)
	}
	return c.response(http.StatusNoContent, 0), nil
}

// bucketGone words the admin service's NotFound.
func (r *request) bucketGone(err error) error {
	if fault.Is(err, fault.NotFound) && !errors.Is(err, access.ErrNoSuchBucket) {
		return fault.Wrap(fault.NotFound, access.ErrNoSuchBucket, "bucket %q", r.at.bucket)
	}
	return err
}

func (a *API) headBucket(c *call) (*httpd.Response, error) {
	resp := c.response(http.StatusOK, 4)
	resp.Set(hdrContentType, xmlType)
	resp.Set(hdrBucketARN, arnOfBucket+c.at.bucket)
	resp.Set("x-amz-access-point-alias", "false")
	return resp, nil
}
