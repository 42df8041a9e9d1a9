// Package bucketmodel records the changes to a bucket that a store has acknowledged or may have made,
// and checks the store against them through S3. A contradiction is ErrWrong; any other error is a
// failed request, and the check may be repeated.
//
// The package starts no goroutine and holds no lock during a request, so it works inside a
// testing/synctest bubble. Linearizability is checked by tests/consistency/check.
package bucketmodel

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Bucket is the model of one bucket. It is safe for concurrent use, provided that each key is written
// or checked by one goroutine at a time. Writers must not retry, so that the model sees every attempt.
type Bucket struct {
	Name      string
	Versioned bool
	// LateWrites means that a failed write may take effect at any later time, as on a network that delays
	// messages. Otherwise Reconcile decides its outcome, and so does the next write without versioning.
	LateWrites bool
	// Expired, if set, reports whether a lifecycle rule may have removed a version by now.
	Expired func(Version) bool

	mu      sync.Mutex
	objects map[string]object // guarded by mu
}

// object is the model of one key.
type object struct {
	versions []Version // the current one is last
	deleted  []Version // permanently, by their ids
	pending  []Content // writes with an unknown outcome
}

// current returns the current version. Its content is Deletion if the key has no object.
func (o object) current() Version {
	if len(o.versions) == 0 {
		return Version{}
	}
	return o.versions[len(o.versions)-1]
}

func (b *Bucket) update(key string, change func(*object)) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.objects == nil {
		b.objects = map[string]object{}
	}
	o := b.objects[key]
	change(&o)
	b.objects[key] = o
}

// object returns a copy of the model of a key.
func (b *Bucket) object(key string) object {
	b.mu.Lock()
	defer b.mu.Unlock()

	o := b.objects[key]
	return object{slices.Clone(o.versions), slices.Clone(o.deleted), slices.Clone(o.pending)}
}

// keys returns all keys that were ever written, sorted.
func (b *Bucket) keys() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.objects))
}

// Via returns a client for the bucket.
func (b *Bucket) Via(c *s3.Client) Client { return Client{S3: c, Bucket: b.Name} }

// Write stores an object, or deletes it if content is Deletion, and records the outcome.
func (b *Bucket) Write(ctx context.Context, c *s3.Client, key string, content Content) (Version, error) {
	began := time.Now()
	v, err := b.Via(c).Write(ctx, key, content)
	if err != nil {
		b.Allow(key, content)
		return v, err
	}

	v.Written = began
	b.Record(v)
	return v, nil
}

// Record adds an acknowledged write or deletion.
func (b *Bucket) Record(v Version) {
	b.update(v.Key, func(o *object) {
		if b.Versioned {
			if len(o.versions) > 0 {
				o.versions[len(o.versions)-1].Superseded = v.Written
			}
			o.versions = append(o.versions, v)
			return
		}

		o.versions = nil
		if v.Content != Deletion {
			o.versions = []Version{v}
		}
		if !b.LateWrites {
			o.pending = nil
		}
	})
}

// Allow adds a write or deletion with an unknown outcome.
func (b *Bucket) Allow(key string, content Content) {
	b.update(key, func(o *object) { o.pending = append(o.pending, content) })
}

// DeleteVersion permanently deletes a noncurrent version, and records the outcome. It panics for the
// current version, because the model does not know the order of the others after a failed write.
func (b *Bucket) DeleteVersion(ctx context.Context, c *s3.Client, v Version) error {
	if v.sameAs(b.object(v.Key).current()) {
		panic(fmt.Sprintf("bucketmodel: %v is current", v))
	}

	_, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.Name, Key: &v.Key, VersionId: &v.ID})
	b.recordDeletion(v, err == nil)
	return err
}

func (b *Bucket) recordDeletion(v Version, acknowledged bool) {
	b.update(v.Key, func(o *object) {
		if acknowledged {
			v.Deleted = true
			o.deleted = append(o.deleted, v)
			o.versions = slices.DeleteFunc(o.versions, v.sameAs)
		} else if i := slices.IndexFunc(o.versions, v.sameAs); i >= 0 {
			o.versions[i].Optional = true
		}
	})
}

// Forget removes a key from the model. It is no longer read, and must not be listed.
func (b *Bucket) Forget(key string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.objects, key)
}

// Clone returns an independent copy, for example as the model of a backup.
func (b *Bucket) Clone() *Bucket {
	clone := &Bucket{Name: b.Name, Versioned: b.Versioned, LateWrites: b.LateWrites, Expired: b.Expired, objects: map[string]object{}}
	for _, key := range b.keys() {
		clone.objects[key] = b.object(key)
	}
	return clone
}

// History returns the versions and delete markers of a key. The current one is last.
func (b *Bucket) History(key string) []Version { return b.object(key).versions }

// Versions returns the histories of all keys, sorted by key.
func (b *Bucket) Versions() []Version {
	var all []Version
	for _, key := range b.keys() {
		all = append(all, b.History(key)...)
	}
	return all
}

// Current returns the content of the current objects by key.
func (b *Bucket) Current() map[string]Content {
	all := map[string]Content{}
	for _, key := range b.keys() {
		if content := b.object(key).current().Content; content != Deletion {
			all[key] = content
		}
	}
	return all
}

// HasPending reports whether the outcome of any write is unknown.
func (b *Bucket) HasPending() bool {
	return slices.ContainsFunc(b.keys(), func(key string) bool { return len(b.object(key).pending) > 0 })
}

func (b *Bucket) expired(v Version) bool { return b.Expired != nil && b.Expired(v) }
