package badgerkv

import (
	"os"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
)

// readLogs checks the write-ahead logs of the memtables for corruption. If commits are synced, a
// corrupt log may have lost any key, and readLogs reports the log as damage. With the option
// NoSync, readLogs instead removes all logs that are newer than the corrupt log. After that removal
// the store holds a consistent earlier state, and the caller replays the later commits.
func (s *Store) readLogs() (lost damages, err error) {
	logs, err := filesWithSuffix(s.dir, memSuffix)
	if err != nil {
		return nil, err
	}

	damaged := false
	for i, path := range logs { // oldest first
		if damaged && s.opt.NoSync {
			if err := os.Remove(path); err != nil {
				return nil, err
			}
			continue
		}

		data, err := os.ReadFile(path)
		if err == nil {
			err = badgerfile.ClearLogHeader(path, data)
		}
		if err != nil {
			return nil, err
		}
		if !badgerfile.BrokenLog(data, i == len(logs)-1) {
			continue
		}

		damaged = true
		s.opt.Log.Error("a memtable log is damaged: later commits are lost unless they can be recovered from elsewhere", "file", path)
		if !s.opt.NoSync {
			lost = append(lost, Damage{File: filepath.Base(path), Found: time.Now()})
		}
	}
	return lost, nil
}
