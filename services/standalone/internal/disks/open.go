package disks

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/object"
)

// Options describe the disks of a server.
type Options struct {
	// Paths are the disks. Without any, the manifest in Dir names them.
	Paths []string
	// Dir is the data directory. If it is empty or on one of the disks, Open chooses another.
	Dir string
	// Origin may hold a single server's store, which then moves to the disks. It defaults to Dir.
	Origin string
	// Spread is set if that store has blocks in further directories.
	Spread bool
	// Copies is the number of disks that hold each object; 0 keeps it, and means 2 for a new store.
	Copies int
	// Folder, unless empty, is the subdirectory that is meant when a command names a whole drive.
	Folder string
	// MustExist refuses to create a store.
	MustExist bool
	// Check refuses a directory that must not become a disk.
	Check func(dir string) error
	// Isolated gives each disk a child process, which must call Serve. Start needs it.
	Isolated bool
}

// Set is the disks of one server. It is safe for concurrent use.
type Set struct {
	o Options
	// Dir is the data directory. Open rebuilds it from the disks if it is lost or outdated.
	Dir string
	// Notices are for the operator, at startup.
	Notices []string

	changing  sync.Mutex                      // serializes changes of the layout and of the list of disks
	published atomic.Pointer[[]object.NodeID] // the nodes of all disks
	occupied  sync.Map                        // a mutex for each path: see occupy
	running   sync.WaitGroup                  // the supervisors of the disks

	mu      sync.Mutex // never held during I/O on one of the disks
	m       manifest
	saved   []byte           // the manifest as last written to Dir
	stamps  map[string]stamp // the server's files at that time
	runtime Runtime
	pending error // why the layout does not match the manifest
	inPlace bool  // whether it matched at the last check

	discards map[string]time.Time    // by the id of the disk: see makingRoom
	watched  map[string]*watchedPath // see watchUnusedPaths
	watcher  *subprocess.Process     // reads those paths; may be nil

	savedGeneration uint64 // of saved; guarded by mu
}

// Open finds the disks of a store in any order, or creates a store on them. Close must follow.
func Open(o Options) (_ *Set, err error) {
	if err := o.resolve(); err != nil {
		return nil, err
	}

	s := &Set{o: o, discards: map[string]time.Time{}, watched: map[string]*watchedPath{}}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()

	s.published.Store(new([]object.NodeID))
	listed := o.inspect(o.Paths...)
	all := slices.Clone(listed)
	if o.Origin != "" && !slices.Contains(o.Paths, o.Origin) {
		all = append(all, inspect(o.Origin)...)
	}

	store, err := storeOf(all)
	if err != nil {
		return nil, err
	}
	if store == "" && !o.namesDir() {
		store = o.rememberedStore()
	}
	if store == "" {
		err = s.create(all)
	} else if err = s.load(store, all); err == nil {
		s.addListed(listed)
	}
	if err != nil {
		return nil, err
	}

	if o.Copies > len(s.m.Disks) {
		s.Notices = append(s.Notices, fmt.Sprintf("%d copies need as many disks, and there are %d: see hangar disk add.", o.Copies, len(s.m.Disks)))
	}
	s.chooseCopies()
	s.m.assignMeta()
	if err := s.Sync(); err != nil {
		return nil, err
	}

	first := !s.m.HasControl || store == ""
	for _, d := range s.m.Disks {
		// The first layout needs the node ids. A later disk gets them from its supervisor, and fails alone.
		if d.online() && len(d.nodes()) == 0 && first {
			err = errors.Join(err, s.identify(context.Background(), d))
		}
	}
	return s, cmp.Or(err, s.Sync())
}

// chooseCopies applies Options.Copies. Only a setting that has changed since the last start lowers
// the number of copies: an old one must not undo hangar disk copies.
func (s *Set) chooseCopies() {
	setting := s.o.Copies
	changed := s.m.CopiesSetting != nil && *s.m.CopiesSetting != setting
	s.m.CopiesSetting = &setting

	switch {
	case setting == 0 || setting >= s.m.Copies:
	case changed:
		s.Notices = append(s.Notices, fmt.Sprintf("--copies or HANGAR_DISK_COPIES lowers the number of copies from %d to %d.", s.m.Copies, setting))
	default:
		s.Notices = append(s.Notices, fmt.Sprintf("The store keeps its %d copies, although --copies or HANGAR_DISK_COPIES is %d. Correct the setting, or run: hangar disk copies %[2]d", s.m.Copies, setting))
		s.o.Copies = s.m.Copies
	}
	s.m.Copies = cmp.Or(s.o.Copies, s.m.Copies, 2)
}

