package remote

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// Uploads remembers the multipart upload of one version, so that the upload can be resumed. The
// parameter `plan` is a string that identifies how the content is split into parts and which
// checksum algorithm is used. An upload can only be resumed with the same split and algorithm.
type Uploads interface {
	// Find returns the id of an unfinished upload, or "" if no upload has begun.
	Find(ctx context.Context, plan string) (id string, err error)
	Begun(ctx context.Context, plan, id string) error
	// Ended is called when the upload is complete or aborted.
	Ended(id string)
}

const (
	// MaxParts is S3's limit on the number of parts in a multipart upload.
	MaxParts = 10_000
	// equalPartBytes is the part size of a copy that cannot keep the part boundaries of the original.
	// Clients rarely choose this size, so a differing number of parts shows that the ETags of
	// original and copy cannot be compared.
	equalPartBytes = 250 << 20
)

// multipart is a multipart upload in progress.
type multipart struct {
	*copying
	id     string
	pieces []piece
	// recut is set if the content is split differently from the original.
	recut bool
	// algorithm names the algorithm of S3's additional checksum (x-amz-checksum-*), or is empty.
	algorithm string
}

// uploadParts keeps the part boundaries of the original if the store accepts them, and otherwise
// splits the content into parts of equal size. Content that fits into a single equal-sized part is
// sent with PutObject.
func (c *copying) uploadParts(ctx context.Context) error {
	if parts := c.src.Parts; len(parts) > 0 && (!c.b.Lacks(UnequalParts) || !unequal(parts)) {
		m := c.originalParts()
		err := m.run(ctx)
		sent := make([]Part, len(m.pieces))
		for i := range sent {
			sent[i] = m.pieces[i].Part
		}
		switch code := Code(err); {
		case (code == "InvalidPart" || code == "BadUpload") && unequal(sent) && !asError(err).hangar:
			c.b.learn(UnequalParts, false)
		case code != "EntityTooSmall":
			return err
		}
	}

	if c.src.Size <= equalPartBytes {
		return c.uploadWhole(ctx)
	}
	return c.equalParts().run(ctx)
}

// unequal reports whether the parts break Cloudflare R2's rule that all parts have the same size,
// except for a smaller last part.
func unequal(parts []Part) bool {
	size, last := parts[0].Size, len(parts)-1
	return parts[last].Size > size || slices.ContainsFunc(parts[:last], func(p Part) bool { return p.Size != size })
}

func (c *copying) originalParts() *multipart {
	m := &multipart{copying: c}
	offset := int64(0)
	for i, p := range c.src.Parts {
		m.pieces = append(m.pieces, piece{Span: Span{Part: i + 1, Offset: offset, Length: p.Size}, Part: p})
		offset += p.Size
	}
	m.chooseChecksum()
	return m
}

func (c *copying) equalParts() *multipart {
	m := &multipart{copying: c, recut: true}
	size := max(equalPartBytes, (c.src.Size/MaxParts>>20+1)<<20)
	for offset := int64(0); offset < c.src.Size; offset += size {
		length := min(size, c.src.Size-offset)
		m.pieces = append(m.pieces, piece{Span: Span{Offset: offset, Length: length}, Part: Part{Size: length}})
	}
	m.chooseChecksum()
	return m
}

// chooseChecksum keeps the original's additional checksum if the chosen part boundaries yield the
// same checksum value.
func (m *multipart) chooseChecksum() {
	sum := m.sent.Sum
	known := hashes[sum.Algorithm] != nil || !slices.ContainsFunc(m.pieces, func(p piece) bool { return p.Checksum == nil })
	if sum.Composite && !m.recut && known || !sum.Composite && strings.HasPrefix(sum.Algorithm, "CRC") {
		m.algorithm = sum.Algorithm
	}
}

func (m *multipart) plan() string {
	if m.recut {
		return "equal" + m.algorithm
	}
	return m.algorithm
}

