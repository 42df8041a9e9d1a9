package remote

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
)

// This file keeps the API that earlier releases exported. Hangar itself uses Copy and the
// replacements named below, which also adapt to the rules of each store.

// Locate returns the region of the bucket. The result is the region in the Address, unless the
// store reports a different region. A Bucket switches regions automatically, and Bucket.Region
// returns the region in use.
func Locate(ctx context.Context, a Address) (string, error) {
	b, err := Open(a)
	if err != nil {
		return "", err
	}
	defer b.Close()

	ctx, cancel := context.WithTimeout(ctx, GreetTimeout)
	defer cancel()

	before := b.Region()
	_, _, err = b.versioning(ctx)
	if b.Region() != before {
		return b.Region(), nil
	}
	if General(err) {
		return "", err
	}
	return a.Region, nil
}

// Greet is like Examine, for a bucket with an unknown versioning state.
func (b *Bucket) Greet(ctx context.Context, prefix string) (Abilities, error) {
	can, err := b.Examine(ctx, prefix, false)
	if err == nil && can.Identity != "" { // callers expect names, not identities
		can.Onward, err = b.destinations(ctx)
	}
	return can, err
}

// ReplicatesTo reports whether the bucket is replicated to a bucket with one of the names.
func (a Abilities) ReplicatesTo(names []string) bool {
	return slices.ContainsFunc(a.Onward, func(to string) bool { return slices.Contains(names, to) })
}

// List is like Objects, and lists the keys after a given key. The listing has either all versions
// or only the current objects.
func (b *Bucket) List(prefix, after string, versions bool) *Listing {
	return b.Objects(Query{Prefix: prefix, After: after, Versions: versions})
}

// DeleteReplica is like RemoveReplica, but takes a version id.
func (b *Bucket) DeleteReplica(ctx context.Context, key, versionID string) error {
	return b.RemoveReplica(ctx, key, &Replica{ID: versionID})
}

// Content is the body of an object or a part. The store refuses a body that does not match the MD5.
type Content struct {
	io.Reader
	Size int64
	MD5  []byte
}

// upload sends content in one request, and returns its ETag.
func (b *Bucket) upload(ctx context.Context, r *request, o *Object, c Content) (string, error) {
	src := &Source{Size: c.Size, Read: func(_ context.Context, _ Span, use func(io.Reader, int64) error) error { return use(c.Reader, c.Size) }}
	p := &piece{Part: Part{Size: c.Size, MD5: append([]byte{}, c.MD5...)}} // with a nil MD5, put() would read the content twice
	_, err := (&copying{b: b, o: o, src: src, sent: *o}).put(ctx, r, p, "")
	return p.etag, err
}

// Put sends an object in one request.
func (b *Bucket) Put(ctx context.Context, o *Object, c Content) error {
	r := &request{method: http.MethodPut, key: o.Key, versionID: o.Replica.id(), header: o.header()}
	maps.Copy(r.header, o.Checksum)
	_, err := b.upload(ctx, r, o, c)
	return err
}

// Begin begins a multipart upload and returns its id.
func (b *Bucket) Begin(ctx context.Context, o *Object) (string, error) {
	m := &multipart{copying: &copying{b: b, o: o, sent: *o}}
	err := m.begin(ctx)
	return m.id, err
}

// Parts returns the ETags of the uploaded parts, by part number, or nil if the multipart upload no
// longer exists.
func (b *Bucket) Parts(ctx context.Context, key, upload string) (map[int]string, error) {
	listed, err := b.parts(ctx, key, upload)
	if absent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	etags := map[int]string{}
	for number, p := range listed {
		etags[number] = bare(p.ETag)
	}
	return etags, nil
}

// PutPart sends a part and returns its ETag.
func (b *Bucket) PutPart(ctx context.Context, key, upload string, number int, c Content) (string, error) {
	query := url.Values{"uploadId": {upload}, "partNumber": {strconv.Itoa(number)}}
	return b.upload(ctx, &request{method: http.MethodPut, key: key, query: query, header: http.Header{}}, &Object{Key: key}, c)
}

// Complete completes a multipart upload from the parts with the given ETags, numbered from 1.
func (b *Bucket) Complete(ctx context.Context, o *Object, upload string, etags []string) error {
	m := &multipart{copying: &copying{b: b, o: o, sent: *o}, id: upload}
	for _, etag := range etags {
		m.pieces = append(m.pieces, piece{etag: etag})
	}
	return m.complete(ctx)
}
