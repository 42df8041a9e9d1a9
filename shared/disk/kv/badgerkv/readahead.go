package badgerkv

import "github.com/dgraph-io/ristretto/v2/z"

// disableLogReadAhead turns off read-ahead for the mapping of a new memtable's log. With read-ahead,
// Linux backs a sequentially written mapping with ever larger folios, up to megabytes. A write
// through a mapping dirties its whole folio, so each sync would write that much to the device. The
// caller holds committing.
func (s *Store) disableLogReadAhead() {
	log := memtableLog(s.db.Load())
	if log == s.advisedLog {
		return
	}

	s.advisedLog = log
	if err := z.Madvise(log.Data, false); err != nil {
		s.opt.Log.Debug("cannot turn off read-ahead for a memtable log", "dir", s.dir, "error", err)
	}
}
