package takeover

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"maps"

	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/minio"
)

func configCipher(masterKey string) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, []byte(masterKey), nil, "hangar stored settings of MinIO", sha256.Size)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// sealConfig encrypts the settings of targets and providers if there is a master key, as MinIO did.
// The others stay readable, so that a missing key cannot enable the root user.
func sealConfig(s *minio.Stored, masterKey string) (*minio.Stored, error) {
	public, secret := minioconfig.Values{}, minioconfig.Values{}
	for name, value := range s.Values {
		if row := minioconfig.Find(name); row != nil && row.IsFamily() {
			secret[name] = value
		} else {
			public[name] = value
		}
	}
	if masterKey == "" || len(secret) == 0 {
		return s, nil
	}

	aead, err := configCipher(masterKey)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(secret)
	if err != nil {
		return nil, err
	}
	return &minio.Stored{Values: public, Sealed: aead.Seal(nil, nil, text, nil), Applied: s.Applied}, nil
}

// openConfig undoes sealConfig. With an error it returns s, which may be nil.
func openConfig(s *minio.Stored, masterKey string) (*minio.Stored, error) {
	if s == nil || s.Sealed == nil {
		return s, nil
	}

	aead, err := configCipher(masterKey)
	if err != nil {
		return s, err
	}
	text, err := aead.Open(nil, nil, s.Sealed, nil)
	if err != nil {
		return s, err
	}

	values := maps.Clone(s.Values)
	if err := json.Unmarshal(text, &values); err != nil {
		return s, err
	}
	return &minio.Stored{Values: values, Applied: s.Applied}, nil
}
