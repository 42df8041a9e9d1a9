package backups

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// errUnchanged aborts the update of a row that needs no write.
var errUnchanged = errors.New("the row stays as it is")

// MatchVersions looks up the store's copies of versions from a backup, in order, until the response
// is full. Errors: Invalid.
func (s *Service) MatchVersions(ctx context.Context, rows []adminapi.Row) ([]adminapi.VersionMatch, error) {
	if err := ops.NeedRows(s.Rows); err != nil {
		return nil, err
	}
	return readBatch(ctx, rows, func(ctx context.Context, row adminapi.Row) (out adminapi.VersionMatch, size int, err error) {
		saved, err := decodeSavedHead(&row)
		if err != nil {
			return out, 0, fault.Wrap(fault.Invalid, err, "row of %q", row.Key)
		}

		versioned := s.versioned(row.Bucket)
		if !versioned && !saved.Current {
			return adminapi.VersionMatch{Obstacle: adminapi.RowUnversioned}, 0, nil
		}

		m, err := s.versionReader().Match(ctx, locationOf(row.RowName), &saved, versioned)
		out.Row = s.matchedRow(locationOf(row.RowName), m)
		out.MissingKey = s.missingKey(&saved.ObjectHead)
		out.Undecryptable = m.Found != nil && s.missingKey(&m.Found.ObjectHead) != ""
		out.Expiring = saved.Current && s.expiring(&row, &saved.ObjectHead, m.Found != nil && m.Found.Latest)
		if m.Occupied {
			out.Obstacle = adminapi.RowKept
		}
		if err == nil && m.Written && versioned && !saved.Marker {
			out.Deleting, err = s.versionReader().AwaitsTidy(ctx, locationOf(row.RowName), saved.Version)
		}
		return out, rowSize(out.Row), err
	})
}

// expiring reports whether a bucket's lifecycle rules expire a current object within a day or, if the
// object needs no restore, at their next run.
func (s *Service) expiring(row *adminapi.Row, h *record.ObjectHead, exists bool) bool {
	v := s.View()
	b := v.Bucket(row.Bucket)
	if b == nil || !expiry.Objects(b.Lifecycle) {
		return false
	}

	version := &expiry.Version{Key: string(row.Key), Size: h.Size, Modified: h.Modified}
	horizon := s.Now()
	for _, t := range plainTags(v.Seals(), b.ID, h.Tags) {
		version.Tags = append(version.Tags, setting.Tag(t))
	}

	if !exists {
		horizon = horizon.Add(24 * time.Hour)
	}
	return expiry.Current(b.Lifecycle, version).Passed(horizon)
}

// missingKey names the root key that the cluster lacks to decrypt an object version, or returns ""
// if no key is missing.
func (s *Service) missingKey(h *record.ObjectHead) string {
	return cmp.Or(s.MissingKey(sealkey.ID(h.Seal)), s.MissingKey(sealkey.ID(h.Tags.Seal())))
}

// decodeSavedHead decodes a version of a backup, without its content.
func decodeSavedHead(r *adminapi.Row) (saved versions.Saved, err error) {
	saved.Anonymous = r.Version == nil
	saved.Current = len(r.Sub) == 0
	saved.Repair = r.Repair
	saved.UpdateOnly = r.UpdateOnly
	if saved.ObjectHead, err = record.DecodeObjectHead(r.Head); err == nil && !saved.Anonymous {
		saved.ObjectHead, err = record.DecodeObjectHead(r.Version)
	}
	if err != nil {
		return saved, err
	}
	if saved.Anonymous {
		saved.Attributes = saved.Own()
	}

	if !object.ValidKey(string(r.Key)) || !bytes.Equal(saved.Alone(nil).Head, r.Head) || saved.Current && saved.Marker || !saved.Current && saved.Anonymous {
		return saved, fault.New(fault.Invalid, "an object with a wrong key or version, or with other versions")
	}
	return saved, nil
}

