package garage

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

const (
	// blocksFolder holds Hangar's blocks within each data_dir.
	blocksFolder = ".hangar-blocks"
	// nodeIDFile in metadata_dir has the 32 bytes of the node id, as in Garage.
	nodeIDFile = "node_key.pub"
)

// The names that only Garage creates in metadata_dir and in data_dir.
var (
	garageMetadata = regexp.MustCompile(`^(db|db\.(sqlite|lmdb|fjall)|cluster_layout)$`)
	garageData     = regexp.MustCompile(`^(garage-marker|[0-9a-f]{2})$`)
)

// readFolders places the blocks in data_dir, and refuses to hide the data of Garage or of an earlier
// store behind an empty one.
func (s *Start) readFolders() error {
	if err := s.refuseGarageData(s.file.MetadataDir, garageMetadata); err != nil {
		return err
	}
	store, err := names(s.Dir)
	if err != nil {
		return err
	}

	var entries []string
	for _, d := range s.file.DataDirs {
		if err := s.refuseGarageData(d.path, garageData); err != nil {
			return err
		}
		folder, err := filepath.Abs(filepath.Join(d.path, blocksFolder))
		if err != nil {
			return err
		}
		if strings.ContainsAny(folder, ",=") {
			return fmt.Errorf("data_dir: %s has a comma or an equals sign, which Hangar does not support: choose another path", filepath.Dir(folder))
		}

		blocks, err := names(folder)
		if err != nil {
			return err
		}
		if len(blocks) > 0 && len(store) == 0 {
			return fmt.Errorf("%s holds the blocks of a store, but metadata_dir has no %s: is the volume of %s mounted? For a new store, use an empty data_dir",
				folder, datadir.InVolume, s.file.MetadataDir)
		}
		if d.readOnly {
			folder += "=ro"
		}
		entries = append(entries, folder)
	}
	s.set("HANGAR_BLOCKS_DATA_DIRS", "data_dir", strings.Join(entries, ","))
	return nil
}

func (s *Start) refuseGarageData(dir string, marker *regexp.Regexp) error {
	found, err := names(dir)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(found, marker.MatchString)
	if i < 0 {
		return nil
	}
	return fmt.Errorf("%s holds Garage's data (%s), which Hangar cannot read from disk; nothing was changed. "+
		"Start Garage on it again, start Hangar with empty directories, and copy the data with: "+
		"hangar import http://GARAGE:%s --garage-admin http://GARAGE:%s (see docs/guide/garage.md)",
		dir, found[i], port(s.file.S3.Addr), port(cmp.Or(s.file.Admin.Addr, ":3903")))
}

// CheckDataDir is for a new store of `hangar server`. It refuses a directory that holds the data of Garage
// or of `hangar garage server`, either itself or in Garage's usual subdirectories.
func CheckDataDir(dir string) error {
	for _, folder := range []string{dir, filepath.Join(dir, "meta"), filepath.Join(dir, "data")} {
		found, _ := names(folder) // the start reports the errors of the folders that it uses
		switch {
		case slices.Contains(found, "node_key") || slices.Contains(found, "garage-marker"):
			return fmt.Errorf("%s holds Garage's data, which Hangar cannot read from disk; nothing was changed. "+
				"Start Garage on it again, start Hangar with an empty directory, and copy the data with: "+
				"hangar import http://GARAGE:3900 --garage-admin http://GARAGE:3903 (see docs/guide/garage.md)", folder)
		case slices.Contains(found, nodeIDFile) && slices.Contains(found, datadir.InVolume):
			return fmt.Errorf("%s is the metadata_dir of hangar garage server, and a new store would hide its data: use that command, or choose another directory", folder)
		}
	}
	return nil
}

// names lists a directory. A missing one is empty.
func names(dir string) (all []string, _ error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all, err
}

// CreateFolders creates the missing folders for blocks. The block node refuses an empty folder in the
// place of one that had data.
func (s *Start) CreateFolders() error {
	for _, d := range s.file.DataDirs {
		if err := os.MkdirAll(filepath.Join(d.path, blocksFolder), 0o700); err != nil {
			return fmt.Errorf("data_dir: %w", err)
		}
	}
	return nil
}

func (c *configFile) writeNodeID(id string) error {
	raw, err := hex.DecodeString(id)
	if err != nil {
		return err
	}
	path := filepath.Join(c.MetadataDir, nodeIDFile)
	if err := atomicfile.Write(path, raw); err != nil {
		return err
	}
	return os.Chmod(path, 0o644) // an init container may run as another user
}

func (c *configFile) readNodeID() (string, error) {
	raw, err := smallfile.Read(filepath.Join(c.MetadataDir, nodeIDFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s has no %s, which the server writes at its start: is the server running, and its metadata_dir mounted here?", c.MetadataDir, nodeIDFile)
	}
	return hex.EncodeToString(raw), err
}
