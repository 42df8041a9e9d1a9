package badgerkv

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// tablesFile lists the tables that were intact when the store was last closed.
const tablesFile = "tables.json"

// tableRecord is the entry of one table in tablesFile.
type tableRecord struct {
	ID          uint64    `json:"id"`
	Level       uint8     `json:"level"`
	Compression uint32    `json:"compression"`
	Size        int64     `json:"size"`
	Modified    time.Time `json:"modified"`
	// The fields From and To are the table's first and last key.
	From []byte `json:"from"`
	To   []byte `json:"to"`
}

// tablesList is the content of tablesFile.
type tablesList struct {
	Format int `json:"format"`
	// Open is true while the store is open, and stays true after a crash. If the flag is found set on
	// startup, all tables are verified in full.
	Open   bool          `json:"open,omitempty"`
	Tables []tableRecord `json:"tables"`
}

// salvage repairs a directory before Badger opens it, because Badger either refuses a corrupt table
// or silently drops the table's content. Each table that is not known to be intact is read in full.
// A corrupt table moves to AsideDir, and is replaced by a table of its readable blocks.
//
// Crash safety: the loss is recorded durably before the table is replaced, and the table is
// replaced before Badger opens it. After a crash between these steps, the next Open repeats the
// remaining steps.
type salvage struct {
	dir      string
	opt      badger.Options
	log      *slog.Logger
	manifest badger.Manifest
	end      int64 // offset after the manifest's last complete record
	known    map[uint64]tableRecord
	trusted  bool // the store was closed cleanly, so the list of known tables is current

	mu    sync.Mutex // guards the fields below
	found damages
	gone  []uint64          // tables with no readable block
	fixed map[string][]byte // replacement tables by path
}

// run checks all tables and returns the damaged key ranges. A new store has no damage.
func (v *salvage) run() (damages, error) {
	var list tablesList
	if err := readJSON(filepath.Join(v.dir, tablesFile), &list); err != nil {
		v.log.Warn("cannot read the list of intact tables: verifying all tables", "error", err)
	}

	v.trusted = !list.Open
	v.known = make(map[uint64]tableRecord, len(list.Tables))
	for _, t := range list.Tables {
		v.known[t.ID] = t
	}

	err := v.readManifest()
	if badgerfile.Inaccessible(err) {
		return nil, err
	}
	if errors.Is(err, fs.ErrNotExist) {
		tables, listErr := filesWithSuffix(v.dir, ".sst")
		if len(tables) == 0 && len(v.known) == 0 {
			return nil, listErr
		}
	}
	if err == nil && v.trusted && !v.manifestComplete() {
		err = fmt.Errorf("it lists %d tables, the store was closed with %d", len(v.manifest.Tables), len(v.known))
	}
	if err != nil {
		if err = v.remakeManifest(err); err != nil {
			return nil, err
		}
	}

	var g errgroup.Group
	g.SetLimit(max(runtime.GOMAXPROCS(0), 2))
	for id, t := range v.manifest.Tables {
		g.Go(func() error { return v.checkTable(id, t) })
	}

	if err := g.Wait(); err != nil || len(v.found) == 0 {
		return nil, err
	}
	return v.found, nil
}

// readManifest reads Badger's manifest, which lists the store's tables.
func (v *salvage) readManifest() error {
	f, err := os.Open(filepath.Join(v.dir, badger.ManifestFilename))
	if err != nil {
		return err
	}
	v.manifest, v.end, err = badger.ReplayManifestFile(f, 0, v.opt)
	return errors.Join(err, f.Close())
}

// manifestComplete reports whether Badger's manifest lists every table of tablesFile that still
// exists on disk. The check detects a truncated manifest, which otherwise looks like a valid older
// manifest. A table of tablesFile may be missing from both the manifest and the disk, if another
// program has opened and compacted the store.
func (v *salvage) manifestComplete() bool {
	for id := range v.known {
		if _, ok := v.manifest.Tables[id]; ok {
			continue
		}
		if _, err := os.Stat(table.NewFilename(id, v.dir)); err == nil {
			return false
		}
	}
	return true
}

// remakeManifest rebuilds a corrupt manifest from tablesFile. The error is Corrupt unless the table
// files on disk are exactly the tables listed in tablesFile.
func (v *salvage) remakeManifest(damage error) error {
	files, err := filesWithSuffix(v.dir, ".sst")
	if err != nil {
		return err
	}

	same := len(files) == len(v.known)
	var tables []badgerfile.ListedTable
	for _, path := range files {
		id, ok := table.ParseFileID(path)
		t, whole := v.known[id]
		same = same && ok && whole
		tables = append(tables, badgerfile.ListedTable{ID: id, Level: t.Level, Compression: t.Compression})
	}

	if _, err := os.Stat(filepath.Join(v.dir, tablesFile)); err != nil || !same {
		return fault.Wrap(fault.Corrupt, damage, "the list of tables of %s is damaged", v.dir)
	}
	v.log.Error("the manifest was damaged: rebuilding it", "dir", v.dir, "error", damage)
	if err := badgerfile.WriteManifest(v.dir, tables); err != nil {
		return err
	}
	return v.readManifest()
}

