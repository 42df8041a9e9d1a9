package process

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/blockdev"
	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Disk measures the file system that holds dir.
func Disk(dir string) (d nodeapi.Disk, err error) {
	if d.FreeBytes, err = freespace.Ask(dir); err != nil {
		return d, err
	}
	if d.TotalBytes, err = freespace.Size(dir); err != nil {
		return d, err
	}
	info, err := osfile.Stat(dir)
	if err != nil {
		return d, err
	}
	machine := bootID()
	if machine == "" {
		return d, nil
	}

	backing := backingOf(dir, info.Device)
	d.FileSystem = fmt.Sprintf("%s-%x", machine, info.Device)
	if backing.Pool != "" {
		d.FileSystem = machine + "-" + backing.Pool
	}
	for _, device := range backing.Devices {
		d.Devices = strings.TrimSpace(d.Devices + " " + machine + "/" + device)
	}
	return d, nil
}

// DiskCheck names the health check that fails if the disk of a process is dead, but not if it is full.
// The Compose cluster restarts the containers that fail it, so that they mount the disk's replacement.
const DiskCheck = "disk"

func (id Identity) checkDisk(context.Context) error {
	if err := datadir.Present(id.DataDir); err != nil {
		return err
	}
	if err := id.Failing(); !fault.Is(err, fault.StorageFull) {
		return err
	}
	return nil
}

// measureDisk measures the disk that holds the data directory.
func (id Identity) measureDisk() (nodeapi.Disk, error) {
	if id.disk == nil {
		return Disk(id.DataDir)
	}
	free, total := id.disk.Space()
	return nodeapi.Disk{FreeBytes: free, TotalBytes: total, FileSystem: id.Node.Hostname}, nil
}

// backings caches blockdev.Resolve by directory, because each status request measures every disk.
var backings sync.Map

type cachedBacking struct {
	blockdev.Backing
	device uint64
	at     time.Time
}

// backingOf notices a new mount at once, and a changed pool or volume group within a minute.
func backingOf(dir string, device uint64) blockdev.Backing {
	entry, _ := backings.Load(dir)
	cached, ok := entry.(cachedBacking)
	if !ok || cached.device != device || time.Since(cached.at) > time.Minute {
		cached = cachedBacking{blockdev.Resolve(dir), device, time.Now()}
		backings.Store(dir, cached)
	}
	return cached.Backing
}

// bootID returns the kernel's boot id, which all containers on a machine share and which changes at
// each boot. The result is empty on systems without a boot id.
var bootID = sync.OnceValue(func() string {
	if runtime.GOOS != "linux" {
		return ""
	}
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return string(bytes.TrimSpace(b))
})
