package minioserver

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// NoteLiteralKeys sets and saves saved.LiteralKeys if the data directory has served as MinIO, but lacks
// both records that a start of release 1.2 or later writes. Earlier releases never dropped a leading
// slash. Call it before this start writes those records, because the migration may be interrupted.
func NoteLiteralKeys(dir string, saved *datadir.Access) error {
	if saved.Owners == "" || saved.MinIOOpenID {
		return nil
	}
	if _, err := os.Lstat(filepath.Join(dir, "upload-expiry")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	saved.LiteralKeys = true
	return datadir.WriteAccess(dir, *saved)
}

// LiteralBuckets returns the buckets that keep leading slashes after an upgrade from 1.1 or earlier,
// even if they are empty. The buckets of a takeover are excluded, because MinIO has dropped slashes there.
func LiteralBuckets(takeoverDir string, v *control.View) (ids []object.BucketID, _ error) {
	imported, err := takeover.Buckets(takeoverDir)
	if err != nil {
		return nil, err
	}

	isImported := func(name string) bool { return slices.Contains(imported, name) }
	for _, b := range v.Buckets() {
		if !slices.ContainsFunc(v.GlobalAliases(b.ID), isImported) {
			ids = append(ids, b.ID)
		}
	}
	return ids, nil
}
