// Package smallfile reads the keys, tokens, certificates and settings files that an operator names.
// It limits their size, so that the path of a disk image or a device gives an error instead of
// exhausting the memory.
package smallfile

import (
	"crypto/tls"
	"fmt"
	"io"
	"os"

	"hangar.example/hangar.git/internal/charset"
)

// MaxBytes is the size limit. It leaves room for a bundle of all public CAs.
const MaxBytes = 4 << 20

// Read is like os.ReadFile, but refuses a file that is larger than MaxBytes.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, path)
}

// ReadAll is like Read for an open file, such as standard input. The name appears in the error.
func ReadAll(r io.Reader, name string) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(content) > MaxBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB: check that it is the right file", name, MaxBytes>>20)
	}
	return content, nil
}

// ReadText is like Read for a file that people edit. It converts the file with charset.Decode.
func ReadText(path string) ([]byte, error) {
	raw, err := Read(path)
	if err != nil {
		return nil, err
	}
	text, err := charset.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// KeyPair is like tls.LoadX509KeyPair, with the size limit of Read.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
