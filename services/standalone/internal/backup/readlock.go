package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/ledger"
)

// A restore holds a read lock, which lets backups and other restores run, but postpones pruning.
//
// The restore writes its lock file before it reads the indexes. A prune looks for read locks after it has
// deleted indexes, and before it deletes data. So a restore either does not see an index, or keeps its data.

// readerMark precedes the serial number in the name of a read lock.
const readerMark = "R"

var errRestoring = errors.New("a restore is reading the backups, so pruning was postponed: repeat the command when the restore has ended")

// readLock is a lease that excludes only pruning. It is safe for concurrent use.
type readLock struct {
	*lease
	log *ledger.Ledger
	// unavailable means that the repository has refused the lock file. Guarded by mu.
	unavailable bool
}

// renew acquires or renews the lock if that is due. A restore must also work from a read-only or full
// repository, so a failure is only recorded.
func (l *readLock) renew(ctx context.Context) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.unavailable || l.fresh(now) {
		return
	}

	l.serial++
	next := fmt.Sprintf("%s/%s-%s%d", locksFolder, l.id, readerMark, l.serial)
	if err := l.repository.Write(ctx, next, nil); err != nil {
		l.unavailable = true
		l.leftover = l.leftover || !isReadOnly(err) && !isFull(err)
		l.log.Record(sourceUnlocked, failure(l.repository.String(), err))
		return
	}
	l.remove(ctx, l.current)
	l.current, l.renewed = next, now
}

func isReadLock(name string) bool {
	m := lockName.FindStringSubmatch(name)
	return m != nil && strings.HasPrefix(m[2], readerMark)
}

// postponePruning reports whether a restore holds a read lock, and then records that in the ledger. It
// removes the read locks of restores that have ended.
func (s *session) postponePruning(ctx context.Context) (bool, error) {
	raw, _ := unwrap(s.repository)
	locks, err := listLocks(ctx, raw)
	if err != nil {
		return false, err
	}

	now := cmp.Or(s.lease.repositoryTime(), time.Now())
	for _, name := range slices.Sorted(maps.Keys(locks)) {
		if !isReadLock(name) {
			continue
		}
		if timeLeft(locks, name, lockName.FindStringSubmatch(name)[1], now) > 0 {
			s.log.Record(pruningPostponed, ledger.Item{Name: name, Detail: "the lock of a crashed restore expires after " + lockTTL.String()})
			return true, nil
		}
		if err := raw.Remove(ctx, name); err != nil && !isReadOnly(err) {
			return false, err
		}
	}
	return false, nil
}
