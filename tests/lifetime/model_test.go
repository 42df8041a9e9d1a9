package lifetime

import (
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

const (
	// plainBucket has no versions, and a lifecycle rule for logPrefix.
	plainBucket = "files"
	logPrefix   = "logs/"
	// historyBucket keeps noncurrent versions for a limited time.
	historyBucket = "documents"
	// archivePrefix has objects that are written once, and projectPrefix those of the operator.
	archivePrefix = "archive/"
	projectPrefix = "project/"
)

type name struct{ bucket, key string }

type content = bucketmodel.Content

var deletion = bucketmodel.Deletion

// seedSize is the smallest size at which different seeds give different content.
const seedSize = 8

func drawContent(rng *rand.Rand, least, most int) bucketmodel.Seeded {
	return bucketmodel.Seeded{Seed: rng.Uint64(), Size: max(seedSize, least+rng.IntN(most-least+1))}
}

// model is the state that the store has acknowledged. Each key has one writer.
type model struct {
	buckets map[string]*bucketmodel.Bucket
	queue   queue
	// uncompared has the time of the last write to each name since compareReplicas.
	uncompared sync.Map

	history, logLifetime time.Duration
	rulesChanged         time.Time
}

// resetModel makes the model expect empty buckets.
func (w *world) resetModel() {
	w.buckets = map[string]*bucketmodel.Bucket{}
	for _, bucket := range []string{plainBucket, historyBucket} {
		w.buckets[bucket] = &bucketmodel.Bucket{
			Name: bucket, Versioned: bucket == historyBucket,
			Expired: func(v bucketmodel.Version) bool { return w.expired(bucket, v, w.now()) },
		}
	}
}

// allow records a write that may have taken effect without an acknowledgement.
func (m *model) allow(n name, c content) { m.buckets[n.bucket].Allow(n.key, c) }

// versions iterates over the versions and delete markers of all buckets.
func (m *model) versions(yield func(name, bucketmodel.Version) bool) {
	for _, b := range m.buckets {
		for _, v := range b.Versions() {
			if !yield(name{b.Name, v.Key}, v) {
				return
			}
		}
	}
}

// expired reports whether the rules allow the removal of a version at the given time.
func (m *model) expired(bucket string, v bucketmodel.Version, at time.Time) bool {
	if bucket == historyBucket {
		return !v.Superseded.IsZero() && at.Sub(v.Superseded) >= m.history
	}
	return strings.HasPrefix(v.Key, logPrefix) && at.Sub(v.Written) >= m.logLifetime
}

// snapshot returns the current objects below a prefix.
func (m *model) snapshot(bucket, prefix string) map[name]content {
	all := map[name]content{}
	for key, c := range m.buckets[bucket].Current() {
		if strings.HasPrefix(key, prefix) {
			all[name{bucket, key}] = c
		}
	}
	return all
}

// live returns the number and the total size of all versions.
func (m *model) live() (versions, bytes int64) {
	for _, v := range m.versions {
		versions++
		if v.Content != deletion {
			bytes += int64(v.Content.Len())
		}
	}
	return versions, bytes
}
