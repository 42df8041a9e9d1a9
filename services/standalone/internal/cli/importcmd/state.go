package importcmd

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/disk/datadir"
)

// This file locates the state that imports keep on the machine where they run: see docs/format/import.md.

// makeStateDir creates the directory of all imports, and returns its path.
func makeStateDir() (string, error) {
	home := datadir.StateHome()
	if home == "" {
		return "", errors.New("the user has no home directory")
	}
	dir := filepath.Join(home, "hangar", "imports")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	return dir, nil
}

const withoutState = "The import cannot keep its state, so a later run cannot tell changes in the source from those in the target. Set XDG_STATE_HOME to a writable directory"

// sourceID identifies the other store in file names and notes.
func (m *importer) sourceID() string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.TrimRight(m.at, "/"))))
}

// statePath returns the path for the state of a bucket or of the users, given the id of their owner.
func (m *importer) statePath(id, suffix string) string {
	return filepath.Join(m.stateDir, filepath.Base(id+"-"+m.sourceID()+suffix))
}

// openState opens the agreed state of a bucket's objects. The parameter `repeated` is true if an earlier
// import from this source has copied the bucket.
func (m *importer) openState(ctx context.Context, lookup bucketLookup, repeated bool) (*migrate.State, error) {
	b, err := lookup.Fetch(ctx, m.api)
	if err != nil || m.stateDir == "" {
		m.stateLost = m.stateLost || repeated
		return nil, err
	}

	dir := m.statePath(string(b.ID), "")
	if _, err := os.Stat(dir); err != nil && repeated {
		m.stateLost = true
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	state, err := migrate.OpenState(dir, m.back)
	if err != nil {
		return nil, fmt.Errorf("the state of the last import cannot be opened: %w. Repair that, or delete %s to compare without it", err, dir)
	}
	return state, nil
}

// agreedUsers is the content of the file that holds adminv2.UserImport.Agreed.
type agreedUsers struct {
	Agreed map[string]string `json:"agreed"`
}

func (m *importer) usersPath() string {
	if m.stateDir == "" || m.catalog.ClusterID == "" {
		return ""
	}
	return m.statePath(m.catalog.ClusterID, ".users.json")
}

func (m *importer) loadAgreedUsers() (map[string]string, error) {
	state := agreedUsers{Agreed: map[string]string{}}
	text, err := os.ReadFile(m.usersPath())
	if m.usersPath() == "" || errors.Is(err, fs.ErrNotExist) {
		return state.Agreed, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &state)
	}
	if err != nil {
		return nil, fmt.Errorf("the state of the last import cannot be read: %w. Repair that, or delete %s to compare without it", err, m.usersPath())
	}
	return state.Agreed, nil
}

func (m *importer) saveAgreedUsers(agreed map[string]string) error {
	text, err := json.Marshal(agreedUsers{agreed})
	if err != nil || m.usersPath() == "" {
		return err
	}
	return atomicfile.Write(m.usersPath(), text)
}

// bucketLookup is a request for one bucket of Hangar.
type bucketLookup = adminclient.Op[adminv2.BucketInfo]
