// Package minioserver has the jobs of hangar minio server: it places the store on MinIO's drives, keeps
// the root user, and creates the buckets and keys that MinIO's settings ask for.
package minioserver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/control"
)

// keyringWait bounds the wait for the keyring of a new store.
const keyringWait = time.Minute

// Setup populates a started server through the server's APIs, and returns notices for the operator.
// While the setup runs, S3 clients wait and health checks pass. An error stops the server.
type Setup func(ctx context.Context, t takeover.Target, adm *admin.Service) ([]string, error)

// NewSetup creates the named encryption key that MinIO's clients request, imports MinIO's data,
// and creates the default buckets.
func NewSetup(start *minio.Start, job *takeover.Job) Setup {
	return func(ctx context.Context, t takeover.Target, adm *admin.Service) (notices []string, err error) {
		if err := ensureNamedKey(ctx, adm, start.KeyName); err != nil {
			notices = append(notices, fmt.Sprintf("Clients cannot name the key %s for SSE-KMS: %s", start.KeyName, control.Reason(err)))
		}

		if job != nil {
			more, err := job.Run(ctx, t)
			notices = append(notices, more...)
			if err != nil {
				return nil, err
			}
		}

		for _, b := range start.DefaultBuckets {
			if err := createDefaultBucket(ctx, t, adm, b); err != nil {
				notices = append(notices, fmt.Sprintf("MINIO_DEFAULT_BUCKETS: %s: %v", b.Name, err))
			}
		}
		return notices, nil
	}
}

// ensureNamedKey creates the named encryption key if it is missing. ensureNamedKey waits for the
// keyring, which the admin service creates soon after its first start.
func ensureNamedKey(ctx context.Context, adm *admin.Service, name string) error {
	const poll = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, keyringWait)
	defer cancel()
	for name != "" {
		if done, err := adm.EnsureNamedKey(ctx, name); done || err != nil {
			return err
		}
		if patience.Sleep(ctx, poll) != nil {
			return errors.New("there is no keyring yet: see hangar seal status")
		}
	}
	return nil
}

// createDefaultBucket creates a bucket from MINIO_DEFAULT_BUCKETS. An existing bucket is left
// unchanged, because its owner may have made it private.
func createDefaultBucket(ctx context.Context, t takeover.Target, adm *admin.Service, b minio.DefaultBucket) error {
	bucket, err := t.S3.Open(b.Name)
	if err != nil {
		return err
	}
	defer bucket.Close()

	resp, err := bucket.Raw(ctx, http.MethodHead, "", nil, nil)
	if err != nil {
		return err
	}
	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusNotFound {
		return err
	}
	if err := takeover.Put(ctx, t.S3, b.Name, nil, nil); err != nil {
		return err
	}
	if err := adm.NoteDefaultBucket(ctx, b.Name); err != nil || b.Policy == "" {
		return err
	}
	return takeover.Put(ctx, t.S3, b.Name, url.Values{"policy": {""}}, []byte(b.Policy))
}
