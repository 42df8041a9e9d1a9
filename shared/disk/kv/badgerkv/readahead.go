package badgerkv

import "github.com/dgraph-io/ristretto/v2/z"

// followLog notices a new memtable, whose log holds at most the given number of bytes, and turns off
// read-ahead for the log's mapping. With read-ahead, Linux backs a sequentially written mapping with
// ever larger folios, up to megabytes. A write through a mapping dirties its whole folio, so each
// sync would write that much to the device. The caller holds committing.
func (s *Store) followLog(bytes int64) {
	log := memtableLog(s.db.Load())
	if log == s.log {
		return
	}

	s.log, s.logBytes, s.logAllocated = log, bytes, 0
	if err := z.Madvise(log.Data, false); err != nil {
		s.opt.Log.Debug("cannot turn off read-ahead for a memtable log", "dir", s.dir, "error", err)
	}
}