// run sends the missing parts and completes the upload. It aborts the upload only after a failure
// that resuming cannot overcome.
func (m *multipart) run(ctx context.Context) error {
	have, err := m.resume(ctx)
	if err != nil {
		return err
	}

	var work errgroup.Group
	work.SetLimit(max(1, m.src.Parallel))
	var failed atomic.Int64 // the number of a part that has failed
	for i := range m.pieces {
		work.Go(func() error {
			if n := failed.Load(); n != 0 && n <= int64(i) {
				return nil
			}
			err := m.b.retry(ctx, func() error { return m.sendPart(ctx, i, have[i+1]) })
			if err != nil {
				failed.Store(int64(i + 1))
			}
			return err
		})
	}

	if err := work.Wait(); err != nil {
		return err
	}
	if err = m.check(); err == nil {
		err = m.complete(ctx)
	}

	switch code := Code(err); {
	case err == nil:
		m.src.Uploads.Ended(m.id)
	case errors.Is(err, ErrCorrupted), WrongDigest(err), code == "InvalidPart", code == "BadUpload", code == "EntityTooSmall":
		if failed := m.abort(ctx); failed != nil {
			return failed
		}
	}
	return err
}

func (m *multipart) abort(ctx context.Context) error {
	if err := m.b.Abort(ctx, m.sent.Key, m.id); General(err) {
		return err
	}
	m.src.Uploads.Ended(m.id) // if the access key may not abort the upload, only a lifecycle rule removes it
	return nil
}

// resume returns the parts of an existing upload by number, or else begins a new upload.
func (m *multipart) resume(ctx context.Context) (have map[int]listedPart, err error) {
	if m.id, err = m.src.Uploads.Find(ctx, m.plan()); err != nil {
		return nil, err
	}

	if m.id != "" {
		if have, err = m.b.parts(ctx, m.sent.Key, m.id); err == nil || General(err) {
			return have, err
		}
		if err := m.abort(ctx); err != nil {
			return nil, err
		}
	}

	if err := m.begin(ctx); err != nil {
		return nil, err
	}
	return nil, m.src.Uploads.Begun(ctx, m.plan(), m.id)
}

// begin creates the upload, and sets its id.
func (m *multipart) begin(ctx context.Context) error {
	o := &m.sent
	r := &request{method: http.MethodPost, key: o.Key, versionID: o.Replica.id(), query: subresource("uploads"), header: o.header()}
	if m.algorithm != "" {
		r.header.Set(checksumPrefix+"Algorithm", m.algorithm)
		if !o.Sum.Composite {
			r.header.Set(checksumPrefix+"Type", "FULL_OBJECT")
		}
	}

	var begun struct {
		ID string `xml:"UploadId"`
	}
	if _, err := m.b.read(ctx, r, "InitiateMultipartUploadResult", &begun); err != nil {
		return err
	}

	m.id = begun.ID
	if m.id == "" {
		return &Error{Message: "the target has begun a multipart upload without an id"}
	}
	return nil
}

// sendPart sends the part with index i, unless the resumed upload already has that part with the
// same size.
func (m *multipart) sendPart(ctx context.Context, i int, have listedPart) error {
	p := &m.pieces[i]
	if have.ETag != "" && p.Size == 0 {
		if err := m.src.Read(ctx, p.Span, func(_ io.Reader, size int64) error { p.Size = size; return nil }); err != nil {
			return err
		}
	}

	doubtful := m.b.Lacks(Digests) && (p.MD5 == nil || !bytes.Equal(p.MD5, MD5Of(bare(have.ETag))))
	if have.ETag != "" && have.Size == p.Size && !doubtful {
		p.summed = slices.ContainsFunc(have.Other, func(e element) bool { return e.XMLName.Local == "Checksum"+m.algorithm })
		p.etag = bare(have.ETag)
		if p.MD5 == nil {
			p.MD5 = MD5Of(p.etag)
		}
		if m.algorithm != "" && p.Checksum == nil {
			return m.digest(ctx, p, m.algorithm)
		}
		return nil
	}

	attempt := *p // a failed attempt must not leave the MD5 of corrupt content
	r := &request{method: http.MethodPut, key: m.sent.Key, header: http.Header{}, query: url.Values{"uploadId": {m.id}, "partNumber": {strconv.Itoa(i + 1)}}}
	if m.algorithm == "" {
		attempt.Checksum = nil
	}

	out, err := m.put(ctx, r, &attempt, m.algorithm)
	if err == nil {
		*p = attempt
		p.summed = out.Header.Get(checksumPrefix+m.algorithm) != ""
	}
	return err
}

