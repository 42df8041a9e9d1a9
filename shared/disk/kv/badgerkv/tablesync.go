package badgerkv

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	_ "unsafe" // for go:linkname

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"

	"hangar.example/hangar.git/internal/osfile"
)

// Badger writes its logs and tables through memory mappings, and syncs them with msync. Only on
// Linux is msync as strong as fdatasync. On macOS msync leaves the data in the drive's cache, and
// on Windows Badger's msync does nothing. So outside Linux, this package syncs the logs itself
// after each commit.
const msyncIsDurable = runtime.GOOS == "linux"

// syncManifest is the function that Badger calls after recording new tables in its manifest, and
// before deleting the logs or tables that the new tables replace. Badger exports no such hook.
//
//go:linkname syncManifest github.com/dgraph-io/badger/v4.syncFunc
var syncManifest func(manifest *os.File) error

// hookTableSync installs a hook that, on Windows, syncs new table files before Badger's manifest is
// synced. On macOS and FreeBSD, msync has already written the tables to the drive, and the sync of
// the manifest flushes the drive's cache.
//
// A power loss between the write of the manifest and the end of the hook can leave a table that is
// listed but incomplete. The next Open reports such a table as damaged.
var hookTableSync = sync.OnceValue(func() error {
	if runtime.GOOS != "windows" {
		return nil
	}
	if syncManifest == nil {
		return errors.New("this version of Badger cannot sync its tables on Windows")
	}
	syncManifest = (&tableSyncer{sync: osfile.Sync}).syncManifest
	return nil
})

// tableSyncer syncs each table of a store once. Badger serializes the hook's calls for each store.
type tableSyncer struct {
	sync   func(path string) error
	synced sync.Map // directory → syncedTables
}

// syncedTables lists the tables that have been synced. The list is valid for only one open manifest
// file, because a store that is opened again may reuse table ids.
type syncedTables struct {
	manifest *os.File
	tables   map[uint64]badger.TableManifest
}

// syncManifest syncs the tables that are new in the manifest, then the manifest and its directory.
func (t *tableSyncer) syncManifest(manifest *os.File) error {
	dir := filepath.Dir(manifest.Name())
	listed := salvage{dir: dir}
	if err := listed.readManifest(); err != nil {
		return err
	}

	var before syncedTables
	if last, ok := t.synced.Load(dir); ok && last.(syncedTables).manifest == manifest {
		before = last.(syncedTables)
	}

	for id := range listed.manifest.Tables {
		if _, ok := before.tables[id]; ok {
			continue
		}
		if err := t.sync(table.NewFilename(id, dir)); err != nil {
			return err
		}
	}
	t.synced.Store(dir, syncedTables{manifest, listed.manifest.Tables})
	return errors.Join(manifest.Sync(), t.sync(dir))
}
