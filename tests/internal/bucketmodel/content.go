package bucketmodel

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
)

// Content describes the bytes of a version. Implementations must be comparable.
type Content interface {
	Len() int
	Bytes() []byte
}

// Deletion is the content of a delete marker, and of a key without an object. It is nil.
var Deletion Content

// Seeded is incompressible content that takes no memory in the model. It begins with the 8 bytes of
// its seed, so different seeds give different content from that size on.
type Seeded struct {
	Seed uint64
	Size int
}

// Len returns the size in bytes.
func (s Seeded) Len() int { return s.Size }

// Bytes generates the content.
func (s Seeded) Bytes() []byte {
	source := rand.NewPCG(s.Seed, uint64(s.Size))
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, s.Size+8), s.Seed)
	for len(b) < s.Size {
		b = binary.LittleEndian.AppendUint64(b, source.Uint64())
	}
	return b[:s.Size]
}

// Text is literal content.
type Text string

// Len returns the size in bytes.
func (t Text) Len() int { return len(t) }

// Bytes returns the content.
func (t Text) Bytes() []byte { return []byte(t) }

// String abbreviates the content for messages.
func (t Text) String() string { return fmt.Sprintf("%.16q (%d bytes)", string(t), len(t)) }

// identify returns the allowed content that equals body, or ErrWrong.
func identify(key string, body []byte, allowed ...Content) (Content, error) {
	for _, c := range allowed {
		if c != Deletion && c.Len() == len(body) && bytes.Equal(c.Bytes(), body) {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%w: %s has the content %v, want one of %v", ErrWrong, key, Text(body), allowed)
}
