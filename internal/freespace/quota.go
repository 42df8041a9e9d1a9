package freespace

import (
	"math"
	"sync"
	"time"
)

// A quota limits the bytes that can be written to a directory. The free space that statfs reports
// includes project quotas, but ignores most other kinds of quota.

// quotaSpace is the free and the total space under a quota.
type quotaSpace struct{ free, size int64 }

var unlimited = quotaSpace{math.MaxInt64, math.MaxInt64}

// intersect returns the space that is available under both quotas.
func (r quotaSpace) intersect(o quotaSpace) quotaSpace {
	return quotaSpace{min(r.free, o.free), min(r.size, o.size)}
}

// quotaRefresh is how often a directory is checked for new quotas.
const quotaRefresh = 10 * time.Second

// quotas caches, for each directory, the functions that read its quotas.
var quotas sync.Map // dir → quotaReaders

type quotaReaders struct {
	at      time.Time
	readers []func() (quotaSpace, error)
}

// quotaLimit returns the space that is available under all quotas of a directory. A quota that
// cannot be read is ignored.
func quotaLimit(dir string) quotaSpace {
	known, ok := quotas.Load(dir)
	if !ok || time.Since(known.(quotaReaders).at) > quotaRefresh {
		known = quotaReaders{time.Now(), quotasOf(dir)}
		quotas.Store(dir, known)
	}
	left := unlimited
	for _, read := range known.(quotaReaders).readers {
		if r, err := read(); err == nil {
			left = left.intersect(r)
		}
	}
	return left
}
