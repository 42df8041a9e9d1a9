package drills

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// Disk is an ext4 file system on a loop device.
type Disk struct {
	Path string
	t    testing.TB
	size string
}

// NewDisks mounts n empty disks until the test ends, and returns them with their paths.
func NewDisks(t testing.TB, n int) (disks []*Disk, paths []string) {
	t.Helper()
	return NewDisksOfSize(t, n, "2G")
}

// NewDisksOfSize is NewDisks with a size in the notation of truncate(1).
func NewDisksOfSize(t testing.TB, n int, size string) (disks []*Disk, paths []string) {
	t.Helper()
	if _, err := os.Stat("/dev/loop-control"); err != nil || os.Getuid() != 0 {
		t.Skip("needs root and loop devices")
	}

	harness.Program(t, "xfs_io")
	for range n {
		d := &Disk{Path: filepath.Join(t.TempDir(), "disk"), t: t, size: size}
		t.Cleanup(func() { d.run("! mountpoint -q disk || umount --lazy disk") })
		d.run("mkdir disk")
		d.MountNew()
		disks = append(disks, d)
		paths = append(paths, d.Path)
	}
	return disks, paths
}

func (d *Disk) run(script string) {
	d.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = filepath.Dir(d.Path)
	if out, err := cmd.CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// MountNew mounts an empty file system in place of an unmounted one.
func (d *Disk) MountNew() {
	d.run("rm -f image; truncate -s " + d.size + " image; mkfs.ext4 -q -m 0 -J size=8 -N 4096 image; mount -o loop image disk")
}

// Unmount detaches the file system, even while files are open.
func (d *Disk) Unmount() { d.run("umount --lazy disk") }

// Mount undoes Unmount.
func (d *Disk) Mount() { d.run("mount -o loop image disk") }

// LeaveFree fills the disk with a foreign file, up to the given space.
func (d *Disk) LeaveFree(mib int) {
	d.run(fmt.Sprintf("rm -f disk/filler; sync -f disk; fallocate -l $(($(df -m --output=avail disk | tail -1) - %d))M disk/filler", mib))
}

// Grow doubles the size of an unmounted file system.
func (d *Disk) Grow() { d.run("truncate -s 4G image; resize2fs -f image") }

// Wipe deletes all files.
func (d *Disk) Wipe() { d.run("until find disk -mindepth 1 -delete; do :; done") }

// Fail makes all I/O return EIO, and discards the writes that were not synced.
func (d *Disk) Fail() { d.run("xfs_io -x -c shutdown disk") }

// PowerCycle discards the writes that were not synced, and mounts the disk again once killed processes
// have closed their files. It mounts a copy of the image: the mount namespace of another test may
// still hold the failed file system, which a new mount of the same image would share.
func (d *Disk) PowerCycle() {
	d.Fail()
	require.Eventually(d.t, "the disk can be unmounted", func() error { return exec.Command("umount", d.Path).Run() })
	d.run("cp --sparse=always image copy; mv copy image")
	d.Mount()
}

// Hang blocks all writes while the callback runs.
func (d *Disk) Hang(during func()) {
	d.run("fsfreeze --freeze disk")
	defer d.run("fsfreeze --unfreeze disk")
	during()
}

// Snapshot copies a disk that hangs or has failed.
func (d *Disk) Snapshot() { d.run("cp --sparse=always image snapshot") }

// MountSnapshot mounts that copy in place of the unmounted file system.
func (d *Disk) MountSnapshot() { d.run("mv snapshot image; mount -o loop image disk") }
