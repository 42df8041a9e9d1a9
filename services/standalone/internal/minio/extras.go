package minio

import (
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"

	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// MasterKey returns MINIO_KMS_SECRET_KEY as the server would read it, or "" if it is not set.
func MasterKey(environ []string) (string, error) {
	r, err := newReader(environ)
	if err == nil {
		err = r.masterKey()
	}
	return r.MasterKey, err
}

// masterKey derives Hangar's root key from MinIO's master key, unless a Hangar root key is
// configured. The derivation must never change, because existing data is encrypted with the result.
func (r *reader) masterKey() (err error) {
	const name = "MINIO_KMS_SECRET_KEY"
	if r.vars[name] == "" {
		delete(r.vars, name) // Compose files pass unset variables as empty ones
	}
	if r.MasterKey, _, err = r.lookup(minioconfig.Find(name)); err != nil || r.MasterKey == "" {
		return err
	}
	if _, err := miniodisks.ParseKey(r.MasterKey); err != nil {
		return err
	}

	keyName, encoded, _ := strings.Cut(r.MasterKey, ":")
	r.KeyName = keyName
	if r.isSet("HANGAR_SEAL_KEY") {
		return nil
	}

	master, _ := base64.StdEncoding.DecodeString(encoded) // ParseKey has checked the encoding
	secret, err := hkdf.Key(sha256.New, master, nil, "hangar root key from MINIO_KMS_SECRET_KEY", sha256.Size)
	if err != nil {
		return err
	}

	key, err := sealkey.FromSecret(secret)
	r.Environ = append(r.Environ, "HANGAR_SEAL_KEY="+key.Text())
	r.Notices = append(r.Notices, "All objects and secrets are encrypted with a key derived from "+name+". Keep that variable: the store cannot be read without it.")
	return err
}

// DefaultBucket is an entry of MINIO_DEFAULT_BUCKETS, a variable of Bitnami's image.
type DefaultBucket struct {
	Name string
	// Policy is the bucket policy for anonymous clients; empty for none.
	Policy string
}

// anonymousActions are the actions on a bucket and on its objects that `mc anonymous set` allows.
var anonymousActions = map[string][2]string{
	"download": {`"s3:GetBucketLocation","s3:ListBucket"`, `"s3:GetObject"`},
	"upload":   {`"s3:GetBucketLocation","s3:ListBucketMultipartUploads"`, `"s3:AbortMultipartUpload","s3:DeleteObject","s3:ListMultipartUploadParts","s3:PutObject"`},
	"public": {`"s3:GetBucketLocation","s3:ListBucket","s3:ListBucketMultipartUploads"`,
		`"s3:AbortMultipartUpload","s3:DeleteObject","s3:GetObject","s3:ListMultipartUploadParts","s3:PutObject"`},
}

func (r *reader) defaultBuckets() error {
	const name = "MINIO_DEFAULT_BUCKETS"
	for _, entry := range strings.FieldsFunc(r.vars[name], func(c rune) bool { return strings.ContainsRune(",; ", c) }) {
		bucket, access, _ := strings.Cut(entry, ":")
		if err := catalog.ValidBucketName(bucket); err != nil {
			return fmt.Errorf("%s: %s: %w", name, bucket, err)
		}
		b := DefaultBucket{Name: bucket}
		if actions, ok := anonymousActions[access]; ok {
			const statement = `{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":[%s],"Resource":["arn:aws:s3:::%s"]}`
			b.Policy = fmt.Sprintf(`{"Version":"2012-10-17","Statement":[`+statement+","+statement+"]}", actions[0], bucket, actions[1], bucket+"/*")
		} else if access != "" && access != "none" && access != "private" {
			r.Notices = append(r.Notices, fmt.Sprintf("%s: %s stays private, since %q is not download, upload or public.", name, bucket, access))
		}
		r.DefaultBuckets = append(r.DefaultBuckets, b)
	}
	return nil
}
