package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"

	"hangar.example/hangar.git/shared/wire/remote"
)

var errPlaintext = errors.New("it is encrypted in the source, and the target would store it in plaintext: " +
	"enable encryption there (for Hangar, see hangar seal --help), or pass --accept-plaintext")

// targetEncryption caches the result of remote.Bucket.Encryption.
type targetEncryption struct {
	mu              sync.Mutex // held during the request, so that one copy asks for all
	known, encrypts bool
	header          http.Header
}

// keepEncrypted makes the target encrypt the copy of an encrypted version. If the target cannot, the
// copy needs Options.AcceptPlaintext.
func (m *migration) keepEncrypted(ctx context.Context, o *remote.Object) error {
	e := &m.encryption
	e.mu.Lock()
	defer e.mu.Unlock()

	if !e.known {
		header, encrypts, err := m.to.Encryption(ctx)
		if err != nil && (!m.o.AcceptPlaintext || !isRefusal(err)) {
			return fmt.Errorf("cannot determine whether the target encrypts objects: %w", err)
		}
		e.known, e.encrypts, e.header = true, encrypts, header
	}
	if !e.encrypts && !m.o.AcceptPlaintext {
		return errPlaintext
	}
	maps.Copy(o.Header, e.header)
	return nil
}
