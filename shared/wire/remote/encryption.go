package remote

import (
	"context"
	"maps"
	"net/http"
)

// Encryption finds out whether the store can encrypt new objects at rest, and returns the header
// fields that an upload needs for that. It begins and aborts a multipart upload, so no object is
// written.
func (b *Bucket) Encryption(ctx context.Context) (needed http.Header, encrypts bool, err error) {
	const key = "hangar-encryption-probe"
	for _, asked := range []http.Header{{}, {headerEncryption: {"AES256"}}} { // a header would override the bucket's default key
		var begun struct {
			ID string `xml:"UploadId"`
		}
		r := &request{method: http.MethodPost, key: key, query: subresource("uploads"), header: maps.Clone(asked)}
		answer, err := b.read(ctx, r, "InitiateMultipartUploadResult", &begun)
		if len(asked) > 0 && (Unsupported(err) || Status(err) == http.StatusBadRequest) {
			break
		}
		if len(asked) == 0 && denied(err) { // a policy may demand the header
			continue
		}
		if err != nil {
			return nil, false, err
		}
		if err := b.Abort(context.WithoutCancel(ctx), key, begun.ID); err != nil {
			return nil, false, err
		}

		// MinIO does not confirm the header, but refuses it unless it has a key. Other stores ignore it.
		if answer.Get(headerEncryption) != "" || len(asked) > 0 && b.IsMinIO() && !b.IsHangar() {
			return asked, true, nil
		}
	}
	return nil, false, nil
}
