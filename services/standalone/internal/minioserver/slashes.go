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

// HasOnlyLiteralKeys reports whether the data directory has served as MinIO, but lacks both records
// that a start of release 1.2 or later writes. Earlier releases never dropped a leading slash.
func HasOnlyLiteralKeys(dir string, saved datadir.Access) bool {
	_, err := os.Lstat(filepath.Join(dir, "upload-expiry"))
	return saved.Owners != "" && !saved.MinIOOpenID && errors.Is(err, fs.ErrNotExist)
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
