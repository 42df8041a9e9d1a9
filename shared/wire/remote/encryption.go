package remote

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"hangar.example/hangar.git/internal/iolock"
)

// ErrPlaintext means that a store cannot encrypt objects at rest. Callers add their advice.
var ErrPlaintext = errors.New("the target would store it in plaintext")

// encryption is the cached result of probeEncryption.
type encryption struct {
	mu     iolock.Mutex // held during the probe, so that one copy asks for all
	known  bool
	header http.Header
	err    error
}

func (e *encryption) forget() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.known = false
}

// RequireEncryption adds the fields to the header of an upload that make the store encrypt it at rest. If
// the store cannot do that, or refuses to say, it fails unless acceptPlaintext is set. The store is probed
// once, and again after each Examine. Errors: ErrPlaintext, *Error.
func (b *Bucket) RequireEncryption(ctx context.Context, upload http.Header, acceptPlaintext bool) error {
	e := &b.encryption
	e.mu.Lock()
	defer e.mu.Unlock()

	if !e.known {
		e.header, e.err = b.probeEncryption(ctx)
		e.known = !General(e.err) && !Transient(e.err)
	}
	switch {
	case e.err == nil:
		maps.Copy(upload, e.header)
		return nil
	case e.known && acceptPlaintext:
		return nil
	case errors.Is(e.err, ErrPlaintext):
		return e.err
	}
	return fmt.Errorf("cannot determine whether the target encrypts objects: %w", e.err)
}

// CheckEncryption returns the error that RequireEncryption has for an upload that must be encrypted.
func (b *Bucket) CheckEncryption(ctx context.Context) error {
	return b.RequireEncryption(ctx, http.Header{}, false)
}

// probeEncryption returns the header fields with which the store encrypts a new object. It begins and
// aborts a multipart upload, so no object is written.
func (b *Bucket) probeEncryption(ctx context.Context) (http.Header, error) {
	// A header would override the bucket's default key, so the first attempt has none.
	confirmed, err := b.probeUpload(ctx, nil)
	if err != nil && !denied(err) { // a policy may demand the header
		return nil, err
	}

	// MinIO confirms neither its default nor the header, but refuses both unless it has a key. Other stores
	// may ignore the header.
	minio := b.IsMinIO() && !b.IsHangar()
	if err == nil && !confirmed && minio {
		confirmed, err = b.hasDefaultEncryption(ctx)
	}
	if confirmed || General(err) {
		return nil, err
	}

	asked := http.Header{headerEncryption: {"AES256"}}
	confirmed, err = b.probeUpload(ctx, asked)
	if Unsupported(err) || Status(err) == http.StatusBadRequest || err == nil && !confirmed && !minio {
		return nil, ErrPlaintext
	}
	return asked, err
}

// probeUpload begins and aborts a multipart upload, and reports whether the store confirms its encryption.
func (b *Bucket) probeUpload(ctx context.Context, header http.Header) (encrypted bool, err error) {
	ctx, done := probeContext(ctx)
	defer done()

	var begun struct {
		ID string `xml:"UploadId"`
	}
	r := &request{method: http.MethodPost, key: b.probeKey(), query: subresource("uploads"), header: header}
	answer, err := b.read(ctx, r, "InitiateMultipartUploadResult", &begun)
	if err == nil {
		err = b.Abort(ctx, r.key, begun.ID)
	}
	return err == nil && answer.Get(headerEncryption) != "", err
}

func (b *Bucket) hasDefaultEncryption(ctx context.Context) (bool, error) {
	var got struct {
		Algorithm string `xml:"Rule>ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
	}
	_, err := b.read(ctx, &request{method: http.MethodGet, query: subresource("encryption")}, "ServerSideEncryptionConfiguration", &got)
	return got.Algorithm != "", err
}
