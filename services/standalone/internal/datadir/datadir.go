// Package datadir knows what lies at the top of a standalone data directory,
// for the server that writes it and the commands that read it.
package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/smallfile"
)

// InVolume is the data directory of `hangar minio server` within the volume that it is given.
const InVolume = ".hangar"

// AccessFile holds how to reach the server; only its owner may read it.
const AccessFile = "credentials.json"

// Access is how to reach a server.
type Access struct {
	S3Endpoint    string `json:"s3Endpoint"`
	K2VEndpoint   string `json:"k2vEndpoint,omitempty"`
	Region        string `json:"region"`
	AccessKey     string `json:"accessKey"`
	SecretKey     string `json:"secretKey"`
	Bucket        string `json:"bucket,omitempty"`
	AdminEndpoint string `json:"adminEndpoint"`
	AdminToken    string `json:"adminToken"`
	// AdminFallbacks are the addresses of further admin processes, comma separated.
	AdminFallbacks string `json:"adminFallbacks,omitempty"`
	// ReplacedAdminToken is the SHA-256 of the token that RotateAdminToken has replaced, until the
	// server's next start.
	ReplacedAdminToken string `json:"replacedAdminToken,omitempty"`
	// PublicS3 is the S3 endpoint under HANGAR_TLS_DOMAIN, if there is one. It needs no CA file.
	PublicS3 string `json:"publicS3,omitempty"`
	// CA is a file, from the directory on, with the certificate that the
	// endpoints' are signed by; empty where they are not TLS, or well known.
	CA string `json:"ca,omitempty"`
	// Certificate is the file with the endpoints' own certificate, for a server in MinIO's place. It
	// seldom names the loopback address, so commands accept exactly this certificate instead.
	Certificate string `json:"certificate,omitempty"`
	// Loopback says that the server listens on this machine alone where it is not
	// told where; false in directories from before that was so.
	Loopback bool `json:"loopback,omitempty"`
	// Owners are the ids of keys that were made for an owner of the store, with spaces between
	// them, the present one included: see admin.Owner.
	Owners string `json:"owners,omitempty"`
	// MinIOOpenID says that MINIO_IDENTITY_OPENID_ variables may grant policies. Releases up to 1.1
	// ignored them, and did not write this field.
	MinIOOpenID bool `json:"minioOpenId,omitempty"`
	// LiteralKeys says that the migration has yet to record that the buckets keep leading slashes.
	LiteralKeys bool `json:"literalKeys,omitempty"`
	// Guest says that the machine has joined a cluster of separate processes, and has no Admin API.
	Guest bool `json:"guest,omitempty"`
}

// ReadAccess reads what WriteAccess wrote. The error is os.ErrNotExist (to
// errors.Is) when there is none.
func ReadAccess(dir string) (Access, error) {
	path := filepath.Join(dir, AccessFile)
	b, err := smallfile.Read(path)
	if err != nil {
		return Access{}, unread(err)
	}
	var a Access
	if err := json.Unmarshal(b, &a); err != nil {
		return Access{}, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	return a, nil
}

// unread says why AccessFile cannot be read: people forget sudo.
func unread(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: only root and the server's user may read it, so try sudo", err)
	}
	return err
}

// WriteAccess replaces the file atomically and durably, mode 0600.
func WriteAccess(dir string, a Access) error { return Write(dir, AccessFile, a) }

// Write replaces a file of dir with v as JSON, atomically and durably, mode 0600.
func Write(dir, name string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	if err := atomicfile.Write(filepath.Join(dir, name), append(b, '\n')); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
