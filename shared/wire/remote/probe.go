package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// A probe tests a feature of the store by writing a one-byte object, and then removes that object.

const (
	probeContent = "?"
	// probeRetention is the Object Lock retention period of a probe object.
	probeRetention = 5 * time.Second
	// probeGrace is how long a cancelled probe may take to finish. It keeps an Admin API request within
	// its timeout, and so is too short to wait for the whole probeRetention.
	probeGrace = 4 * time.Second
)

// probeContext returns a context that ends probeGrace after ctx, so that a cancelled probe still removes
// its object. If ctx has ended already, no probe may begin.
func probeContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}

	probe, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		patience.Doze(probe, probeGrace, nil)
		cancel(context.Cause(ctx))
	})
	return probe, func() {
		stop()
		cancel(nil)
	}
}

// probeKey returns a random key under the prefix that was passed to Examine.
func (b *Bucket) probeKey() string {
	const maxPrefixBytes = 900
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.ToValidUTF8(b.prefix[:min(len(b.prefix), maxPrefixBytes)], "") + ".hangar-probe-" + rand.Text()
}

func newProbeReplica() *Replica {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	digits := hex.EncodeToString(id[:])
	return &Replica{ID: digits[:8] + "-" + digits[8:12] + "-4" + digits[13:16] + "-8" + digits[17:20] + "-" + digits[20:], Modified: time.Now()}
}

// probeWrite sends a write with a wrong Content-MD5, which every store should reject. The store's
// error shows whether the access key may write. A store that accepts replicas answers with a
// special error code.
func (b *Bucket) probeWrite(ctx context.Context, asReplica bool) (replicas bool, err error) {
	r := &request{method: http.MethodPut, key: b.probeKey(), header: http.Header{}, content: strings.NewReader(probeContent), size: int64(len(probeContent))}
	if asReplica {
		replica := newProbeReplica()
		r.header = replica.header()
		r.versionID = replica.ID
		r.header.Set("X-Minio-Source-Replication-Check", "true")
	}

	r.header.Set("Content-Md5", "AAAAAAAAAAAAAAAAAAAAAA==")
	ctx, done := probeContext(ctx)
	defer done()
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	out, err := b.call(ctx, r)
	switch e := asError(err); {
	case err == nil:
		b.learn(Digests, false)
		return false, b.removeProbe(ctx, &Object{Key: r.key}, out.header.Get(headerVersionID), nil)
	case WrongDigest(err):
		b.learn(Digests, true)
	case e.Code == "ReplicationPermissionCheck":
		return true, nil
	case e.Full() && !asReplica: // not an error, since replicated deletions may free space
	case e.General() || e.Status == http.StatusInternalServerError:
		return false, err
	case e.Status == http.StatusForbidden:
		e.Message += " (the key has to write objects; at Hangar it has to own the bucket, at MinIO it needs s3:ReplicateObject)"
		return false, e
	}
	return false, nil
}

// has reports whether the store has a feature. If the answer is not known yet, the callback is run,
// and must record the answer in the bucket's Traits.
func (b *Bucket) has(feature string, probe func() error) (bool, error) {
	if has, known := b.Traits()[feature]; known {
		return has, nil
	}

	b.probing.Lock()
	defer b.probing.Unlock()

	var err error
	if _, known := b.Traits()[feature]; !known {
		err = probe()
	}

	has, known := b.Traits()[feature]
	if known { // even if the probe object could not be removed
		return has, nil
	}
	return false, err
}

// KeepsTags reports whether the store preserves object tags. If the answer is not known yet,
// KeepsTags tests the store with a probe object.
func (b *Bucket) KeepsTags(ctx context.Context) (bool, error) {
	if b.IsHangar() {
		return true, nil
	}
	return b.has(Tags, func() error { return b.probeAttributes(ctx, false) })
}

// Probe tests the store for all features that a copy of a Hangar bucket may need. Call Probe after
// Examine. The results are recorded in Traits; after an error, some features are still untested.
func (b *Bucket) Probe(ctx context.Context) error {
	config, err := b.ObjectLock(ctx)
	if err != nil && !denied(err) {
		return err
	}
	if err == nil && !config.Enabled {
		b.learn(Locks, false)
	}
	if b.IsHangar() { // Hangar returns an error instead of silently dropping a feature
		return nil
	}

	if err := b.probeAttributes(ctx, !b.Lacks(Locks)); err != nil || config.Default { // a default retention would lock further probe objects
		return err
	}
	for _, f := range foldings {
		// A store that refuses keys of this form cannot confuse them with other keys, and will return
		// an error for each real key.
		if err := b.probeFolding(ctx, f); General(err) || errors.Is(err, errProbeLeft) {
			return err
		}
	}
	return nil
}

