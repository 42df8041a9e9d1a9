package disks

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/catalog"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/domain/object"
)

// The server leaves the I/O on a disk to that disk's process. One thread that is stuck in the kernel
// would keep the server's ports and locks even after SIGKILL, and so prevent a restart.
const (
	attachDrive   subprocess.Method[driveRequest, subprocess.None] = "attach"
	updateDrive   subprocess.Method[driveRequest, subprocess.None] = "update"
	probeDrive    subprocess.Method[driveRequest, subprocess.None] = "probe"
	checkDrive    subprocess.Method[driveRequest, int64]           = "check"
	measureDrive  subprocess.Method[driveRequest, int64]           = "measure"
	identifyDrive subprocess.Method[driveRequest, object.NodeID]   = "identify"
	clearDrive    subprocess.Method[driveRequest, subprocess.None] = "set aside"
)

// predecessorWait is how long a new process waits for the disk's previous process to exit.
const predecessorWait = 5 * time.Second

var errPredecessor = errors.New("the disk's previous process is still waiting for it")

// driveRequest is the argument of all methods of a drive.
type driveRequest struct {
	Path, DataDir string
	Marker        marker
	Generation    uint64 // of the manifest in DataDir
	Origin        bool
	Exclusive     bool   // whether to lock out other processes
	Service       string // for the methods that concern one node
}

// drive is a disk as its own process sees it.
type drive struct {
	started time.Time
	failing func() bool

	mu         sync.Mutex       // serializes the methods
	marker     fs.FileInfo      // of the disk that this process has opened
	claim      *os.File         // the locked directory
	generation uint64           // of the disk's manifest; 0 if unknown
	copied     map[string]stamp // the versions of the server's files on the disk
	probed     time.Time
}

// Serve handles the calls of a Set in a disk's process. failing reports whether a node cannot write.
func Serve(c *subprocess.Child, failing func() bool) {
	d := &drive{started: time.Now(), failing: failing}
	inspectPath.Handle(c, readDirectory)
	watchPath.Handle(c, func(path string) (*manifest, error) { return readManifest(path), nil })
	handle(c, d, attachDrive, noResult(attach))
	handle(c, d, updateDrive, noResult(d.update))
	handle(c, d, probeDrive, noResult(probe))
	handle(c, d, checkDrive, d.check)
	handle(c, d, measureDrive, d.measure)
	handle(c, d, identifyDrive, identify)
	handle(c, d, clearDrive, noResult(func(r driveRequest) error { return setAsideOutdated(r.Path, r.Service) }))
}

// handle runs a method only while the disk is at its path. Nothing is written there otherwise.
func handle[Out any](c *subprocess.Child, d *drive, m subprocess.Method[driveRequest, Out], do func(driveRequest) (Out, error)) {
	m.Handle(c, func(r driveRequest) (out Out, err error) {
		d.mu.Lock()
		defer d.mu.Unlock()

		if err := d.checkMarker(r); err != nil {
			return out, err
		}
		if err := d.lock(r); err != nil {
			return out, err
		}
		return do(r)
	})
}

func noResult(do func(driveRequest) error) func(driveRequest) (subprocess.None, error) {
	return func(r driveRequest) (subprocess.None, error) { return subprocess.None{}, do(r) }
}

// checkMarker verifies that the disk is at its path. A disk that has been away may have other
// content, and needs a new process.
func (d *drive) checkMarker(r driveRequest) error {
	var found marker
	info, err := os.Stat(filepath.Join(r.Path, markerFile))
	if err == nil && d.marker == nil {
		err = readJSON(r.Path, markerFile, &found)
		if found == r.Marker {
			if own := readManifest(r.Path); own != nil && own.gaveUp(readManifest(r.DataDir)) {
				return errRanElsewhere
			}
			d.marker = info
		}
	}

	switch absent := errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, d.marker); {
	case absent && d.marker != nil:
		return errGone
	case absent:
		return errAbsent
	}
	return err
}

// lock locks the disk's directory until this process exits. A killed process may still complete a
// write when its disk recovers. Windows cannot lock a directory, and has only the locks of the nodes.
func (d *drive) lock(r driveRequest) error {
	if d.claim != nil || !r.Exclusive || runtime.GOOS == "windows" {
		return nil
	}
	dir, err := osfile.OpenDirLock(r.Path)
	if err != nil {
		return err
	}

	retry := patience.Retry{Delay: 20 * time.Millisecond, If: func(err error) bool {
		return errors.Is(err, osfile.ErrLocked) && time.Since(d.started) < predecessorWait
	}}
	err = retry.Do(context.Background(), func() error { return osfile.TryLock(dir) })
	if errors.Is(err, osfile.ErrLocked) {
		return errors.Join(errPredecessor, dir.Close())
	}

	d.claim = dir // attach explains a file system without locks
	return nil
}

// attach prepares the disk for its nodes, and creates the file for lockDisk.
func attach(r driveRequest) error {
	if r.Path == r.DataDir {
		return nil
	}
	if err := privatedir.Restrict(r.Path); err != nil {
		return err
	}
	lock, err := datadir.Lock(r.Path, datadir.Server)
	if err != nil {
		return err
	}
	defer lock.Close()

	if r.Origin {
		return removeMovedFiles(r.Path)
	}
	return nil
}

// update brings the disk's copy of the server's files up to date. The manifest is read first and
// written last, so the files are never older than its generation.
func (d *drive) update(r driveRequest) error {
	if r.Path == r.DataDir || r.Generation <= d.generation {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(r.DataDir, manifestFile))
	if err != nil {
		return err
	}

	if d.generation == 0 {
		d.copied = map[string]stamp{}
	}
	d.generation = 0
	if err := copyFiles(r.DataDir, r.Path, d.copied); err != nil {
		return err
	}
	if err := atomicfile.Write(filepath.Join(r.Path, manifestFile), text); err != nil {
		return err
	}
	d.generation = r.Generation
	return nil
}

// check returns the size of a disk, or an error if it fails. A full disk stays online. Nodes report
// both alike, so a write decides.
func (d *drive) check(r driveRequest) (size int64, err error) {
	err = d.update(r)
	if err == nil && d.failing() && time.Since(d.probed) > diskprobe.Every {
		d.probed = time.Now()
		err = probe(r)
	}

	if failed(err) {
		return 0, err
	}
	return d.measure(r)
}

// probe writes and syncs a file, which the page cache cannot do in place of the device.
func probe(r driveRequest) error {
	return atomicfile.Write(filepath.Join(r.Path, catalog.ServiceBlocks, ".check"), []byte{0})
}

func (d *drive) measure(r driveRequest) (int64, error) {
	size, err := freespace.Size(r.Path)
	return size, cmp.Or(d.checkMarker(r), err) // a bare mount point has the size of another file system
}

// identify returns the id of a node, which it creates if necessary.
func identify(r driveRequest) (object.NodeID, error) {
	dir := filepath.Join(r.Path, r.Service)
	if err := shared.ForgetMount(dir); err != nil { // the marker has identified the disk
		return object.NodeID{}, err
	}

	if r.Service == catalog.ServiceMeta {
		return meta.Identify(dir)
	}
	return blocks.Identify(dir)
}
