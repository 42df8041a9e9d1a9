package lifetime

import (
	"bytes"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// connect returns a client without retries, so that the model sees every attempt.
func connect(s *harness.Server) *s3.Client {
	return harness.SDK(s.S3, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
}

// write stores or deletes an object, and updates the model.
func (w *world) write(n name, c content) error {
	began := w.now()
	w.uncompared.Store(n, began)
	v, err := w.put(n, c)
	if err != nil {
		w.allow(n, c)
		return err
	}

	v.Written = began
	w.buckets[n.bucket].Record(v)
	return nil
}

func (w *world) deleteObject(n name) {
	w.t.Helper()
	w.record("aws s3 rm s3://%s/%s", n.bucket, n.key)
	require.NoError(w.t, w.write(n, deletion))
}

func (w *world) put(n name, c content) (bucketmodel.Version, error) { return w.putOn(w.s3, n, c) }

// putOn writes without updating the model. It leaves a failed multipart upload to the lifecycle rule.
func (w *world) putOn(to *s3.Client, n name, c content) (bucketmodel.Version, error) {
	bucket := bucketmodel.Client{S3: to, Bucket: n.bucket}
	if seeded, ok := c.(bucketmodel.Seeded); ok {
		bucket.Metadata = map[string]string{"note": strings.Repeat("n", int(seeded.Seed%1000))}
	}
	return bucket.Write(w.t.Context(), n.key, c)
}

// abandonUpload begins a multipart upload that nobody completes.
func (w *world) abandonUpload() {
	w.record("# abandon a multipart upload in %s", plainBucket)
	upload := require.Value(w.s3.CreateMultipartUpload(w.t.Context(), &s3.CreateMultipartUploadInput{Bucket: new(plainBucket), Key: new("abandoned")}))(w.t)
	require.Value(w.s3.UploadPart(w.t.Context(), &s3.UploadPartInput{
		Bucket: upload.Bucket, Key: upload.Key, UploadId: upload.UploadId, PartNumber: new(int32(1)),
		Body: bytes.NewReader(drawContent(w.rng, 1<<20, 2<<20).Bytes()),
	}))(w.t)
}

// read downloads a version, or the current one if id is nil, and returns which of the allowed contents
// it has. Any other content is bucketmodel.ErrWrong.
func (w *world) read(from *s3.Client, n name, id *string, allowed ...content) (content, error) {
	return bucketmodel.Client{S3: from, Bucket: n.bucket}.Read(w.t.Context(), n.key, id, allowed...)
}