var errProbeLeft = errors.New("a test object of one byte stays at the target")

// writeProbe writes a probe object. If the store accepts replicas, the object is written as a
// replica, so that the store does not replicate the object back.
func (b *Bucket) writeProbe(ctx context.Context, o *Object) (versionID string, err error) {
	if b.replicas.Load() {
		o.Replica = newProbeReplica()
	}
	c := &copying{b: b, o: o, src: bytesSource([]byte(probeContent))}
	err = c.upload(ctx)
	return cmp.Or(o.Replica.id(), c.stored.Header.Get(headerVersionID)), err
}

func (b *Bucket) removeProbe(ctx context.Context, o *Object, versionID string, more http.Header) error {
	h := http.Header{}
	if o.Replica != nil {
		h = (&Replica{}).header()
	}

	maps.Copy(h, more)
	err := b.delete(ctx, o.Key, versionID, h)
	if versionID != "" && o.Replica == nil && (err == nil || Unsupported(err) || Code(err) == "InvalidArgument") {
		// Garage and R2 report version ids without having versioning.
		var there *Head
		if there, err = b.Head(ctx, o.Key, ""); there != nil {
			err = b.Delete(ctx, o.Key, "")
		}
	}
	if err != nil && !General(err) {
		return fmt.Errorf("%w as %q: %s", errProbeLeft, o.Key, Text(err))
	}
	return err
}

// probeFolding writes an object under a key of an unusual form, and then looks the object up under
// both that key and the normalized key.
func (b *Bucket) probeFolding(ctx context.Context, f folding) error {
	ctx, done := probeContext(ctx)
	defer done()

	odd, folded := f.pair(b.probeKey())
	o := &Object{Key: odd}
	id, err := b.writeProbe(ctx, o)
	if err != nil {
		return err
	}

	var own, other *Head
	if own, err = b.Head(ctx, odd, ""); err == nil {
		other, err = b.Head(ctx, folded, "")
	}
	if err == nil {
		b.learn(f.feature, own != nil && other == nil)
	}
	return cmp.Or(b.removeProbe(ctx, o, id, nil), err)
}

// probeAttributes writes a probe object with a tag, a checksum and optionally a retention, and
// reads these attributes back.
func (b *Bucket) probeAttributes(ctx context.Context, locked bool) error {
	ctx, done := probeContext(ctx)
	defer done()

	sum := sha256.Sum256([]byte(probeContent))
	o := &Object{Key: b.probeKey(), Tags: map[string]string{"probe": "yes"}, Sum: Checksum{Algorithm: "SHA256", Value: sum[:]}}
	var expiry time.Time // by the local clock
	if locked {
		ahead, _ := b.Clock(ctx) // if the access key lacks the permission, assume that the clocks agree
		expiry = time.Now().Add(probeRetention + time.Second)
		o.Lock = Lock{Mode: Governance, Until: time.Now().Add(ahead + probeRetention).Truncate(time.Second)}
	}

	id, err := b.writeProbe(ctx, o)
	if err != nil {
		return err
	}

	failed := b.readProbe(ctx, o)
	err = b.removeProbe(ctx, o, id, nil)
	if !locked || General(err) {
		return cmp.Or(err, failed)
	}
	if err == nil {
		// The deletion succeeded, so the store does not enforce retention. There are two exceptions:
		// MinIO lets replication delete a replica under governance mode, and the retention may already
		// have expired.
		if o.Replica == nil && time.Until(expiry) > 2*time.Second {
			b.learn(Locks, false)
		}
		return failed
	}

	err = b.removeProbe(ctx, o, id, http.Header{"X-Amz-Bypass-Governance-Retention": {"true"}})
	if err != nil && patience.Sleep(ctx, time.Until(expiry)) == nil {
		err = b.removeProbe(ctx, o, id, nil)
	}
	return cmp.Or(err, failed)
}

// readProbe records which attributes of a probe object the store has preserved.
func (b *Bucket) readProbe(ctx context.Context, o *Object) error {
	there, err := b.HeadOf(ctx, Selection{Key: o.Key, Checksum: true})
	if err != nil && !General(err) { // the store may reject a request for checksums
		there, err = b.Head(ctx, o.Key, "")
	}
	if err != nil {
		return err
	}
	if there == nil {
		return errors.New("the target does not find an object that it has just accepted")
	}

	b.learn(Checksums, there.Checksum().Algorithm != "")
	if o.Lock.Mode != "" {
		b.learn(Locks, there.Lock.covers(o.Lock))
	}

	err = b.ensureTags(ctx, o, there)
	if err == nil && !b.Lacks(Tags) {
		b.learn(Tags, true)
	}
	return err
}