// decodeSavedVersion decodes an object version from a backup with its content, and refuses a
// version that would be unreadable after the restore.
func (s *Service) decodeSavedVersion(r *adminapi.Row) (versions.Saved, error) {
	saved, err := decodeSavedHead(r)
	if err != nil {
		return saved, err
	}

	row, err := record.DecodeObject(&metaapi.Value{Head: r.Head, Body: r.Body})
	if err != nil || saved.Marker {
		return saved, err
	}
	if r.Count != 1 || r.Bytes != saved.Size {
		return saved, fault.New(fault.Invalid, "an object with a wrong size")
	}

	saved.Content, saved.Undecryptable = row.Content, s.missingKey(&saved.ObjectHead) != ""
	_, err = row.Body()
	return saved, err
}

// validateRow refuses a row that would be undecodable after the restore. It handles all tables
// except Objects.
func validateRow(r *adminapi.Row) (err error) {
	switch metaapi.Table(r.Table) {
	case metaapi.Manifests:
		if _, err = record.DecodeManifestHead(r.Head); err == nil {
			_, err = record.DecodePage(r.Body)
		}
	case metaapi.Parts:
		_, err = record.DecodeClaim(r.Head)
	case metaapi.Items:
		_, _, err = metaapi.ParseItemCounters(r.Head)
	default:
		err = fault.New(fault.Invalid, "rows of table %d are not restored", r.Table)
	}
	return err
}

// RestoreRows writes rows of a backup. Consecutive versions of one object are written together.
// Quotas and permissions do not apply to restored rows. Errors: NotFound if a bucket is missing;
// Invalid if this version of Hangar cannot decode a row.
func (s *Service) RestoreRows(ctx context.Context, rows []adminapi.Row, overwrite bool) ([]adminapi.Outcome, error) {
	err := ops.NeedRows(s.Rows)
	if err != nil {
		return nil, err
	}

	isObject := func(i int) bool { return metaapi.Table(rows[i].Table) == metaapi.Objects }
	saved := make([]versions.Saved, len(rows))
	for i := range rows {
		if s.View().Bucket(rows[i].Bucket) == nil {
			return nil, catalog.NoSuchBucket(rows[i].Bucket.String())
		}
		if isObject(i) {
			saved[i], err = s.decodeSavedVersion(&rows[i])
		} else {
			err = validateRow(&rows[i])
		}
		if err != nil {
			return nil, fault.Wrap(fault.Invalid, err, "row of %q", rows[i].Key)
		}
	}

	out := make([]adminapi.Outcome, len(rows))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(rowConcurrency)
	for next := 0; next < len(rows); {
		from, to, at := next, next+1, locationOf(rows[next].RowName)
		for isObject(from) && to < len(rows) && isObject(to) && locationOf(rows[to].RowName) == at {
			to++
		}
		next = to
		g.Go(func() (err error) {
			if isObject(from) {
				return s.restoreVersions(ctx, at, saved[from:to], overwrite, out[from:to])
			}
			if metaapi.Table(rows[from].Table) == metaapi.Manifests {
				out[from], err = s.restoreManifest(ctx, &rows[from])
			} else {
				out[from], err = s.restoreRow(ctx, &rows[from], overwrite)
			}
			return err
		})
	}
	return out, g.Wait()
}

// restoreManifest writes a page of a manifest, or keeps the stored one, because manifests are immutable.
// Either way the row is dated now, as in an upload: a sweep spares young manifests that have no version yet.
func (s *Service) restoreManifest(ctx context.Context, r *adminapi.Row) (out adminapi.Outcome, err error) {
	head, err := record.DecodeManifestHead(r.Head)
	if err != nil {
		return out, err
	}
	head.Written = s.Now()

	_, err = s.Rows.Update(ctx, RowKey(r.RowName), func(current metaapi.Row) (*metaapi.Value, error) {
		next := metaapi.Value{Body: r.Body, Count: r.Count, Bytes: r.Bytes}
		out = adminapi.RowWritten
		if current.Value != nil {
			next = *current.Value
			out = adminapi.RowThere
			if !bytes.Equal(next.Body, r.Body) {
				out = adminapi.RowKept
			}
		}
		next.Head = head.Append(nil)
		return &next, nil
	})
	return out, err
}

