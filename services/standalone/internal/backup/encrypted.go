package backup

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"path"
	"strings"

	aead "github.com/tink-crypto/tink-go/v2/aead/subtle"
	daead "github.com/tink-crypto/tink-go/v2/daead/subtle"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// encryptedSuffix is the file name extension of encrypted files, in place of the usual extension.
const encryptedSuffix = ".enc"

// nameEncoding encodes encrypted file names. The encoding also works on file systems that ignore
// case.
var nameEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// encrypted is a Repository that encrypts the contents and the names of files. File names need
// encryption because they are hashes of plaintext, which would reveal that a known file is in the
// backup. The ciphertext is bound to the file name, so a renamed file does not decrypt.
type encrypted struct {
	Repository
	key      sealkey.ID
	contents *aead.XChaCha20Poly1305
	names    *daead.AESSIV
}

// Encrypt wraps p in a Repository that encrypts with the key in keyFile, as written by `hangar seal
// key new`.
func Encrypt(p Repository, keyFile string) (Repository, error) {
	key, err := readKey(keyFile)
	if err != nil {
		return nil, fmt.Errorf("--key-file: %w", err)
	}

	const contentKeyBytes = 32
	secret, err := hkdf.Key(sha256.New, key.Secret(), nil, "hangar backup", contentKeyBytes+daead.AESSIVKeySize)
	if err != nil {
		return nil, err
	}

	e := &encrypted{Repository: p, key: key.ID()}
	if e.contents, err = aead.NewXChaCha20Poly1305(secret[:contentKeyBytes]); err != nil {
		return nil, err
	}
	e.names, err = daead.NewAESSIV(secret[contentKeyBytes:])
	return e, err
}

func readKey(file string) (*sealkey.Key, error) {
	text, err := smallfile.ReadText(file)
	if err != nil {
		return nil, err
	}
	lines, err := sealkey.Parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(lines) != 1 || lines[0].Key == nil {
		return nil, fmt.Errorf("%s must hold exactly one key, not wrapped by a key service: hangar seal key new FILE makes one", file)
	}
	return lines[0].Key, nil
}

// unwrap returns the underlying repository of p, and the id of its encryption key. The id is empty
// if p is not encrypted.
func unwrap(p Repository) (raw Repository, key string) {
	if e, ok := p.(*encrypted); ok {
		return e.Repository, e.key.String()
	}
	return p, ""
}

// stored returns a file's name in the underlying repository. Temporary files from interrupted
// writes keep their names.
func (e *encrypted) stored(name string) string {
	dir, file := path.Split(name)
	base, whole := strings.CutSuffix(file, suffix)
	if !whole {
		return name
	}
	sealed, err := e.names.EncryptDeterministically([]byte(base), []byte(dir))
	if err != nil {
		panic(err) // fails only for input that is too large for memory
	}
	return dir + nameEncoding.EncodeToString(sealed) + encryptedSuffix
}

// original is the inverse of encrypted.stored. The result is false if the name was not encrypted
// with this repository's key.
func (e *encrypted) original(stored string) (string, bool) {
	dir, file := path.Split(stored)
	base, whole := strings.CutSuffix(file, encryptedSuffix)
	if !whole {
		return stored, !strings.HasSuffix(file, suffix)
	}
	sealed, err := nameEncoding.DecodeString(base)
	if err != nil {
		return "", false
	}
	name, err := e.names.DecryptDeterministically(sealed, []byte(dir))
	return dir + string(name) + suffix, err == nil
}

// Read implements Repository, and returns errCorrupt if the file does not decrypt.
func (e *encrypted) Read(ctx context.Context, name string) ([]byte, error) {
	sealed, err := e.Repository.Read(ctx, e.stored(name))
	if err != nil {
		return nil, err
	}
	plain, err := e.contents.Decrypt(sealed, []byte(name))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.stored(name), errCorrupt)
	}
	return plain, nil
}

func (e *encrypted) Write(ctx context.Context, name string, data []byte) error {
	sealed, err := e.contents.Encrypt(data, []byte(name))
	if err != nil {
		return err
	}
	return e.Repository.Write(ctx, e.stored(name), sealed)
}

func (e *encrypted) Remove(ctx context.Context, name string) error {
	return e.Repository.Remove(ctx, e.stored(name))
}

func (e *encrypted) List(ctx context.Context, folder string, each func(File)) error {
	return e.Repository.List(ctx, folder, func(f File) {
		if name, ok := e.original(f.Name); ok {
			each(File{name, f.Modified})
		}
	})
}
