package importcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/shared/wire/remote"
)

// This file checks that the source's URL still leads to the store of the earlier imports. A MinIO that
// has started without its volume would otherwise look as if everything had been deleted in it.

// createdNote holds the bucketOrigin of the last import into a bucket.
const createdNote = "created"

// bucketOrigin identifies a bucket of the source by the source's URL and the bucket's creation time.
func (m *importer) bucketOrigin(created time.Time) string {
	return m.sourceID() + " " + created.UTC().Format(time.RFC3339Nano)
}

// recordedOrigin returns the bucketOrigin of the last import from this URL, or "".
func (m *importer) recordedOrigin(notes *migrate.Notes) string {
	if origin := notes.Get(createdNote); strings.HasPrefix(origin, m.sourceID()+" ") {
		return origin
	}
	return ""
}

var errOtherBucket = errors.New("the source's bucket has another creation time than at the last import, so nothing was copied or deleted. " +
	"Check that the source has its data. If the bucket was created again on purpose, pass --merge once")

// checkSameBucket refuses a bucket that has replaced the one of the last import. It returns the value
// for createdNote, which is empty if the source does not identify its buckets.
func (m *importer) checkSameBucket(notes *migrate.Notes, created time.Time) (origin string, _ error) {
	if !m.datesBuckets || created.IsZero() {
		return "", nil
	}
	origin = m.bucketOrigin(created)
	if last := m.recordedOrigin(notes); last != "" && last != origin && !m.merge {
		return "", errOtherBucket
	}
	return origin, nil
}

// recognizeSource finds out whether earlier imports knew the source under another URL: one of its buckets
// then has the recorded creation time. A time in whole seconds could be equal by chance.
func (m *importer) recognizeSource(list remote.BucketList) {
	if !list.Hangar && !list.MinIO || m.drives != nil {
		return
	}
	for _, b := range m.catalog.Buckets {
		id, recorded, _ := strings.Cut(b.Notes.Get(createdNote), " ")
		for _, name := range b.GlobalAliases {
			created := list.Created[name]
			if created.Nanosecond() != 0 && created.UTC().Format(time.RFC3339Nano) == recorded {
				m.formerID = id
				return
			}
		}
	}
}

// checkNotItself refuses a source that is the target, as the old URL is once it has been moved to Hangar.
// Only the target knows the temporary key.
func checkNotItself(ctx context.Context, old, hangar migrate.Store) error {
	old.KeyID, old.Secret, old.Token = hangar.KeyID, hangar.Secret, ""
	switch _, err := migrate.Buckets(ctx, old); {
	case err == nil:
		return errors.New("the URL leads to this store itself: give an address at which the other store still answers")
	case remote.Transient(err):
		return fmt.Errorf("the buckets of the other store cannot be listed: %s", remote.Text(err))
	}
	return nil
}