// resolve makes the paths absolute, and validates the options.
func (o *Options) resolve() (err error) {
	if o.Copies < 0 || o.Copies > 3 {
		return fmt.Errorf("HANGAR_DISK_COPIES: %d is not 1, 2 or 3", o.Copies)
	}

	absolute := func(path string) string {
		if path != "" && err == nil {
			path, err = filepath.Abs(path)
		}
		return path
	}

	given := o.Paths
	o.Paths, o.Dir, o.Origin = nil, absolute(o.Dir), absolute(cmp.Or(o.Origin, o.Dir))
	if len(given) == 0 {
		given = Listed(o.Dir)
	}

	for _, path := range given {
		if path = absolute(strings.TrimSpace(path)); slices.Contains(o.Paths, path) {
			return fmt.Errorf("%s is listed twice", path)
		} else if path != "" {
			o.Paths = append(o.Paths, path)
		}
	}
	return err
}

// storeOf returns the id of the store that the directories belong to, or "" if there is none yet.
func storeOf(all []directory) (store string, err error) {
	first := ""
	for _, d := range all {
		switch {
		case d.locked:
			return "", fmt.Errorf("%s is in use by another hangar server: stop that first", d.path)
		case d.manifest == nil:
		case d.manifest.Format != format:
			return "", fmt.Errorf("%s was written by a newer release of Hangar", filepath.Join(d.path, manifestFile))
		case store != "" && store != d.manifest.Store:
			return "", fmt.Errorf("%s and %s belong to different stores: name only the directories of one", first, d.path)
		default:
			store, first = d.manifest.Store, d.path
		}
	}
	return store, nil
}

// create makes a new set of disks, which takes in a single server's store if there is one.
func (s *Set) create(all []directory) error {
	origin, err := s.findOrigin(all)
	if err != nil {
		return err
	}

	s.m = manifest{Format: format, Store: rand.Text()}
	if err := s.chooseDir(); err != nil {
		return err
	}
	if origin != "" {
		if err := s.adoptFiles(origin); err != nil {
			return err
		}
		s.Notices = append(s.Notices, "The store in "+origin+" is being copied to the disks. For the progress, run: hangar layout watch")
	}

	for _, dir := range all {
		listed := slices.Contains(s.o.Paths, dir.path)
		if !listed && dir.path != origin {
			continue
		}

		d, err := s.mark(dir.path)
		if err != nil {
			return err
		}

		d.Origin = dir.path == origin
		d.HasMeta = dir.path == origin
		d.Unlisted = !listed
		d.Leaving = !listed
		s.m.Disks = append(s.m.Disks, d)
	}
	return nil
}

// findOrigin checks the directories of a new set, and returns the one that holds a store, if any.
func (s *Set) findOrigin(all []directory) (origin string, err error) {
	if n, least := len(s.o.Paths), max(2, s.o.Copies); n < least || n > maxDisks {
		return "", fmt.Errorf("HANGAR_DISKS: name %d to %d disks, not %d", least, maxDisks, n)
	}

	for _, d := range all {
		rows := filepath.Join(d.path, "meta")
		switch {
		case d.err != nil:
			return "", fmt.Errorf("%s: %w", d.path, d.err)
		case d.used && (origin != "" || !osfile.MayExist(rows, "rows") || !osfile.MayExist(d.path, "blocks", "index")):
			return "", fmt.Errorf("%s has files of a second store, or of a machine that does not store both metadata and blocks: name an empty directory", d.path)
		case d.used:
			origin = d.path
		case slices.Contains(s.o.Paths, d.path):
			err = checkMounted(d.path, s.o.Paths)
		}

		if err := cmp.Or(err, s.o.Check(d.path), shared.Emptied(d.path, rows), shared.Mounted(rows, "node-id")); err != nil {
			return "", err
		}
	}

	switch {
	case origin == "" && s.o.MustExist:
		return "", errors.New("the disks hold no store, and HANGAR_NEW_STORE=false forbids creating one: are they mounted?")
	case s.o.Spread && (origin == "" || slices.Contains(s.o.Paths, origin)):
		return "", errors.New("HANGAR_BLOCKS_DATA_DIRS goes with HANGAR_DISKS only while a store moves to the disks: name that store with --data, and new directories as the disks")
	}
	return origin, nil
}