// restoreRow writes a row of a table other than Objects and Manifests.
func (s *Service) restoreRow(ctx context.Context, r *adminapi.Row, overwrite bool) (out adminapi.Outcome, err error) {
	_, err = s.Rows.Update(ctx, RowKey(r.RowName), func(current metaapi.Row) (*metaapi.Value, error) {
		out = adminapi.RowWritten
		switch {
		case current.Value == nil:
		case bytes.Equal(current.Value.Head, r.Head):
			out = adminapi.RowThere
			return nil, errUnchanged
		case !overwrite:
			out = adminapi.RowKept
			return nil, errUnchanged
		}
		return &metaapi.Value{Head: r.Head, Body: r.Body, Count: r.Count, Bytes: r.Bytes}, nil
	})
	if errors.Is(err, errUnchanged) {
		err = nil
	}
	return out, err
}

var outcomes = [...]adminapi.Outcome{
	versions.Present: adminapi.RowThere, versions.Written: adminapi.RowWritten,
	versions.Superseded: adminapi.RowKept, versions.Unversioned: adminapi.RowUnversioned,
}

// restoreVersions merges versions from a backup into an object, and stores the outcome for each
// version in the slice `out`.
func (s *Service) restoreVersions(ctx context.Context, at versions.Location, saved []versions.Saved, overwrite bool, out []adminapi.Outcome) error {
	v := s.View()
	b := v.Bucket(at.Bucket)
	if b == nil {
		return catalog.NoSuchBucket(at.Bucket.String())
	}

	rules := versions.RestoreRules{
		Versioned: b.Versioning != setting.Unversioned, Enabled: b.Versioning == setting.Enabled, Overwrite: overwrite,
		KeepReplicated: v.Cluster.BucketInStandby(b.ID),
		SameTags: func(x, y record.Tags) bool {
			return slices.Equal(plainTags(v.Seals(), b.ID, x), plainTags(v.Seals(), b.ID, y))
		},
	}

	var copies replication.Teller // an overwrite in an unversioned bucket must not be replicated
	if rules.Versioned {
		copies = replication.Tell(ctx, "", nil, b.RemotesOf(at.Key), at, s.Now)
	}

	store := versions.Store{Rows: s.Rows, Now: s.Now, Confirm: s.Confirm, Pages: s.Pages, Unversioned: !rules.Versioned}
	store.Rows = metaapi.Scope{Admission: metaapi.Internal, Notes: copies.Notes(nil)}.Bind(store.Rows)
	done, err := store.Update(ctx, at, copies.Deciding(func(c *versions.Change) error {
		results, changed, err := c.Restore(saved, rules)
		for i, r := range results {
			out[i] = outcomes[r]
		}
		if err == nil && !changed {
			err = errUnchanged
		}
		return err
	}))
	if errors.Is(err, errUnchanged) {
		return nil
	}

	if err != nil {
		return err
	}
	for _, h := range done.Removed {
		if h.Blocks && s.Blocks != nil { // blocks that are not released here are found later by garbage collection
			s.Blocks.Release(ctx, blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: h.Version})
		}
	}
	return store.Tidy(ctx, done)
}

// plainTags decrypts the object tags for which the keyring has the key, and leaves the other tags
// unchanged.
func plainTags(ring *sealkey.Ring, b object.BucketID, tags record.Tags) []record.Tag {
	all := tags.List()
	for i, t := range all {
		if t.Key != "" {
			continue
		}
		if key, value, err := ring.UnsealTag(b, []byte(t.Value)); err == nil {
			all[i] = record.Tag{Key: key, Value: value}
		}
	}
	return all
}
