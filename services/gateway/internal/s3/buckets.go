package s3

import (
	"math"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/control"
)

// maxBuckets is the most buckets of one page.
const maxBuckets = 10_000

// bucketPage is a question of ListBuckets.
type bucketPage struct {
	prefix, after string
	// region is where the buckets are; empty: anywhere.
	region string
	limit  int
	// located says that the answer names where each bucket is: S3 does if there is
	// any parameter.
	located bool
}

func (a *API) bucketPage(r *request) (p bucketPage, err error) {
	p = bucketPage{prefix: r.query.get("prefix")}
	for _, name := range r.route.params {
		p.located = p.located || r.query.has(name)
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
	if p.region = region; ok && !a.isRegion(region) {
		return p, failWith(invalidArgument, "Argument value "+region+" is not a valid AWS Region", "ArgumentName", "bucket-region")
	}
	return p, nil
}

func (a *API) listBuckets(c *caller) (*httpd.Response, error) {
	p, err := a.bucketPage(c.request)
	if err != nil {
		return nil, err
	}
	x := newXML()
	x.root("ListAllMyBucketsResult")
	x.person("Owner", a.Owner)
	x.open("Buckets")
	last, more, n := "", false, 0
	for b := range c.view.BucketsOf(c.key.ID, p.after) {
		if !strings.HasPrefix(b.Name, p.prefix) || p.region != "" && a.regionOf(b.Bucket) != p.region {
			continue
		}
		if n == p.limit {
			more = true
			break
		}
		a.bucketEntry(x, b, p.located)
		last, n = b.Name, n+1
	}
	x.close("Buckets")
	if more {
		x.el("ContinuationToken", makeToken(last))
	}
	x.opt("Prefix", p.prefix)
	x.close("ListAllMyBucketsResult")
	return x.respond(c.request), nil
}

func (a *API) bucketEntry(x *document, b control.Named, located bool) {
	x.open("Bucket")
	x.el("Name", b.Name)
	x.time("CreationDate", b.Bucket.Created)
	if located {
		x.el("BucketRegion", a.regionOf(b.Bucket))
		x.el("BucketArn", arnOfBucket+b.Name)
	}
	x.close("Bucket")
}