// load takes the newest intact manifest, locates its disks, and brings the data directory up to date.
func (s *Set) load(store string, all []directory) error {
	s.m.Store = store
	if err := s.chooseDir(); err != nil {
		return err
	}

	home := inspect(s.Dir)[0]
	if home.used && home.manifest == nil && !IsMember(s.Dir) {
		return fmt.Errorf("%s holds another store than the disks: name another directory with --data", s.Dir)
	}

	all = append([]directory{home}, all...)
	if len(byAge(all, store)) == 0 {
		return fmt.Errorf("neither %s nor a listed disk has the store's manifest: list the disks that were added later", s.Dir)
	}
	for _, d := range byAge(all, store)[0].manifest.Disks {
		if d.Unlisted && !slices.ContainsFunc(all, func(dir directory) bool { return dir.path == d.Path }) {
			all = append(all, s.o.inspect(d.Path)...)
		}
	}

	if err := s.checkNotSplit(all); err != nil {
		return err
	}

	source, corrupt := newestIntact(all, store)
	if source == nil {
		return fmt.Errorf("no disk has an intact copy of the control state: %w", corrupt)
	}

	s.m = *source.manifest
	s.locate(all)
	// A minority of the disks may have missed changes of keys and buckets.
	if found := s.m.count((*disk).online); found == 0 || 2*found < len(s.m.Disks) && source.path != s.Dir {
		if found == 0 {
			return errors.Join(fmt.Errorf("only 0 of the store's %d disks are there: mount them", len(s.m.Disks)), readErrors(all))
		}
		tooFew := fmt.Errorf("only %d of the store's %d disks are there: mount the others. If they are lost, run: hangar --data %s recover %s", found, len(s.m.Disks), shell.Path(s.Dir), strings.Join(quoteEach(s.m.pathsIn(all, new(manifest))), " "))
		return errors.Join(tooFew, readErrors(all))
	}
	if corrupt != nil {
		s.Notices = append(s.Notices, fmt.Sprintf("The server's files were restored from %s, because another copy is corrupt: %v", source.path, corrupt))
	}
	if 2*s.m.count((*disk).online) == len(s.m.Disks) && source.path != s.Dir {
		s.Notices = append(s.Notices, "Buckets and keys were restored from half of the disks, and lack any change that only the others have.")
	}
	return s.restoreFiles(source.path)
}

// locate gives each disk its current path. A missing disk is expected at its former path or, if the
// disks have moved, at a listed path that is left over.
func (s *Set) locate(all []directory) {
	all = slices.Concat(byAge(all, s.m.Store), all) // of a disk and its old clone, the newer one counts
	for _, d := range s.m.Disks {
		d.failure = errAbsent
		if i := slices.IndexFunc(all, func(dir directory) bool { return dir.marker == marker{s.m.Store, d.ID} }); i >= 0 {
			d.Path, d.Unlisted, d.failure = all[i].path, !slices.Contains(s.o.Paths, all[i].path), nil
		}
	}

	for _, d := range s.m.Disks {
		taken := s.m.count(func(other *disk) bool { return other.Path == d.Path }) > 1
		if d.online() || !taken && (d.Unlisted || slices.Contains(s.o.Paths, d.Path)) {
			continue
		}
		if i := slices.IndexFunc(s.o.Paths, func(path string) bool { return s.m.at(path) == nil }); i >= 0 {
			d.Path = s.o.Paths[i]
		} else if taken {
			d.Path += ".missing"
		}
	}
}

// addListed adds the listed directories that are new. While a disk is missing, any of them could be
// its mount point.
func (s *Set) addListed(listed []directory) {
	for _, dir := range listed {
		if s.m.at(dir.path) != nil {
			continue
		}
		if s.m.gaveUp(dir.manifest) && s.wantsBack(dir) {
			s.Notices = append(s.Notices, dir.path+" has returned, and may have the only copy of objects. To get them back, run: hangar recover")
		} else if dir.used || slices.Contains(s.m.Removed, dir.path) || s.m.count((*disk).online) < len(s.m.Disks) {
			s.Notices = append(s.Notices, fmt.Sprintf("%s is listed, but not in use. To use it, run: hangar disk add %s", dir.path, shell.Path(dir.path)))
		} else if d, err := s.prepare(dir.path, nil, false); err != nil {
			s.Notices = append(s.Notices, fmt.Sprintf("Disk %s was not added: %v", dir.path, err))
		} else {
			s.m.Disks = append(s.m.Disks, d)
		}
	}
}
