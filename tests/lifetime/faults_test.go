package lifetime

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// fillDisks lets another program take space until uploads are refused, but not deletions.
func (w *world) fillDisks() {
	left := pick(w.rng, []int64{300 << 20, 700 << 20}) // within the reserve for metadata, or only that for blocks
	probe := name{plainBucket, "probe"}
	c := drawContent(w.rng, 50_000, 100_000)
	require.NoError(w.t, w.write(probe, c))

	w.duringOutage(func() {
		w.addFillers(w.disks, left)
		w.await("uploads are refused", func() error {
			c.Seed++
			err := w.write(probe, c)
			return require.That(err != nil && strings.Contains(err.Error(), "InsufficientStorage"), "got %v", err)
		})
		w.awaitReport("health says that only reads work", func(r report) bool { return r.has("read-only") && r.Readable })
		require.NoError(w.t, w.write(probe, deletion))
		w.checkDataOnFullDisks()
		w.removeFillers(w.disks)
	})
}

// rot corrupts one replica of an object that nobody reads, and leaves it to the monthly scrub.
func (w *world) rot() {
	c := drawContent(w.rng, 100_000, 2<<20)
	n := name{plainBucket, fmt.Sprint("cold/", c.Seed)}
	require.NoError(w.t, w.write(n, c))

	piece := c.Bytes()[1000:1064]
	var intact []string
	replicated := func() error {
		intact = w.withReference(n, w.replicas(piece))
		return require.That(int64(len(intact)) == w.topology.copies(), "intact replicas are in %q", intact)
	}
	w.await("all replicas are written", replicated)

	dir := pick(w.rng, intact)
	w.record("# overwrite 64 bytes of %s/%s in %s", n.bucket, n.key, dir)
	drills.CorruptContent(w.t, dir, string(piece))
	w.damagedDisk = true
	w.passDays(monthDays)
	if w.topology != singleServer {
		w.await("the scrub repairs the replica", replicated)
		return
	}

	w.awaitReport("health reports the loss", func(r report) bool { return r.has("lost-data") })
	lost := w.hangar("object", "lost")
	if _, err := w.read(w.s3, n, nil, c); err == nil || errors.Is(err, bucketmodel.ErrWrong) || !strings.Contains(lost, n.key) {
		w.t.Fatalf("expected %v to be unreadable and listed as lost, got: %v\n%s", n, err, lost)
	}

	if w.rng.IntN(2) == 0 {
		w.record("# upload it again")
		require.NoError(w.t, w.write(n, c))
	} else {
		w.runAdvice(lost, "--yes")
		w.buckets[n.bucket].Record(bucketmodel.Version{Key: n.key, Content: deletion})
	}
}

// rotDatabases corrupts the block index of one disk, and its metadata unless that has no replica. The
// start or the monthly checks must find and repair both.
func (w *world) rotDatabases() {
	w.duringOutage(func() {
		folders := []string{"blocks/index"}
		if w.topology != singleServer {
			folders = append(folders, "meta/rows")
		}
		w.corruptTables(w.rng.IntN(len(w.disks)), folders...)
		w.passDays(monthDays)
	})
	w.checkData(everything)
}

// corruptTables corrupts a table file in each folder of a disk. It restarts the server, because the
// databases write their tables at the latest when they close.
func (w *world) corruptTables(disk int, folders ...string) {
	s := w.servers[min(disk, len(w.servers)-1)]
	w.stop(s)
	for _, folder := range folders {
		dir := filepath.Join(w.dataDir(w.disks[disk]), folder)
		w.record("# overwrite 64 bytes of the largest table in %s", dir)
		drills.CorruptTable(w.t, dir)
	}

	w.damagedDisk = true
	w.missedDeletions = true
	w.start(s)
	w.awaitReport("the store serves", func(r report) bool { return r.Readable })
}

// dataDir returns the directory of the storage nodes on a disk.
func (w *world) dataDir(d *drills.Disk) string {
	if w.topology == threeDisks {
		return d.Path
	}
	return filepath.Join(d.Path, "data")
}

func (w *world) segments(d *drills.Disk) []string {
	return require.Value(glob.In(w.dataDir(d), "blocks/*/*.seg"))(w.t)
}

// replicas returns the directories of the block nodes that store a piece of content.
func (w *world) replicas(piece []byte) (dirs []string) {
	for _, d := range w.disks {
		for _, path := range w.segments(d) {
			data, err := os.ReadFile(path)
			if !errors.Is(err, fs.ErrNotExist) { // compacted meanwhile
				require.NoError(w.t, err)
			}
			if bytes.Contains(data, piece) {
				dirs = append(dirs, filepath.Dir(path))
				break
			}
		}
	}
	return dirs
}

// withReference returns the directories of the nodes that reference an object's first block. A witness
// that has handed the block over keeps an unreferenced copy until its next compaction.
func (w *world) withReference(n name, dirs []string) []string {
	var bucket adminv2.BucketInfo
	w.callAdmin("GetBucketInfo", map[string]any{"globalAlias": n.bucket}, &bucket)
	var inspected adminv2.InspectedObject
	w.callAdmin("InspectObject", map[string]any{"bucketId": bucket.ID, "key": n.key}, &inspected)
	var nodes struct{ Success map[string]adminv2.BlockInfo }
	w.callAdmin("GetBlockInfo", map[string]any{"node": "*", "body": map[string]any{"blockHash": inspected.Versions[0].Blocks[0].Hash}}, &nodes)

	return slices.DeleteFunc(dirs, func(dir string) bool {
		idFile := strings.Fields(string(require.Value(os.ReadFile(filepath.Join(dir, "..", "node-id")))(w.t)))
		return nodes.Success[require.Value(object.ParseNodeID(idFile[len(idFile)-1]))(w.t).Long()].RefCount == 0
	})
}

func (w *world) unmount(d *drills.Disk) {
	w.record("umount --lazy %s", d.Path)
	d.Unmount()
	w.damagedDisk = true
	w.missedDeletions = true
}

func (w *world) mount(d *drills.Disk) {
	w.record("mount %s", d.Path)
	d.Mount()
}

func (w *world) mountNew(d *drills.Disk) {
	w.record("mount NEW-DISK %s", d.Path)
	d.MountNew()
}
