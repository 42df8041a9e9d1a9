package clientkey_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	streaming "github.com/tink-crypto/tink-go/v2/streamingaead/subtle"

	"hangar.example/hangar.git/services/internal/clientkey"
)

// The sizes in docs/format/encryption.md.
const segmentBytes, headerBytes, tagBytes = 64 << 10, 40, 16

// reference is Tink's implementation of the format, with the same key and position as ours.
type reference struct {
	tink       *streaming.AESGCMHKDF
	associated []byte
	key        *clientkey.Key
	at         clientkey.Place
}

func newReference(t *testing.T) reference {
	t.Helper()
	tink, err := streaming.NewAESGCMHKDF(bytes.Repeat([]byte{1}, clientkey.Bytes), "SHA256", clientkey.Bytes, segmentBytes, 0)
	if err != nil {
		t.Fatal(err)
	}
	associated := slices.Concat([]byte{7}, make([]byte, 15), []byte{0, 0, 0, 0, 0, 0, 0, 3, 1})
	return reference{tink, associated, key(t, 1), clientkey.Place{Of: [16]byte{7}, Index: 3, Last: true}}
}

func (r reference) encrypt(t *testing.T, plain []byte) []byte {
	t.Helper()
	var sealed bytes.Buffer
	w, err := r.tink.NewEncryptingWriter(&sealed, r.associated)
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.Write(plain)
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return sealed.Bytes()
}

func (r reference) decrypt(sealed []byte) ([]byte, error) {
	plain, err := r.tink.NewDecryptingReader(bytes.NewReader(sealed), r.associated)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(plain)
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}

// Each implementation decrypts the other's ciphertext, for sizes around every segment boundary of a
// 1 MiB block.
func TestTinkReadsAndWritesTheSame(t *testing.T) {
	r, content := newReference(t), randomBytes(1<<20)
	sizes := []int{0, 1, 15, 16, 17, 100, 4096}
	for segments := 1; segments <= 16; segments++ {
		full := segments*(segmentBytes-tagBytes) - headerBytes
		sizes = append(sizes, full-tagBytes, full-1, full, full+1, full+tagBytes, full+headerBytes)
	}

	for _, n := range sizes {
		plain := content[:n]
		ours, theirs := seal(t, r.key, plain, r.at), r.encrypt(t, plain)
		if got, err := r.decrypt(ours); err != nil || !bytes.Equal(got, plain) || len(ours) != len(theirs) {
			t.Errorf("%d bytes: Tink decrypts %d from %d bytes of ciphertext, and writes %d itself: %v", n, len(got), len(ours), len(theirs), err)
		}

		shared := bytes.Clone(theirs)
		if got, err := r.key.OpenCopy(shared, r.at); err != nil || !bytes.Equal(got, plain) || !bytes.Equal(shared, theirs) {
			t.Errorf("%d bytes: OpenCopy returns %d, or changes its input: %v", n, len(got), err)
		}

		// The block store recycles the result, so it must be the start of the same buffer.
		if got, err := r.key.Open(theirs, r.at); err != nil || !bytes.Equal(got, plain) || &got[:1][0] != &theirs[0] {
			t.Errorf("%d bytes: Open returns %d, or another buffer: %v", n, len(got), err)
		}
	}
}

// Both implementations reject the same modifications, and ours returns no plaintext then, not even
// that of the intact segments.
func TestTinkRejectsTheSame(t *testing.T) {
	r := newReference(t)
	reject := func(name string, modified []byte) {
		t.Helper()
		if _, err := r.decrypt(modified); err == nil {
			t.Errorf("%s: Tink accepts it", name)
		}
		if got, err := r.key.Open(modified, r.at); err == nil || got != nil {
			t.Errorf("%s: Open returns %d bytes and the error %v", name, len(got), err)
		}
	}

	for _, size := range []int{headerBytes + tagBytes, 100, segmentBytes, 3 * segmentBytes, 3*segmentBytes + 100} {
		sealed := r.encrypt(t, randomBytes(r.key.PlaintextCapacity(size)))
		for i := range sealed {
			// Test every byte of the header and the tags, the bytes next to them, and some others.
			if offset := i % segmentBytes; i > headerBytes && offset > tagBytes && offset < segmentBytes-tagBytes-1 && i < size-tagBytes-1 && offset != 30_000 {
				continue
			}
			flipped := bytes.Clone(sealed)
			flipped[i] ^= 1 << (i % 8)
			reject(fmt.Sprintf("bit flipped in byte %d of %d", i, size), flipped)
			reject(fmt.Sprintf("truncated to %d of %d bytes", i, size), bytes.Clone(sealed[:i]))
		}

		for _, extra := range []int{1, tagBytes, segmentBytes} {
			reject(fmt.Sprintf("%d bytes appended to %d", extra, size), slices.Concat(sealed, make([]byte, extra)))
		}
	}

	s := slices.Collect(slices.Chunk(r.encrypt(t, randomBytes(r.key.PlaintextCapacity(4*segmentBytes))), segmentBytes))
	reject("segments swapped", slices.Concat(s[0], s[2], s[1], s[3]))
	reject("segment removed", slices.Concat(s[0], s[1], s[3]))
	reject("last segment repeated", slices.Concat(s[0], s[1], s[2], s[3], s[3]))
}

// A repeated salt and nonce prefix would reuse an AES-GCM nonce under the same key.
func TestEachCiphertextHasItsOwnHeader(t *testing.T) {
	r := newReference(t)
	a, b := seal(t, r.key, nil, r.at), seal(t, r.key, nil, r.at)
	const saltEnd = 1 + clientkey.Bytes
	if bytes.Equal(a[1:saltEnd], b[1:saltEnd]) || bytes.Equal(a[saltEnd:headerBytes], b[saltEnd:headerBytes]) {
		t.Errorf("the headers %x and %x share a salt or a nonce prefix", a[:headerBytes], b[:headerBytes])
	}
}
