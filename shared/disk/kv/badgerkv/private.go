package badgerkv

import (
	"fmt"
	"reflect"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/ristretto/v2/z"
)

// memtableField returns an unexported field of Badger's current memtable, as a value that can be set.
// docs/adr/0024 lists each use with its test. The caller holds committing.
func memtableField(db *badger.DB, path ...string) reflect.Value {
	v := reflect.ValueOf(db).Elem().FieldByName("mt")
	for _, name := range path {
		v = reflect.Indirect(v).FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// memtableLog returns the write-ahead log of the current memtable.
func memtableLog(db *badger.DB) *z.MmapFile {
	return memtableField(db, "wal", "MmapFile").Interface().(*z.MmapFile)
}

// levelAddress returns the address of one of Badger's levels, as the plan of a compaction prints it.
func levelAddress(db *badger.DB, level int) string {
	levels := reflect.ValueOf(db).Elem().FieldByName("lc").Elem().FieldByName("levels")
	return fmt.Sprintf("%#x", levels.Index(level).Pointer())
}
