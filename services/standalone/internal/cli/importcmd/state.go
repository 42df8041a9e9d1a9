package importcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/disk/datadir"
)

// This file connects an import to the state of its objects, which Hangar keeps: see docs/format/import.md.

// makeStateDir creates the directory for the lock and scratch files of all imports, and returns its path.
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

const withoutStateDir = "The import has no directory for temporary files, so it may need more memory, and blocks the next one for 20 minutes if it is killed. Set XDG_STATE_HOME to a writable directory"

// sourceID identifies the other store by the URL of its first import.
func (m *importer) sourceID() string {
	return cmp.Or(m.formerID, fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.TrimRight(m.at, "/")))))
}

// importLog is the migrate.Log of a bucket in Hangar.
type importLog struct {
	api            *adminclient.Client
	bucket, source string
}

func (l importLog) Read(ctx context.Context, after uint64) (adminv2.ImportLogPage, error) {
	return adminclient.ReadImportLog(adminv2.ImportLogQuery{BucketID: l.bucket, Source: l.source, After: after}).Fetch(ctx, l.api)
}

func (l importLog) Append(ctx context.Context, s adminv2.ImportSegment) error {
	return adminclient.UpdateImportLog(adminv2.ImportLogChange{BucketID: l.bucket, Source: l.source, Append: &s}).Send(ctx, l.api)
}

func (l importLog) Truncate(ctx context.Context, last uint64) error {
	return adminclient.UpdateImportLog(adminv2.ImportLogChange{BucketID: l.bucket, Source: l.source, Truncate: last}).Send(ctx, l.api)
}

// openState opens the state that a bucket's objects had at the last import. The parameter
// `repeated` is true if an earlier import from this source has copied the bucket.
func (m *importer) openState(ctx context.Context, lookup bucketLookup, repeated bool) (*migrate.State, error) {
	b, err := lookup.Fetch(ctx, m.api)
	if err != nil {
		return nil, err
	}

	m.bucketIDs = append(m.bucketIDs, b.ID)

	log := importLog{m.api, string(b.ID), m.sourceID()}
	if m.reset {
		if err := log.Truncate(ctx, math.MaxUint64); err != nil {
			return nil, err
		}
	}

	var scratch string
	if m.stateDir != "" {
		scratch = filepath.Join(m.stateDir, filepath.Base(string(b.ID)+".index"))
	}
	state, err := migrate.OpenState(ctx, log, scratch, m.back)
	if err != nil {
		return nil, fmt.Errorf("the state of the last import cannot be read: %w. If that persists, pass --reset to compare without it", err)
	}
	m.stateLost = m.stateLost || repeated && state.IsNew()
	return state, nil
}

// bucketLookup is a request for one bucket of Hangar.
type bucketLookup = adminclient.Op[adminv2.BucketInfo]
