package lifetime

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// partSize is the size above which an object is sent as a multipart upload.
const partSize = 5 << 20

// connect returns a client without retries, so that the model sees every attempt.
func connect(s *harness.Server) *s3.Client {
	return harness.SDK(s.S3, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
}

func identify(id, etag *string) identity {
	return identity{cmp.Or(aws.ToString(id), "null"), aws.ToString(etag)}
}

// write stores or deletes an object, and updates the model.
func (w *world) write(n name, c content) error {
	send := w.put
	if c == deletion {
		send = w.delete
	} else if c.size > partSize {
		send = w.putMultipart
	}

	began := w.now()
	id, err := send(n, c)
	w.recordWrite(n, version{identity: id, content: c, written: began}, err)
	return err
}

func (w *world) delete(n name, _ content) (identity, error) {
	out, err := w.s3.DeleteObject(w.t.Context(), &s3.DeleteObjectInput{Bucket: &n.bucket, Key: &n.key})
	if err != nil {
		return identity{}, err
	}
	return identify(out.VersionId, nil), nil
}

func (w *world) put(n name, c content) (identity, error) { return w.putOn(w.s3, n, c) }

func (w *world) putOn(to *s3.Client, n name, c content) (identity, error) {
	out, err := to.PutObject(w.t.Context(), &s3.PutObjectInput{
		Bucket: &n.bucket, Key: &n.key, Body: bytes.NewReader(c.bytes()),
		Metadata: map[string]string{"note": strings.Repeat("n", int(c.seed%1000))},
	})
	if err != nil {
		return identity{}, err
	}
	return identify(out.VersionId, out.ETag), nil
}

// putMultipart leaves a failed upload to the bucket's lifecycle rule.
func (w *world) putMultipart(n name, c content) (identity, error) {
	ctx := w.t.Context()
	upload, err := w.s3.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &n.bucket, Key: &n.key})
	if err != nil {
		return identity{}, err
	}

	var parts []types.CompletedPart
	for data := range slices.Chunk(c.bytes(), partSize) {
		number := new(int32(len(parts) + 1))
		part, err := w.s3.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: &n.bucket, Key: &n.key, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(data),
		})
		if err != nil {
			return identity{}, err
		}
		parts = append(parts, types.CompletedPart{PartNumber: number, ETag: part.ETag})
	}

	out, err := w.s3.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &n.bucket, Key: &n.key, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	if err != nil {
		return identity{}, err
	}
	return identify(out.VersionId, out.ETag), nil
}

// abandonUpload begins a multipart upload that nobody completes.
func (w *world) abandonUpload() {
	w.record("# abandon a multipart upload in %s", plainBucket)
	upload := require.Value(w.s3.CreateMultipartUpload(w.t.Context(), &s3.CreateMultipartUploadInput{Bucket: new(plainBucket), Key: new("abandoned")}))(w.t)
	require.Value(w.s3.UploadPart(w.t.Context(), &s3.UploadPartInput{
		Bucket: upload.Bucket, Key: upload.Key, UploadId: upload.UploadId, PartNumber: new(int32(1)),
		Body: bytes.NewReader(drawContent(w.rng, 1<<20, 2<<20).bytes()),
	}))(w.t)
}

// read downloads a version, or the current one if id is nil, and returns which of the allowed contents
// it has. Any other content is drills.ErrWrong.
func (w *world) read(from *s3.Client, n name, id *string, allowed ...content) (content, error) {
	out, err := from.GetObject(w.t.Context(), &s3.GetObjectInput{Bucket: &n.bucket, Key: &n.key, VersionId: id})
	if err != nil {
		return content{}, fmt.Errorf("%v: %w", n, err)
	}

	body := make([]byte, max(seedSize, aws.ToInt64(out.ContentLength)))
	_, err = io.ReadFull(out.Body, body)
	if err := errors.Join(err, out.Body.Close()); err != nil {
		return content{}, fmt.Errorf("%v: %w", n, err)
	}

	got := content{binary.LittleEndian.Uint64(body), len(body)}
	if !slices.Contains(allowed, got) || !bytes.Equal(body, got.bytes()) {
		return got, fmt.Errorf("%w: %v has the content %v, want one of %v, intact", drills.ErrWrong, n, got, allowed)
	}
	return got, nil
}

// list returns the versions and delete markers of all keys. The current one of each key is last.
func (w *world) list() map[name][]identity {
	all := map[name][]identity{}
	current := map[name]identity{}
	add := func(n name, id identity, latest bool) {
		if latest {
			current[n] = id
		} else {
			all[n] = append(all[n], id)
		}
	}

	for _, bucket := range []string{plainBucket, historyBucket} {
		pages := s3.NewListObjectVersionsPaginator(w.s3, &s3.ListObjectVersionsInput{Bucket: &bucket})
		for pages.HasMorePages() {
			page := require.Value(pages.NextPage(w.t.Context()))(w.t)
			for _, v := range page.Versions {
				add(name{bucket, *v.Key}, identify(v.VersionId, v.ETag), *v.IsLatest)
			}
			for _, v := range page.DeleteMarkers {
				add(name{bucket, *v.Key}, identify(v.VersionId, nil), *v.IsLatest)
			}
		}
	}

	for n, id := range current {
		all[n] = append(all[n], id)
	}
	return all
}