// checkTable verifies a table. If the table is known to be intact and its size and modification
// time are unchanged, only the parts that Badger needs to open the table are read: the index and
// the last block.
func (v *salvage) checkTable(id uint64, m badger.TableManifest) error {
	path := table.NewFilename(id, v.dir)
	was, whole := v.known[id]
	info, err := os.Stat(path)
	if err == nil {
		var t *badgerfile.Table
		if t, err = badgerfile.OpenTable(path, m.Compression); err == nil {
			defer func() { _ = t.Close() }() // the file was only read
			if whole && v.trusted && info.Size() == was.Size && info.ModTime().Equal(was.Modified) && t.Verify(t.Blocks()-1) == nil {
				return nil
			}
			return v.salvageTable(path, t, was.To)
		}
	}
	if badgerfile.Inaccessible(err) {
		return err
	}

	v.log.Error("a table cannot be read: its keys are lost until they are recovered from other nodes", "file", path, "error", err)
	v.mu.Lock()
	defer v.mu.Unlock()

	v.gone = append(v.gone, id)
	v.found = append(v.found, Damage{File: filepath.Base(path), From: was.From, To: was.To, Found: time.Now()})
	return nil
}

// salvageTable verifies all blocks of a table, and prepares a replacement table if any block is
// corrupt. The parameter `to` is the table's last key, or nil if that key is unknown.
func (v *salvage) salvageTable(path string, t *badgerfile.Table, to []byte) error {
	bad, damage := damageOf(t, path, to, v.log)
	if len(bad) == 0 {
		return nil
	}

	data, err := t.Rebuild(bad, v.opt)
	if err != nil {
		return fault.Wrap(fault.Corrupt, err, "%s is damaged", path)
	}

	v.mu.Lock()
	defer v.mu.Unlock()

	v.found = append(v.found, damage...)
	if data == nil {
		id, _ := table.ParseFileID(path)
		v.gone = append(v.gone, id)
		return nil
	}
	if v.fixed == nil {
		v.fixed = make(map[string][]byte)
	}
	v.fixed[path] = data
	return nil
}

// damageOf verifies all blocks of a table, and returns the indexes and the key ranges of the
// corrupt blocks.
func damageOf(t *badgerfile.Table, path string, to []byte, log *slog.Logger) (bad map[int]bool, found []Damage) {
	for i := range t.Blocks() {
		err := t.Verify(i)
		if err == nil {
			continue
		}
		if bad == nil {
			bad = make(map[int]bool)
			log.Error("a table is damaged: some of its keys are lost until they are recovered from other nodes", "file", path, "error", err)
		}

		bad[i] = true
		// The damaged range includes the first key of the next block, because that key's newest version
		// may have been in the corrupt block.
		end := to
		if i+1 < t.Blocks() {
			end = t.FirstKey(i + 1)
		}
		if bad[i-1] {
			found[len(found)-1].To = end
			continue
		}

		found = append(found, Damage{
			File: filepath.Base(path), From: t.FirstKey(i), To: end, Found: time.Now(),
			Filter: t.Filter(), Version: t.MaxVersion(),
		})
	}
	return bad, found
}

// replace installs the replacement tables, and removes unreadable tables from the manifest. The
// original files are kept in AsideDir.
func (v *salvage) replace() error {
	if len(v.gone)+len(v.fixed) == 0 {
		return nil
	}

	aside := filepath.Join(v.dir, AsideDir)
	if err := os.Mkdir(aside, 0o700); err != nil && !errors.Is(err, os.ErrExist) { // the disk may be unmounted
		return err
	}

	for path, data := range v.fixed {
		if err := atomicfile.LinkOrCopy(path, filepath.Join(aside, filepath.Base(path))); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := atomicfile.Write(path, data); err != nil {
			return err
		}
	}

	if len(v.gone) == 0 {
		return nil
	}
	if err := badgerfile.Unlist(v.dir, v.end, v.gone); err != nil {
		return err
	}

	for _, id := range v.gone {
		path := table.NewFilename(id, v.dir)
		if err := os.Rename(path, filepath.Join(aside, filepath.Base(path))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return atomicfile.Sync(v.dir)
}

// writeTablesList writes the tables of Badger's manifest to tablesFile. The key ranges come from
// the given table infos where possible, and otherwise from the table files. The given suspect
// tables are listed, but not marked as intact.
func writeTablesList(dir string, opt badger.Options, infos []badger.TableInfo, suspects map[uint64]bool, isOpen bool) error {
	v := salvage{dir: dir, opt: opt}
	if err := v.readManifest(); err != nil {
		return err
	}

	open := make(map[uint64]badger.TableInfo, len(infos))
	for _, t := range infos {
		open[t.ID] = t
	}

	list := tablesList{Format: 1, Open: isOpen}
	for id, m := range v.manifest.Tables {
		path := table.NewFilename(id, dir)
		k := tableRecord{ID: id, Level: m.Level, Compression: uint32(m.Compression)}
		var err error
		if t, ok := open[id]; ok {
			k.From, k.To = y.ParseKey(t.Left), y.ParseKey(t.Right)
		} else {
			k.From, k.To, err = badgerfile.Ends(path, m.Compression)
		}

		// An entry without a size and time makes the next Open verify the table in full.
		if info, missing := os.Stat(path); err == nil && missing == nil && !suspects[id] {
			k.Size = info.Size()
			k.Modified = info.ModTime()
		}
		list.Tables = append(list.Tables, k)
	}
	slices.SortFunc(list.Tables, func(a, b tableRecord) int { return cmp.Compare(a.ID, b.ID) })
	return writeJSON(filepath.Join(dir, tablesFile), list)
}
