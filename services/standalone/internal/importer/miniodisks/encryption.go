package miniodisks

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/minio/sio"
	"golang.org/x/crypto/chacha20"
	"golang.org/x/crypto/chacha20poly1305"
)

// Keys is the master key that MinIO had in MINIO_KMS_SECRET_KEY.
type Keys struct {
	name   string
	master []byte
}

// ParseKey parses a master key in the form NAME:BASE64, and returns nil for an empty string.
func ParseKey(text string) (*Keys, error) {
	if text == "" {
		return nil, nil
	}
	name, code, ok := strings.Cut(text, ":")
	master, err := base64.StdEncoding.DecodeString(code)
	if !ok || err != nil || len(master) != chacha20.KeySize {
		return nil, errors.New("MINIO_KMS_SECRET_KEY must have the form NAME:KEY, with a 32-byte key in Base64")
	}
	return &Keys{name, master}, nil
}

// MinIO's internal metadata keys for an encrypted object.
const (
	sealPrefix    = "x-minio-internal-server-side-encryption-"
	sealIV        = sealPrefix + "iv"
	sealAlgorithm = sealPrefix + "seal-algorithm"
	sealClient    = sealPrefix + "sealed-key"
	sealOwn       = sealPrefix + "s3-sealed-key"
	sealKMS       = sealPrefix + "kms-sealed-key"
	sealContext   = sealPrefix + "context"
	sealMaster    = sealPrefix + "s3-kms-key-id"
	sealData      = sealPrefix + "s3-kms-sealed-key"
	sealParts     = "x-minio-internal-encrypted-multipart"

	dareAlgorithm = "DAREv2-HMAC-SHA256"
)

func (v *Version) encrypted() bool {
	_, iv := v.system[sealIV]
	_, parts := v.system[sealParts]
	return iv || parts
}

// open returns the key of an encrypted object. The master key decrypts a data key, which decrypts
// the object's key.
func (v *Version) open(keys *Keys) ([]byte, error) {
	domain, sealed := "SSE-S3", v.system[sealOwn]
	if as, ok := v.system[sealKMS]; ok {
		domain, sealed = "SSE-KMS", as
	}

	switch name := v.system[sealMaster]; {
	case v.system[sealClient] != "":
		return nil, errors.New("it is encrypted with a key that only its client has (SSE-C)")
	case v.system[sealAlgorithm] != dareAlgorithm || name == "":
		return nil, errors.New("it uses an encryption format that MinIO dropped in 2020")
	case keys == nil:
		return nil, fmt.Errorf("it is encrypted: set MINIO_KMS_SECRET_KEY to the key %s, as MinIO had it", name)
	case keys.name != name:
		return nil, fmt.Errorf("it is encrypted with the key %s, and MINIO_KMS_SECRET_KEY is %s", name, keys.name)
	}

	where := path.Join(v.in.bucket, v.in.key)
	context := map[string]string{}
	if text := v.system[sealContext]; text != "" {
		decoded, err := base64.StdEncoding.DecodeString(text)
		if err = errors.Join(err, json.Unmarshal(decoded, &context)); err != nil {
			return nil, fmt.Errorf("its encryption metadata is corrupt: %w", err)
		}
	}

	if _, ok := context[v.in.bucket]; !ok {
		context[v.in.bucket] = where
	}
	about, err := json.Marshal(context)
	if err != nil {
		return nil, err
	}

	iv, err := base64.StdEncoding.DecodeString(v.system[sealIV])
	box, err2 := base64.StdEncoding.DecodeString(sealed)
	data, err3 := base64.StdEncoding.DecodeString(v.system[sealData])
	if err = errors.Join(err, err2, err3); err != nil {
		return nil, fmt.Errorf("its encryption metadata is corrupt: %w", err)
	}
	if data, err = keys.open(data, about); err != nil {
		return nil, err
	}

	key, err := sio.DecryptBuffer(nil, box, sio.Config{MinVersion: sio.Version20, Key: derive(data, iv, []byte(domain), []byte(dareAlgorithm), []byte(where))})
	if err != nil || len(key) != sha256.Size {
		return nil, errWrongKey
	}
	return key, nil
}

var errWrongKey = errors.New("it is encrypted, and MINIO_KMS_SECRET_KEY does not decrypt it")

func derive(key []byte, from ...[]byte) []byte {
	mac := hmac.New(sha256.New, key)
	for _, b := range from {
		mac.Write(b)
	}
	return mac.Sum(nil)
}

// open decrypts a data key. The ciphertext is followed by a 16-byte IV and a 12-byte nonce. Until
// 2024, MinIO stored the ciphertext, the IV and the nonce as fields of a JSON object.
func (k *Keys) open(box, about []byte) ([]byte, error) {
	const ivSize, nonceSize = 16, 12
	var old struct {
		AEAD             string
		IV, Nonce, Bytes []byte
	}
	if len(box) > 0 && box[0] == '{' && json.Unmarshal(box, &old) == nil {
		box = append(append(old.Bytes, old.IV...), old.Nonce...)
	}

	end := len(box) - ivSize - nonceSize
	if end < 0 {
		return nil, errWrongKey
	}

	iv, nonce := box[end:end+ivSize], box[end+ivSize:]
	var with cipher.AEAD
	var err error
	if old.AEAD == "ChaCha20Poly1305" {
		var key []byte
		if key, err = chacha20.HChaCha20(k.master, iv); err == nil {
			with, err = chacha20poly1305.New(key)
		}
	} else {
		var block cipher.Block
		if block, err = aes.NewCipher(derive(k.master, iv)); err == nil {
			with, err = cipher.NewGCM(block)
		}
	}

	if err != nil {
		return nil, err
	}
	key, err := with.Open(nil, nonce, box[:end], about)
	if err != nil {
		return nil, errWrongKey
	}
	return key, nil
}

// partKey derives the key of one part. An object that is not a multipart upload uses the object's
// key.
func (v *Version) partKey(key []byte, number int) []byte {
	if _, parts := v.system[sealParts]; !parts {
		return key
	}
	return derive(key, binary.LittleEndian.AppendUint32(nil, uint32(number)))
}

// etag returns the ETag that clients see. MinIO stores the ETag of an encrypted object in encrypted
// form.
func (v *Version) etag(keys *Keys) (string, error) {
	if !v.encrypted() {
		return v.ETag, nil
	}

	key, err := v.open(keys)
	if err != nil || len(v.ETag) <= hex.EncodedLen(16) || strings.Contains(v.ETag, "-") {
		return v.ETag, err
	}

	box, err := hex.DecodeString(v.ETag)
	if err != nil {
		return v.ETag, fmt.Errorf("its ETag is corrupt: %w", err)
	}

	sum, err := sio.DecryptBuffer(nil, box, sio.Config{Key: derive(key, []byte("SSE-etag"))})
	if err != nil {
		return v.ETag, fmt.Errorf("its ETag is corrupt: %w", err)
	}
	return hex.EncodeToString(sum), nil
}
