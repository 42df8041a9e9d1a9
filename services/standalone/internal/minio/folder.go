package minio

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// readEnvFile adds the variables of the file that MINIO_CONFIG_ENV_FILE names. They win, as
// with MinIO.
func (r *reader) readEnvFile() error {
	file := r.vars["MINIO_CONFIG_ENV_FILE"]
	if file == "" {
		return nil
	}
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) && !filepath.IsAbs(file) {
		return nil // images name one that there may be
	}
	if err != nil {
		return fmt.Errorf("MINIO_CONFIG_ENV_FILE: %w", err)
	}
	for line := range strings.Lines(string(b)) {
		line = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line), "export "))
		name, value, ok := strings.Cut(line, "=")
		if !ok || !strings.HasPrefix(name, "MINIO_") {
			continue
		}
		value = strings.TrimSpace(value)
		if n := len(value); n > 1 && (value[0] == '"' || value[0] == '\'') && value[n-1] == value[0] {
			value = value[1 : n-1]
		}
		r.vars[name] = value
	}
	return nil
}

// store is the folder, beside those that become buckets, in which Hangar keeps everything.
const store = ".hangar"

// Store is where Hangar keeps its data in a folder that was given to MinIO. It refuses a
// folder that holds objects of MinIO: they would seem to be gone.
func Store(dir string) (string, error) {
	within := filepath.Join(dir, store)
	if _, err := os.Stat(within); err == nil {
		return within, nil
	}
	if _, err := os.Stat(filepath.Join(dir, ".minio.sys", "format.json")); err == nil {
		return "", fmt.Errorf("%s holds objects of MinIO: start Hangar on an empty folder, and bring them along with `hangar import %s` (docs/operations/minio-disks.md)", dir, dir)
	}
	return within, nil
}

// Buckets lists the folders that somebody made to have buckets. Of others it tells.
func Buckets(dir string) (names []string, notice string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, "", fmt.Errorf("data directory: %w", err)
	}
	var others []string
	for _, e := range entries {
		switch name := e.Name(); {
		case !e.IsDir() || name[0] == '.' || name == "lost+found":
		case catalog.ValidBucketName(name) != nil:
			others = append(others, name)
		default:
			names = append(names, name)
		}
	}
	if len(others) > 0 {
		notice = "No buckets, since buckets cannot have these names: " + strings.Join(others, ", ")
	}
	return names, notice, nil
}
