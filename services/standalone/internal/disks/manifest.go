// Package disks runs a server on several disks, any one of which may fail. It finds the disks,
// copies the server's own files to each, supervises the child process of each disk, and
// tells the admin service which nodes belong in the layout. See docs/adr/0064.
package disks

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	manifestFile = "disks.json"
	markerFile   = "disk-id.json"
	format       = 1
	// metaDisks is the number of disks with a metadata node: three replicas and a spare.
	metaDisks = 4
	maxDisks  = 128
)

// Disk is an entry of the manifest: see docs/format/disks.md.
type Disk struct {
	ID   string `json:"id"`
	Path string `json:"path"`
	// Unlisted is set if the server's settings do not name the path.
	Unlisted bool `json:"unlisted,omitempty"`
	// Origin marks the data directory of the single server that was converted.
	Origin  bool          `json:"origin,omitempty"`
	Leaving bool          `json:"leaving,omitempty"`
	HasMeta bool          `json:"hasMeta,omitempty"`
	Meta    object.NodeID `json:"meta,omitzero"`
	Blocks  object.NodeID `json:"blocks,omitzero"`
	Size    int64         `json:"size,omitempty"`
	// Outgrown lists the earlier values of Size.
	Outgrown []int64 `json:"outgrown,omitempty"`
}

// manifest lists the disks of a store.
type manifest struct {
	Format int    `json:"format"`
	Store  string `json:"store"`
	// Generation grows with each change of the manifest or of the server's files.
	Generation uint64 `json:"generation"`
	// HasControl is set once the server's files include the control state.
	HasControl bool    `json:"hasControl,omitempty"`
	Copies     int     `json:"copies"`
	Disks      []*disk `json:"disks"`
	// CopiesSetting is Options.Copies of the last start; nil if it is unknown.
	CopiesSetting *int `json:"copiesSetting,omitempty"`
	// Retired nodes never serve again, and Removed paths are not added automatically.
	Retired []object.NodeID `json:"retired,omitempty"`
	Removed []string        `json:"removed,omitempty"`
	// GivenUp are the retired nodes that may have had the only copy of some data.
	GivenUp []object.NodeID `json:"givenUp,omitempty"`
}

// marker identifies a disk, wherever it is mounted.
type marker struct {
	Store string `json:"store"`
	Disk  string `json:"disk"`
}

// IsMember reports whether a directory is a disk or the data directory of a server with several disks.
// It returns false for a failed disk, so that callers do not write to that disk.
func IsMember(dir string) bool {
	_, noMarker := os.Lstat(filepath.Join(dir, markerFile))
	_, noManifest := os.Lstat(filepath.Join(dir, manifestFile))
	return noMarker == nil || noManifest == nil
}

// CheckDataDir refuses a disk, whose copy of the control state the server would overwrite.
func CheckDataDir(dir string) error {
	if dir != "" && osfile.MayExist(dir, markerFile) && !osfile.MayExist(dir, "nats") {
		return fmt.Errorf("%s is one of several disks: name the data directory that the server prints at startup", dir)
	}
	return nil
}

// Listed returns the disks that were named at the last start of a directory's server.
func Listed(dir string) (paths []string) {
	var m manifest
	if readJSON(dir, manifestFile, &m) != nil {
		return nil
	}
	for _, d := range m.Disks {
		if !d.Unlisted {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

func readJSON(dir, name string, into any) error {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err == nil && json.Unmarshal(text, into) != nil {
		return fmt.Errorf("%s is corrupt", filepath.Join(dir, name))
	}
	return err
}

// find returns the first disk that matches, or nil.
func (m *manifest) find(match func(*disk) bool) *disk {
	if i := slices.IndexFunc(m.Disks, match); i >= 0 {
		return m.Disks[i]
	}
	return nil
}

func (m *manifest) at(path string) *disk { return m.find(func(d *disk) bool { return d.Path == path }) }

func (m *manifest) count(match func(*disk) bool) (n int) {
	for _, d := range m.Disks {
		if match(d) {
			n++
		}
	}
	return n
}

// assignMeta gives further disks a metadata node, until there are metaDisks.
func (m *manifest) assignMeta() {
	for _, d := range m.Disks {
		if d.online() && !d.Leaving && m.count(func(d *disk) bool { return d.HasMeta && !d.Leaving }) < metaDisks {
			d.HasMeta = true
		}
	}
}

// hungAfter leaves a sleeping disk time to spin up.
const hungAfter = 2 * diskprobe.Stall

var errHung = errors.New("the disk does not respond")

// bounded runs disk I/O, and abandons it if the disk hangs.
func bounded(io func() error) error {
	done := make(chan error, 1)
	go func() { done <- io() }()
	select {
	case err := <-done:
		return err
	case <-time.After(hungAfter):
		return errHung
	}
}
