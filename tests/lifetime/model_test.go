package lifetime

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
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

// content stands for incompressible bytes that begin with their seed. The zero value is a deletion.
type content struct {
	seed uint64
	size int
}

const seedSize = 8

var deletion content

func drawContent(rng *rand.Rand, least, most int) content {
	return content{rng.Uint64(), max(seedSize, least+rng.IntN(most-least+1))}
}

func (c content) bytes() []byte {
	source := rand.NewPCG(c.seed, uint64(c.size))
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, c.size+seedSize), c.seed)
	for len(b) < c.size {
		b = binary.LittleEndian.AppendUint64(b, source.Uint64())
	}
	return b[:c.size]
}

// identity distinguishes the versions of a key. Without versioning, id is "null".
type identity struct{ id, etag string }

type version struct {
	identity
	content
	// written and superseded are no later than the store's own times.
	written, superseded time.Time
}

type object struct {
	versions []version // oldest first
	// doubts are writes that may have taken effect without an acknowledgement.
	doubts []content
}

func (o *object) current() content {
	if len(o.versions) == 0 {
		return deletion
	}
	return o.versions[len(o.versions)-1].content
}

// model is the state that the store has acknowledged. Each key has one writer.
type model struct {
	mu      sync.Mutex
	objects map[name]*object // guarded by mu, unless the clients are paused
	queue   queue

	history, logLifetime time.Duration
	rulesChanged         time.Time
}

// update changes the model of one key.
func (m *model) update(n name, change func(*object)) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.objects[n] == nil {
		m.objects[n] = &object{}
	}
	change(m.objects[n])
}

// recordWrite records a write or a deletion with its result.
func (m *model) recordWrite(n name, v version, err error) {
	m.update(n, func(o *object) {
		switch {
		case err != nil:
			o.doubts = append(o.doubts, v.content)
		case n.bucket == historyBucket:
			if len(o.versions) > 0 {
				o.versions[len(o.versions)-1].superseded = v.written
			}
			o.versions = append(o.versions, v)
		case v.content == deletion:
			*o = object{}
		default:
			*o = object{versions: []version{v}}
		}
	})
}

// expired reports whether the rules allow the removal of a version at the given time.
func (m *model) expired(n name, v version, at time.Time) bool {
	if n.bucket == historyBucket {
		return !v.superseded.IsZero() && at.Sub(v.superseded) >= m.history
	}
	return strings.HasPrefix(n.key, logPrefix) && at.Sub(v.written) >= m.logLifetime
}

// snapshot returns the current objects below a prefix.
func (m *model) snapshot(bucket, prefix string) map[name]content {
	m.mu.Lock()
	defer m.mu.Unlock()

	all := map[name]content{}
	for n, o := range m.objects {
		if n.bucket == bucket && strings.HasPrefix(n.key, prefix) && o.current() != deletion {
			all[n] = o.current()
		}
	}
	return all
}

// live returns the number and the total size of all versions.
func (m *model) live() (versions, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, o := range m.objects {
		for _, v := range o.versions {
			versions++
			bytes += int64(v.size)
		}
	}
	return versions, bytes
}
