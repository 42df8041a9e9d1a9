package backup

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
)

// sharedLock is the one lock file of all runs whose key may not delete, which would otherwise leave new
// files each time. It holds the id of its run, and is empty while it is free.
//
// It excludes other keys, and thus pruning, like any lock file. Two runs that take it at the same moment
// overlap until one renews it. That loses no data, since neither can delete.
const sharedLock = locksFolder + "/SHARED-0"

// chooseFile selects sharedLock if an ended run has left a lock file that this run cannot delete either.
func (l *lease) chooseFile(ctx context.Context) error {
	locks, err := listLocks(ctx, l.repository)
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(locks)) {
		m := lockName.FindStringSubmatch(name)
		if m == nil || locks[endMarker(m[1])].Name == "" {
			continue
		}
		l.shared = isReadOnly(l.repository.Remove(ctx, name))
		break
	}
	return nil
}

// sharedHolder returns the id in sharedLock, or "".
func (l *lease) sharedHolder(ctx context.Context) (string, error) {
	id, err := l.repository.Read(ctx, sharedLock)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !lockName.MatchString(endMarker(string(id))) {
		return "", nil
	}
	return string(id), err
}

// renewShared acquires or renews sharedLock.
func (l *lease) renewShared(ctx context.Context) error {
	// Writing sharedLock erases its holder, so look first. clockFile gives the repository's time.
	const clockFile = locksFolder + "/clock"
	if err := l.repository.Write(ctx, clockFile, nil); err != nil {
		return err
	}
	if err := l.checkOthers(ctx, clockFile); err != nil {
		return err
	}
	if err := l.repository.Write(ctx, sharedLock, []byte(l.id)); err != nil {
		return err
	}

	if l.current != "" {
		return nil
	}
	err := l.checkOthers(ctx, sharedLock)
	l.current = sharedLock // also after an error, so that release frees it
	return err
}

// freeShared empties sharedLock, unless another run has taken it.
func (l *lease) freeShared(ctx context.Context) error {
	holder, err := l.sharedHolder(ctx)
	if err != nil || holder != l.id {
		return err
	}
	return l.repository.Write(ctx, sharedLock, nil)
}
