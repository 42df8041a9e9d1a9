package chunk

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// Groups begin and end inside chunks, and have between one chunk and more than fit into the lanes.
func TestEveryChunkOfAGroupIsVerified(t *testing.T) {
	const chunkBytes, chunks = 8 << 10, 20
	body := pattern(chunks * chunkBytes)
	for _, f := range forms {
		if f.chain() == nil {
			continue
		}
		wire := f.encode(body, chunkBytes)
		for _, readBytes := range []int{chunkBytes - 1, 3*chunkBytes + 100, len(body)} {
			read := func(wire []byte) ([]byte, error) {
				var got bytes.Buffer
				_, err := io.CopyBuffer(struct{ io.Writer }{&got}, f.reader(bytes.NewReader(wire), len(body)), make([]byte, readBytes))
				return got.Bytes(), err
			}
			if got, err := read(wire); err != nil || !bytes.Equal(got, body) {
				t.Fatalf("reads of %d bytes: got %d bytes and error %v, want the content", readBytes, len(got), err)
			}

			for chunk := range chunks {
				tampered := bytes.Clone(wire)
				tampered[chunk*len(wire)/chunks+chunkBytes/2] ^= 1
				got, err := read(tampered)
				if !errors.Is(err, sigv4.ErrSignatureDoesNotMatch) || len(got) >= (chunk+1)*chunkBytes {
					t.Errorf("reads of %d bytes, chunk %d changed: got %d bytes and error %v", readBytes, chunk, len(got), err)
				}
			}
		}
	}
}
