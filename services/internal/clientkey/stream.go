package clientkey

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
)

// This file implements Tink's AES-GCM-HKDF streaming format on whole buffers. Tink's own reader and
// writer copy every byte two or three times, and allocate two segments per ciphertext.
//
// A ciphertext is a header (its own length in one byte, a salt and a nonce prefix), followed by
// segments that each end with a tag. The header counts toward the size of the first segment.
const (
	segmentBytes     = 64 << 10
	noncePrefixBytes = 7
	headerBytes      = 1 + Bytes + noncePrefixBytes
	tagBytes         = 16
)

// CiphertextSize returns the size of n bytes after encryption.
func (k *Key) CiphertextSize(n int) int {
	if k == nil {
		return n
	}
	const room = segmentBytes - tagBytes
	return n + headerBytes + tagBytes*((headerBytes+n+room-1)/room)
}

// PlaintextCapacity returns the number of plaintext bytes that fit into size bytes of ciphertext.
func (k *Key) PlaintextCapacity(size int) int {
	if k == nil {
		return size
	}
	return size - headerBytes - tagBytes*((size+segmentBytes-1)/segmentBytes)
}

// Seal encrypts the first n bytes of b in place. b must have room for CiphertextSize(n) bytes.
func (k *Key) Seal(b []byte, n int, at Place) ([]byte, error) {
	if k == nil {
		return b[:n], nil
	}

	header := [headerBytes]byte{headerBytes}
	rand.Read(header[1:]) // never fails
	s, err := k.newStream(header, b[:k.CiphertextSize(n)], at)
	if err != nil {
		return nil, err
	}

	// Each segment's plaintext moves up to make room for the header and the earlier tags. Starting
	// with the last segment ensures that no plaintext is overwritten before it has moved.
	for i := s.segments() - 1; i >= 0; i-- {
		segment, nonce := s.segment(i)
		plain := segment[:len(segment)-tagBytes]
		n -= len(plain)
		copy(plain, b[n:n+len(plain)])
		s.aead.Seal(plain[:0], nonce, plain, nil)
	}
	copy(s.ciphertext, header[:])
	return s.ciphertext, nil
}

// Open decrypts the result of Seal in place, and the plaintext starts at sealed[0]. It returns
// plaintext only if all segments are authentic. It fails if the ciphertext is corrupt, or belongs to
// another Place or key; the content of sealed is then undefined.
func (k *Key) Open(sealed []byte, at Place) ([]byte, error) {
	if k == nil {
		return sealed, nil
	}
	if len(sealed) < headerBytes+tagBytes || sealed[0] != headerBytes {
		return nil, errors.New("ciphertext has no valid header")
	}

	s, err := k.newStream([headerBytes]byte(sealed), sealed, at)
	if err != nil {
		return nil, err
	}

	n := 0
	for i := range s.segments() {
		segment, nonce := s.segment(i)
		// An AEAD's output must overlap its input exactly or not at all, so the plaintext is moved
		// afterwards, while it is still in the CPU cache.
		plain, err := s.aead.Open(segment[:0], nonce, segment, nil)
		if err != nil {
			return nil, fmt.Errorf("segment %d: %w", i, err)
		}
		n += copy(sealed[n:], plain)
	}
	return sealed[:n], nil
}

// OpenCopy is like Open, but leaves sealed unchanged.
func (k *Key) OpenCopy(sealed []byte, at Place) ([]byte, error) {
	if k == nil {
		return sealed, nil
	}
	return k.Open(bytes.Clone(sealed), at)
}

// stream is one ciphertext and the cipher of its segments.
type stream struct {
	ciphertext []byte
	aead       cipher.AEAD
	// nonce is the header's nonce prefix, the segment number, and 1 for the last segment or else 0.
	nonce [noncePrefixBytes + 4 + 1]byte
}

// newStream derives the ciphertext's own key from the salt in header and from at.
func (k *Key) newStream(header [headerBytes]byte, ciphertext []byte, at Place) (*stream, error) {
	salt, noncePrefix := header[1:1+Bytes], header[1+Bytes:]
	block, err := aes.NewCipher(k.derive(salt, string(at.encode()), Bytes))
	if err != nil {
		return nil, err
	}
	s := &stream{ciphertext: ciphertext}
	copy(s.nonce[:], noncePrefix)
	s.aead, err = cipher.NewGCM(block)
	return s, err
}

func (s *stream) segments() int { return (len(s.ciphertext) + segmentBytes - 1) / segmentBytes }

// segment returns segment i with its tag, and its nonce, which is valid until the next call. The
// nonce authenticates the segment's position, so reordering and truncation are detected.
func (s *stream) segment(i int) (segment, nonce []byte) {
	start, end := max(i*segmentBytes, headerBytes), min((i+1)*segmentBytes, len(s.ciphertext))
	binary.BigEndian.PutUint32(s.nonce[noncePrefixBytes:], uint32(i))
	s.nonce[len(s.nonce)-1] = 0
	if end == len(s.ciphertext) {
		s.nonce[len(s.nonce)-1] = 1
	}
	return s.ciphertext[start:end], s.nonce[:]
}
