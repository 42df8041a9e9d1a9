package miniodisks

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/wire/miniocrypt"
)

// IAMPrefix is the key prefix of users, groups and policies in MinIO's system folder.
const IAMPrefix = "config/iam/"

// IAM reads MinIO's users, groups, policies and service accounts, and returns the JSON documents by
// their path below config/iam. Temporary credentials are left out. MinIO releases from 2019 to 2021
// encrypted the documents with rootCredentials, which is "USER:PASSWORD".
func (d *Disks) IAM(rootCredentials string) (map[string][]byte, error) {
	all := map[string][]byte{}
	for o, err := range d.Walk(system, IAMPrefix, "") {
		if err != nil {
			return nil, err
		}
		name := strings.TrimPrefix(o.Key, IAMPrefix)
		if strings.HasPrefix(name, "sts/") || o.Versions[0].Marker {
			continue
		}
		text, err := d.configFile(o.Key, rootCredentials)
		if err != nil {
			return nil, err
		}
		all[name] = text
	}
	return all, nil
}

// Config reads the JSON document with the settings of `mc admin config`, or returns nil if there is
// none. For rootCredentials, see IAM.
func (d *Disks) Config(rootCredentials string) ([]byte, error) {
	const name = "config/config.json"
	for o, err := range d.Walk(system, name, "") {
		if err != nil {
			return nil, err
		}
		if o.Key == name {
			return d.configFile(name, rootCredentials)
		}
	}
	return nil, nil
}

// configFile reads a file in MinIO's system folder, and decrypts it if necessary.
func (d *Disks) configFile(name, rootCredentials string) ([]byte, error) {
	text, err := d.file(name)
	if err == nil && !utf8.Valid(text) {
		text, err = d.decryptConfig(name, text, rootCredentials)
	}
	if err != nil {
		return nil, fmt.Errorf("%s/%s: %w", system, name, err)
	}
	return text, nil
}

// decryptConfig decrypts a configuration file. A file that is encrypted with a KMS begins with the
// version byte 1 and the length of a JSON header.
func (d *Disks) decryptConfig(name string, text []byte, rootCredentials string) ([]byte, error) {
	const start = 5
	var header struct {
		KeyID, Algorithm string
		KMSKey, Nonce    []byte
	}
	end := int64(-1)
	if len(text) > start && text[0] == 1 {
		end = start + int64(binary.LittleEndian.Uint32(text[1:]))
	}
	if end < 0 || end > int64(len(text)) || json.Unmarshal(text[start:end], &header) != nil {
		plain, err := miniocrypt.Open(rootCredentials, text)
		if err != nil {
			return nil, errors.New("it is encrypted with the root credentials: set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD as MinIO had them")
		}
		return plain, nil
	}

	if d.keys == nil {
		return nil, fmt.Errorf("it is encrypted: set MINIO_KMS_SECRET_KEY to the key %s, as MinIO had it", header.KeyID)
	}
	cipher := miniocrypt.AESGCM
	if header.Algorithm == "ChaCha20-Poly1305" {
		cipher = miniocrypt.ChaCha20Poly1305
	}

	for _, path := range []string{system + "/" + name, name} { // MinIO releases differ in the path that they use as context
		context, err := json.Marshal(map[string]string{system: path})
		if err != nil {
			return nil, err
		}
		if key, err := d.keys.open(header.KMSKey, context); err == nil {
			return miniocrypt.OpenStream(cipher, key, header.Nonce, text[end:])
		}
	}
	return nil, errWrongKey
}
