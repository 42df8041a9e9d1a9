// Package simdisk is a disk for testing/synctest bubbles that can fail, hang, fill up, rot and lose
// power. The files are in a real directory, and the disk records which writes are not yet synced.
//
// A power cut affects segment files and Badger's write-ahead logs. Badger's tables, and the small
// files that are replaced atomically, bypass the disk and count as durable once written.
package simdisk

import (
	"math/rand/v2"
	"sync"
	"time"
)

// TotalBytes is the size of every disk.
const TotalBytes = 100 << 30

// A sync takes between one and two times this long.
const syncLatency = time.Millisecond

// Disk holds one data directory. It is safe for concurrent use.
type Disk struct {
	dir string

	mu      sync.Mutex // guards the rest, and all mounts
	resumed *sync.Cond // a hang or a mount has ended
	random  *rand.Rand
	free    int64
	failing bool
	hung    bool
	// unsynced holds the changes of each file since its last sync, oldest first.
	unsynced map[string][]change
	changes  uint64 // the number of the latest change
	// syncedLogs holds the durable length of each memory-mapped log.
	syncedLogs []*syncedLog
}

// New returns an intact disk for the existing directory dir.
func New(dir string, seed uint64) *Disk {
	d := &Disk{
		dir: dir, random: rand.New(rand.NewPCG(seed, 0)), free: TotalBytes,
		unsynced: map[string][]change{},
	}
	d.resumed = sync.NewCond(&d.mu)
	return d
}

// Fail makes reads, writes and syncs return an I/O error.
func (d *Disk) Fail() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = true
}

// Hang makes reads, writes and syncs wait.
func (d *Disk) Hang() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hung = true
}

// Fill leaves no free space, so that no file can grow.
func (d *Disk) Fill() { d.SetFree(0) }

// SetFree sets the free space that the disk reports. Writes and deletions do not change it.
func (d *Disk) SetFree(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = bytes
}

// Heal undoes Fail, Hang, Fill and SetFree.
func (d *Disk) Heal() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = false
	d.hung = false
	d.free = TotalBytes
	d.resumed.Broadcast()
}
