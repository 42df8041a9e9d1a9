// Package miniocrypt implements the encryption that MinIO uses for the bodies of its admin API and
// for configuration files.
//
// A password-encrypted message begins with a salt, a cipher id and a nonce. Argon2id derives the
// key from the password and the salt. The header is followed by a stream of 16 KiB chunks, each
// with an authentication tag. The last four bytes of a chunk's nonce hold the chunk number, little
// endian and counted from 1. A chunk's associated data says whether the chunk is the last, and
// includes the authentication tag of an empty chunk with the number 0.
// https://github.com/minio/minio-py/blob/master/minio/crypto.py describes the same format.
package miniocrypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/chacha20poly1305"
)

// Cipher identifies an AEAD algorithm in the header of a message.
type Cipher byte

// The ciphers that MinIO chooses between.
const (
	AESGCM Cipher = iota
	ChaCha20Poly1305
)

const (
	saltBytes   = 32
	nonceBytes  = 8
	headBytes   = saltBytes + 1 + nonceBytes
	chunkBytes  = 16 << 10
	lastChunk   = 0x80
	keyBytes    = 32
	argonPasses = 1
	argonKiB    = 64 << 10
	argonLanes  = 4
)

// ErrNotAuthentic is returned for a wrong key, and for a truncated or corrupt message.
var ErrNotAuthentic = errors.New("the body is not encrypted with the secret key")

// stream encrypts or decrypts the chunks of one message.
type stream struct {
	cipher.AEAD
	nonce, associated []byte
}

func newStream(c Cipher, key, nonce []byte) (s stream, err error) {
	switch {
	case len(nonce) != nonceBytes:
		err = ErrNotAuthentic
	case c == AESGCM:
		var block cipher.Block
		if block, err = aes.NewCipher(key); err == nil {
			s.AEAD, err = cipher.NewGCM(block)
		}
	case c == ChaCha20Poly1305:
		s.AEAD, err = chacha20poly1305.New(key)
	default:
		err = ErrNotAuthentic
	}

	if err != nil {
		return s, err
	}
	s.nonce = slices.Clip(nonce)
	s.associated = s.Seal([]byte{0}, s.nonceOf(0), nil, nil)
	return s, nil
}

func (s stream) nonceOf(chunk uint32) []byte { return binary.LittleEndian.AppendUint32(s.nonce, chunk) }

func deriveKey(password string, head []byte) []byte {
	return argon2.IDKey([]byte(password), head[:saltBytes], argonPasses, argonKiB, argonLanes, keyBytes)
}

// Seal encrypts a message with a password. Deriving the key takes 64 MiB of memory.
func Seal(password string, plain []byte) ([]byte, error) {
	out := make([]byte, headBytes, headBytes+len(plain)+(len(plain)/chunkBytes+1)*chacha20poly1305.Overhead)
	_, _ = rand.Read(out) // never fails on the platforms Go supports
	out[saltBytes] = byte(AESGCM)
	s, err := newStream(AESGCM, deriveKey(password, out), out[saltBytes+1:])
	if err != nil {
		return nil, err
	}

	for n := uint32(1); ; n++ {
		chunk := plain[:min(len(plain), chunkBytes)]
		if plain = plain[len(chunk):]; len(plain) == 0 {
			s.associated[0] = lastChunk
		}
		out = s.Seal(out, s.nonceOf(n), chunk, s.associated)
		if len(plain) == 0 {
			return out, nil
		}
	}
}

// Open decrypts a message that was encrypted with a password.
func Open(password string, sealed []byte) ([]byte, error) {
	if len(sealed) < headBytes {
		return nil, ErrNotAuthentic
	}
	return OpenStream(Cipher(sealed[saltBytes]), deriveKey(password, sealed), sealed[saltBytes+1:headBytes], sealed[headBytes:])
}

// OpenStream decrypts a stream of chunks with a key.
func OpenStream(c Cipher, key, nonce, chunks []byte) (plain []byte, err error) {
	s, err := newStream(c, key, nonce)
	if err != nil {
		return nil, err
	}

	for n := uint32(1); ; n++ {
		chunk := chunks[:min(len(chunks), chunkBytes+s.Overhead())]
		if chunks = chunks[len(chunk):]; len(chunks) == 0 {
			s.associated[0] = lastChunk
		}
		if plain, err = s.Open(plain, s.nonceOf(n), chunk, s.associated); err != nil {
			return nil, ErrNotAuthentic
		}
		if len(chunks) == 0 {
			return plain, nil
		}
	}
}
