package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/osfile"
)

const (
	// lockRenewal is the age at which a lock file is replaced, and lockTTL the age at which other runs
	// ignore it. Their difference exceeds maxOutage, so a retried request cannot outlive its lock.
	lockRenewal = 2 * time.Minute
	lockTTL     = 15 * time.Minute
	// cleanupTimeout bounds a request that is sent even after an interrupt.
	cleanupTimeout = 15 * time.Second
)

// ErrLocked means that another run is changing the repository.
var ErrLocked = errors.New("another backup or prune is running")

var errLockLost = errors.New("this run was paused for so long that another one has taken over its lock: run it again")

// lockName matches the name of a lock file: the id of its run, and a serial number, which in a
// read lock follows readerMark, or the suffix of endMarker.
var lockName = regexp.MustCompile(`^` + locksFolder + `/([A-Z2-7]+)-(` + readerMark + `?\d+|ended)$`)

// endMarker names the file that declares the lock files of a run stale. It sorts after them.
func endMarker(id string) string { return locksFolder + "/" + id + "-ended" }

// lease excludes other writers from a repository that has no locks of its own.
//
// A run writes an empty lock file and then lists all lock files, so of two concurrent runs at least
// one sees the other. That needs only consistent listings, which all providers have, unlike
// conditional writes. Ages are measured by the repository's clock.
type lease struct {
	repository Repository
	id         string
	// alive is a local file that is locked while this process runs, so that the next run on this
	// machine need not wait for lockTTL after a crash. It is nil without a temporary directory.
	alive *os.File

	mu      sync.Mutex
	serial  int       // guarded by mu
	current string    // the lock file, or empty if none could be written; guarded by mu
	renewed time.Time // guarded by mu
	// leftover means that a lock file may remain after a failed request. Guarded by mu.
	leftover bool
	// shared means that the run uses sharedLock instead of its own files. Guarded by mu.
	shared bool
	// clock is the repository's time at the last renewal, or zero if it is unknown. Guarded by mu.
	clock time.Time
}

func alivePath(id string) string { return filepath.Join(os.TempDir(), "hangar-backup-"+id) }

func newLease(p Repository) *lease {
	l := &lease{repository: p, id: rand.Text()}
	if f, err := osfile.Open(alivePath(l.id), os.O_CREATE|os.O_EXCL|os.O_RDWR); err == nil {
		l.alive = f
		_ = osfile.TryLock(f) // if the file cannot be locked, hasExited cannot lock it either
	}
	return l
}

// hasExited reports whether the run with the given id ran on this machine, and has ended.
func hasExited(id string) bool {
	f, err := osfile.Open(alivePath(id), os.O_RDWR)
	if err != nil {
		return false
	}
	defer f.Close()
	return osfile.TryLock(f) == nil
}

// hold acquires or renews the lease, and must succeed before each change. A nil lease is always held.
func (l *lease) hold(ctx context.Context) error {
	if l == nil {
		return nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.fresh(now) {
		return nil
	}

	if l.serial == 0 {
		if err := l.chooseFile(ctx); err != nil {
			return err
		}
	}
	l.serial++

	if l.shared {
		err := l.renewShared(ctx)
		if err == nil {
			l.renewed = now
		}
		if !isReadOnly(err) && !isFull(err) {
			return err
		}
		l.shared = false // some providers need the permission to delete for an overwrite
	}

	next := fmt.Sprintf("%s/%s-%d", locksFolder, l.id, l.serial)
	// A full repository must still be pruned. Until a lock file fits, each change checks for others.
	unwritten := l.repository.Write(ctx, next, nil)
	if unwritten != nil && !isFull(unwritten) {
		l.leftover = true
		return unwritten
	}
	if err := l.checkOthers(ctx, next); err != nil || unwritten != nil {
		l.remove(ctx, next)
		return err
	}

	l.remove(ctx, l.current)
	l.current, l.renewed = next, now
	return nil
}

// fresh reports whether the lock file needs no renewal yet. The caller holds l.mu.
func (l *lease) fresh(now time.Time) bool {
	// The monotonic clock stops while a machine is suspended, and the wall clock can be set back.
	return max(now.Sub(l.renewed), now.Round(0).Sub(l.renewed)) < lockRenewal
}

// timeLeft returns how long the lock file of a run stays valid. The result is not positive if it is stale.
func timeLeft(locks map[string]File, name, id string, now time.Time) time.Duration {
	if _, ended := locks[endMarker(id)]; ended || hasExited(id) {
		return 0
	}
	return lockTTL - now.Sub(locks[name].Modified)
}

func listLocks(ctx context.Context, p Repository) (map[string]File, error) {
	locks := map[string]File{}
	err := p.List(ctx, locksFolder, func(f File) { locks[f.Name] = f })
	return locks, err
}

// repositoryTime returns the time of the last renewal by the repository's clock, or the zero time.
func (l *lease) repositoryTime() time.Time {
	if l == nil {
		return time.Time{}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	return l.clock
}

// checkOthers fails if another run holds the lease or has held it meanwhile. It removes stale locks.
func (l *lease) checkOthers(ctx context.Context, next string) error {
	locks, err := listLocks(ctx, l.repository)
	var holder string
	if _, exists := locks[sharedLock]; exists && err == nil {
		holder, err = l.sharedHolder(ctx)
	}
	if err != nil {
		return err
	}

	l.clock = locks[next].Modified
	now := cmp.Or(l.clock, time.Now())
	if own, exists := locks[l.current]; l.current != "" && !exists || l.current == sharedLock && holder != l.id {
		return errLockLost
	} else if exists && now.Sub(own.Modified) < lockTTL {
		return nil // any other run sees this lease, and gives up
	}

	var stale []string
	for _, name := range slices.Sorted(maps.Keys(locks)) {
		var id string
		if name == sharedLock {
			id = holder
		} else if m := lockName.FindStringSubmatch(name); m != nil {
			id = m[1]
		}
		if id == "" || id == l.id {
			continue
		}

		left := timeLeft(locks, name, id, now)
		if left <= 0 {
			stale = append(stale, name)
		} else if !isReadLock(name) {
			return fmt.Errorf("%s: %w; if it has crashed, its lock expires in %s", l.repository, ErrLocked, left.Round(time.Second))
		}
	}

	// One refusal ends the cleanup, which keeps a marker as long as its lock files.
	for _, name := range stale {
		if err := l.repository.Remove(ctx, name); isReadOnly(err) {
			break
		}
	}
	return nil
}

// remove deletes a lock file of this run, even after an interrupt.
func (l *lease) remove(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()

	var err error
	if name == sharedLock {
		err = l.freeShared(ctx)
	} else if name != "" {
		err = l.repository.Remove(ctx, name)
	}
	l.leftover = l.leftover || err != nil
}

// release ends the lease. No other method may be running.
func (l *lease) release(ctx context.Context) {
	l.remove(ctx, l.current)
	if l.leftover {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		l.leftover = l.repository.Write(ctx, endMarker(l.id), nil) != nil
	}

	if l.alive == nil {
		return
	}
	// The local file stays as long as a lock file may be left, and proves that it is stale.
	l.alive.Close()
	if !l.leftover {
		_ = os.Remove(l.alive.Name()) // an empty temporary file
	}
}
