package importcmd

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/work"
)

// temporaryKey is the access key with which an import accesses Hangar. It is also the import's lock: no
// other import uses a bucket on which the key has permissions, and deleting the key stops its import.
//
// The key of a killed import expires. On the same machine it is recognized at once, by a file that its
// import no longer holds locked.
type temporaryKey struct {
	api        *adminclient.Client
	id, secret string
	// dir holds the lock files, and is empty if this machine has no place for them.
	dir  string
	file *os.File

	stopRenewal context.CancelFunc
	renewal     sync.WaitGroup
}

const (
	keyName, runSeparator = "hangar import", ", run "
	keyLifetime           = 20 * time.Minute
)

// createTemporaryKey creates the key, and renews it until delete is called. Runs with the same source
// and buckets get the same id, so that a run can resume the multipart uploads of an interrupted run.
func createTemporaryKey(ctx context.Context, api *adminclient.Client, dir, source string, buckets []string) (*temporaryKey, error) {
	const idBytes, runLetters = 12, 10
	sum := sha256.Sum256([]byte(strings.Join(append([]string{source}, buckets...), "\n")))
	k := &temporaryKey{api: api, id: "GK" + hex.EncodeToString(sum[:idBytes]), secret: rand.Text() + rand.Text(), dir: dir}
	if err := k.displace(ctx, k.id); err != nil {
		return nil, err
	}

	run := rand.Text()[:runLetters]
	if err := k.lockFile(run); err != nil {
		return nil, err
	}
	host, _ := os.Hostname() // only for messages
	name := fmt.Sprintf("%s on %.60s%s%s", keyName, host, runSeparator, run)
	err := adminclient.ImportKey(adminv2.KeyImport{AccessKeyID: k.id, SecretAccessKey: k.secret, Name: &name}).Send(ctx, api)
	if adminclient.HasStatus(err, http.StatusConflict) {
		return nil, errors.Join(errOtherImport, k.removeFile())
	}
	if err != nil { // the file stays, in case the key was created
		return nil, err
	}

	renewing, stop := context.WithCancel(ctx)
	k.stopRenewal = stop
	if err := k.renew(ctx); err != nil {
		return nil, errors.Join(err, k.delete(ctx))
	}
	k.renewal.Go(func() { // if the key expires nevertheless, the requests of the import report it
		_ = (*work.Set)(nil).Repeat(renewing, "renew the key", work.Schedule{Period: keyLifetime / 4, Retry: keyLifetime / 40}, k.renew)
	})
	return k, nil
}

func (k *temporaryKey) renew(ctx context.Context) error {
	change := adminv2.KeyChange{Allow: &adminv2.KeyPermChange{CreateBucket: true}, Expiration: new(time.Now().Add(keyLifetime).UTC().Truncate(time.Second))}
	return adminclient.UpdateKey(change).With("id", k.id).Send(ctx, k.api)
}

// delete removes the key, also after an interruption.
func (k *temporaryKey) delete(ctx context.Context) error {
	k.stopRenewal()
	k.renewal.Wait()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	own, err := adminclient.GetKeyInfo.With("id", k.id).With("showSecretKey", "true").Fetch(ctx, k.api)
	if err == nil && (own.SecretAccessKey == nil || *own.SecretAccessKey == k.secret) { // otherwise a later import has the id
		err = adminclient.DeleteKey.With("id", k.id).Send(ctx, k.api)
	}
	if err != nil && !adminclient.HasStatus(err, http.StatusNotFound) {
		return err
	}
	return k.removeFile()
}

func (k *temporaryKey) path(run string) string {
	return filepath.Join(k.dir, hex.EncodeToString([]byte(run))+".lock")
}

func (k *temporaryKey) lockFile(run string) (err error) {
	if k.dir == "" {
		return nil
	}
	if k.file, err = osfile.Open(k.path(run), os.O_RDWR|os.O_CREATE); err != nil {
		return err
	}
	return osfile.TryLock(k.file)
}

func (k *temporaryKey) removeFile() error {
	if k.file == nil {
		return nil
	}
	return errors.Join(k.file.Close(), os.Remove(k.file.Name()))
}

// wasKilled reports whether a run was started on this machine, and has ended without cleaning up.
func (k *temporaryKey) wasKilled(run string) bool {
	f, err := osfile.Open(k.path(run), os.O_RDWR)
	if err != nil {
		return false
	}
	defer f.Close()
	return k.dir != "" && osfile.TryLock(f) == nil
}

var errOtherImport = errors.New("another import is running")

// displace deletes the key of an import that no longer runs, and fails if that import may still run.
func (k *temporaryKey) displace(ctx context.Context, id string) error {
	other, err := adminclient.GetKeyInfo.With("id", id).Fetch(ctx, k.api)
	if adminclient.HasStatus(err, http.StatusNotFound) {
		return nil
	}
	if err != nil {
		return err
	}

	_, run, _ := strings.Cut(other.Name, runSeparator)
	killed := k.wasKilled(run)
	if !killed && !other.Expired {
		return fmt.Errorf("%w (%s). Wait for it or stop it. If it was killed, run: hangar key delete %s", errOtherImport, other.Name, id)
	}
	if err := adminclient.DeleteKey.With("id", id).Send(ctx, k.api); err != nil || !killed {
		return err
	}
	return os.Remove(k.path(run))
}

// checkExclusive fails if another import uses a bucket. The key must have its permissions first, so
// that of two imports that start together at least one sees the other.
func (k *temporaryKey) checkExclusive(ctx context.Context, b *adminv2.BucketInfo) error {
	for _, other := range b.Keys {
		ofImport := other.Name == keyName || strings.HasPrefix(other.Name, keyName+" on ") && strings.Contains(other.Name, runSeparator)
		if ofImport && other.AccessKeyID != k.id {
			if err := k.displace(ctx, other.AccessKeyID); err != nil {
				return err
			}
		}
	}
	return nil
}

// claim gives the key all permissions on a bucket, unless another import uses the bucket.
func (k *temporaryKey) claim(ctx context.Context, lookup adminclient.Op[adminv2.BucketInfo]) error {
	b, err := lookup.Fetch(ctx, k.api)
	if err == nil {
		err = k.checkExclusive(ctx, &b) // a refused import must not make the running one fail
	}
	if err != nil {
		return err
	}
	for _, key := range b.Keys {
		if key.AccessKeyID == k.id && key.Permissions.Owner {
			return nil
		}
	}

	grant := adminclient.Permissions(b.ID, k.id, adminv2.BucketPermChange{Read: true, Write: true, Owner: true})
	if b, err = adminclient.AllowBucketKey(grant).Fetch(ctx, k.api); err != nil {
		return err
	}
	return k.checkExclusive(ctx, &b)
}
