package badgerkv

import (
	"errors"
	"os"
	"reflect"
	"runtime"
	"strings"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/skl"
	"github.com/dgraph-io/ristretto/v2/z"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/disk/osfile"
)

// Badger appends to its write-ahead log through a memory mapping. On a failed disk, the page fault
// kills the process. On a hung disk it stops all goroutines at the next garbage collection. An
// isolated store therefore lays anonymous memory over the mapping, and writes each commit to the
// file with a system call. See docs/adr/0024.

// isolator hooks into Badger's goroutines as its logger. Commits run one at a time, so each is in
// one log, and the fields need no lock.
type isolator struct {
	logger
	store   *Store
	log     *z.MmapFile // the log whose mapping is overlaid
	written uint64      // its length on the disk
	err     error       // the first failure, after which nothing is written
}

// overlayBytes is the amount of anonymous memory after which the overlay is renewed to free it.
const overlayBytes = 128 << 10

// private returns a field of Badger's unexported state, as a value that can be set.
func private(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// fileOf returns the mapped file of a log or table.
func fileOf(v reflect.Value, path ...string) *z.MmapFile {
	return (*z.MmapFile)(private(v, append(path, "MmapFile")...).UnsafePointer())
}

// Debugf writes a commit to the disk after Badger has logged it, and before readers can see it.
func (i *isolator) Debugf(format string, _ ...any) {
	if format == "Sending updates to subscribers" {
		_ = i.persist() // the commit's own call returns the error
	}
}

// persist makes sure that the last commit is written, even if Badger has not called Debugf. With a
// nil isolator, Badger has written it.
func (i *isolator) persist() error {
	if i == nil {
		return nil
	} else if i.err == nil {
		i.err = i.writeLog(i.store.db.Load())
	}
	return i.err
}

// writeLog writes the new entries of the current log. Badger has written the first commit of a new
// log through the real mapping.
func (i *isolator) writeLog(db *badger.DB) (err error) {
	memtable := private(reflect.ValueOf(db), "mt")
	log := fileOf(memtable, "wal")
	end := private(memtable, "wal", "writeAt").Uint()
	if log == i.log && end > i.written {
		if _, err = log.Fd.WriteAt(log.Data[i.written:end], int64(i.written)); err == nil && !i.store.opt.NoSync {
			err = osfile.SyncData(log.Fd)
		}
	}
	if err == nil && (log != i.log || end/overlayBytes != i.written/overlayBytes) {
		err = overlay(log.Data)
	}
	i.log, i.written = log, end
	return err
}

// Errorf ends the goroutine that would retry a flush forever while Close waits for it. The next
// Open replays the memtable's log.
func (i *isolator) Errorf(format string, args ...any) {
	i.logger.Errorf(format, args...)
	if db := i.store.db.Load(); strings.HasPrefix(format, "error flushing memtable") && db != nil && db.IsClosed() {
		runtime.Goexit()
	}
}

// close closes Badger and the files that it leaves open on errors, so that a failed disk can be unmounted.
// After a failure, the current memtable is not flushed. A nil isolator just closes Badger.
func (i *isolator) close(db *badger.DB) (err error) {
	if i == nil {
		return db.Close()
	}

	v := reflect.ValueOf(db)
	mapped := []*z.MmapFile{fileOf(v, "vlog", "discardStats")}
	unmapped := []*z.MmapFile{i.log}
	if memtable := private(v, "mt"); i.store.failed.Load() != nil && !memtable.IsNil() {
		mapped = append(mapped, fileOf(memtable, "wal"))
		memtable.SetZero()
	}

	for _, unused := range private(v, "vlog", "filesMap").Seq2() { // overlaid, it is certain to be unmapped
		err = errors.Join(err, overlay(fileOf(unused).Data))
		unmapped = append(unmapped, fileOf(unused))
	}

	if fault := badgerfile.Guarded(func() error { err = errors.Join(err, db.Close()); return nil }); fault != nil {
		return fault // compactions may still be reading the tables
	}
	for _, memtable := range private(v, "imm").Seq2() {
		mapped = append(mapped, fileOf(memtable, "wal"))
	}

	for _, level := range private(v, "lc", "levels").Seq2() {
		for _, table := range private(level, "tables").Seq2() {
			mapped = append(mapped, fileOf(table))
		}
	}

	for n, f := range append(mapped, unmapped...) {
		if !errors.Is(f.Fd.Close(), os.ErrClosed) && n < len(mapped) {
			err = errors.Join(err, z.Munmap(f.Data))
		}
	}
	return err
}

// shrinkMemtables lowers the size of memtables but not the limit of a batch, which Badger derives
// from it in Open. Compactions may be reading the size, and work with either value.
//
//go:norace
func shrinkMemtables(db *badger.DB, size int64) {
	empty := (*skl.Skiplist)(private(reflect.ValueOf(db), "mt", "sl").UnsafePointer())
	smaller := skl.NewSkiplist(size + db.MaxBatchSize() + db.MaxBatchCount()*int64(skl.MaxNodeSize))
	smaller.OnClose = empty.OnClose
	private(reflect.ValueOf(db), "mt", "sl").Set(reflect.ValueOf(smaller))
	for _, owner := range []reflect.Value{reflect.ValueOf(db), private(reflect.ValueOf(db), "mt")} {
		(*badger.Options)(private(owner, "opt").Addr().UnsafePointer()).MemTableSize = size
	}
}
