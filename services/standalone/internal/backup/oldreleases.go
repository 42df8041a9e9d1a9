package backup

import (
	"context"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/domain/feature"
)

// guardFile is an index that only releases up to 1.0 read. Their pruning does not see hidden backups,
// and would delete their files.
var guardFile = backupFile(0)

// maySkipRows reports whether the backup may use a part of a row file. Releases up to 1.1 cannot read
// such a backup, so it waits until the store can no longer be rolled back to them.
func (t *backupRun) maySkipRows() bool { return t.storeLevel > feature.Rewind }

// indexFileFor chooses the name of a new index, so that no earlier release misreads the backup.
func (s *session) indexFileFor(ctx context.Context, b *Backup, storeLevel feature.Level) (string, error) {
	besideLegacy := slices.ContainsFunc(s.backups, func(x *index) bool { return x.err == nil && x.legacy() })
	switch {
	case len(b.Restoring) > 0:
		return hiddenBackupFile(b.Number), nil
	case b.skipsRows() && besideLegacy:
		// An index that release 1.0 cannot decode would lock it out of its own backups.
		return hiddenBackupFile(b.Number), nil
	case b.Versions == 0:
		return backupFile(b.Number), nil
	case s.format == formatCurrent && besideLegacy && storeLevel != feature.MinIO:
		// Release 0.3 would restore each version as an object. A higher format would prevent that, but
		// would also lock the release out of its own backups. A store that is held at the level of
		// release 1.0 accepts this, because that release must find the backup after a rollback.
		return hiddenBackupFile(b.Number), nil
	}
	return backupFile(b.Number), s.requireFormat(ctx, formatVersions)
}

// hidden reports whether releases up to 1.0 ignore the index.
func (x *index) hidden() bool { return x.file == hiddenBackupFile(x.Number) }

// precedesRollback reports whether release 1.0 has made one of the backups after x. It numbers its
// backups without regard to the hidden ones, so the dates decide, unless they lie in the future.
func (x *index) precedesRollback(all []*index) bool {
	now := simtime.Now()
	return x.hidden() && slices.ContainsFunc(all, func(other *index) bool {
		return other.legacy() && other.Began.After(x.Began) && other.Began.Before(now)
	})
}

// writeGuard makes guardFile refer to the row files of the hidden backups, if there are any. Its date
// keeps old releases from expiring it, and its number keeps them from restoring it.
func (s *session) writeGuard(ctx context.Context, all []*index) error {
	hidden := slices.DeleteFunc(slices.Clone(all), func(x *index) bool { return !x.hidden() })
	if len(hidden) == 0 {
		return nil
	}

	var pinned Contents
	for _, name := range slices.Sorted(maps.Keys(rowFilesOf(hidden))) {
		pinned.Rows = append(pinned.Rows, RowFile{Name: name})
	}
	never := time.Date(9999, 1, 1, 12, 0, 0, 0, time.UTC)
	var guard any = Backup{Began: never, Ended: never, Buckets: []Contents{pinned}}
	if len(hidden) == len(all) { // it would count as the newest backup, so it must fail to decode
		guard = "this location needs a release after 1.0"
	}

	s.guarded = true
	return s.ifPermitted("replacing "+guardFile, writeLines(ctx, s, guardFile, guard))
}

// trimGuard updates or deletes guardFile after pruning. An outdated one still protects all backups.
func (s *session) trimGuard(ctx context.Context) error {
	if !s.guarded {
		return nil
	}
	if !slices.ContainsFunc(s.backups, (*index).hidden) {
		return s.ifPermitted("deleting "+guardFile, s.remove(ctx, guardFile))
	}
	if err := s.writeGuard(ctx, s.backups); !isFull(err) {
		return err
	}
	return nil
}