// check compares the parts with the size and the ETag of the original, before the copy is visible.
func (m *multipart) check() error {
	size, sums := int64(0), make([][]byte, len(m.pieces))
	for i, p := range m.pieces {
		size, sums[i] = size+p.Size, p.MD5
	}
	m.verified = !m.recut && m.src.ETag != "" && !slices.ContainsFunc(sums, func(sum []byte) bool { return sum == nil })
	if size != m.src.Size || m.verified && MultipartETag(sums) != m.src.ETag {
		return ErrCorrupted
	}
	return nil
}

// element is an XML element of any name.
type element struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

func (m *multipart) complete(ctx context.Context) error {
	type part struct {
		PartNumber int
		ETag       string
		Checksum   *element
	}

	var all struct{ Part []part }
	// A store that ignored the part checksums during the upload may refuse them in
	// CompleteMultipartUpload.
	summed := m.algorithm != "" && slices.ContainsFunc(m.pieces, func(p piece) bool { return p.summed })
	for i, p := range m.pieces {
		all.Part = append(all.Part, part{PartNumber: i + 1, ETag: quoted(p.etag)})
		if summed {
			all.Part[i].Checksum = &element{xml.Name{Local: "Checksum" + m.algorithm}, base64.StdEncoding.EncodeToString(p.Checksum)}
		}
	}

	o := &m.sent
	r := &request{method: http.MethodPost, key: o.Key, query: url.Values{"uploadId": {m.id}}, header: o.commitHeader(), timeout: completeTimeout}
	if summed && !o.Sum.Composite {
		o.Sum.set(r.header)
		r.header.Set(checksumPrefix+"Type", "FULL_OBJECT")
	}

	var done struct{ ETag string }
	h, err := m.b.write(ctx, r, "CompleteMultipartUpload", all, &done)
	if err == nil {
		m.stored = *headOf(o.Key, "", h)
		m.stored.ETag = cmp.Or(bare(done.ETag), m.stored.ETag)
	}
	return err
}

type listedPart struct {
	PartNumber int
	ETag       string
	Size       int64
	Other      []element `xml:",any"`
}

// parts returns the uploaded parts of a multipart upload, by part number.
func (b *Bucket) parts(ctx context.Context, key, upload string) (map[int]listedPart, error) {
	const maxPages = 100
	have, query := map[int]listedPart{}, url.Values{"uploadId": {upload}}
	for range maxPages {
		var got struct {
			Part                 []listedPart
			IsTruncated          bool
			NextPartNumberMarker string
		}

		if _, err := b.read(ctx, &request{method: http.MethodGet, key: key, query: query}, "ListPartsResult", &got); err != nil {
			return nil, err
		}
		for _, p := range got.Part {
			have[p.PartNumber] = p
		}

		query.Set("part-number-marker", got.NextPartNumberMarker)
		if !got.IsTruncated {
			break
		}
	}
	return have, nil
}

// Upload is an unfinished multipart upload.
type Upload struct {
	Key       string
	ID        string `xml:"UploadId"`
	Initiator string `xml:"Initiator>ID"`
	Initiated time.Time
}

// Uploads lists the unfinished multipart uploads of a key, from the first page of the listing.
func (b *Bucket) Uploads(ctx context.Context, key string) ([]Upload, error) {
	var got struct{ Upload []Upload }
	_, err := b.read(ctx, &request{method: http.MethodGet, query: url.Values{"uploads": {""}, "prefix": {key}}}, "ListMultipartUploadsResult", &got)
	return slices.DeleteFunc(got.Upload, func(u Upload) bool { return u.Key != key }), err
}

// Abort aborts a multipart upload. Abort succeeds if the upload no longer exists.
func (b *Bucket) Abort(ctx context.Context, key, upload string) error {
	_, err := b.call(ctx, &request{method: http.MethodDelete, key: key, query: url.Values{"uploadId": {upload}}})
	if err != nil && !absent(err) {
		return fmt.Errorf("abort a multipart upload: %w", err)
	}
	return nil
}
