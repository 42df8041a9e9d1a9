package versions

import (
	"context"
	"errors"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Store reads and changes the versions of objects. It is safe for concurrent use.
type Store struct {
	Rows metaapi.Rows
	Now  func() time.Time
	// Confirm returns a time that is known to have passed, even if Now is wrong. Retention ends by
	// that time. If Confirm is nil, Now is trusted.
	Confirm func(context.Context) (time.Time, error)
	// Unversioned is set for a bucket that keeps no history, and therefore no gaps in it.
	Unversioned bool
	// Complete reports whether no loss of replicas may have separated an object's row from its content
	// row. A write then need not check the content row of the version that it replaces. A nil function
	// counts as false.
	Complete func() bool
	// PromoteLost reports whether a version whose content row is lost may become the latest, which needs
	// feature level 21. A nil function counts as false.
	PromoteLost func() bool
	// Pages is a cache that speeds up deletes from objects with many versions. The cache may be nil.
	Pages *PageCache

	prepared *preparedPages // nil outside UpdatePrepared
	// Merges makes AsOf exact for an object with merged gaps. It may be nil or incomplete.
	Merges GapMerges
}

// Location names an object.
type Location struct {
	Bucket object.BucketID
	Key    string
}

func (l Location) row() metaapi.RowKey { return record.ObjectKey(l.Bucket, l.Key) }

// maxParallel is the number of an object's rows that are read or written concurrently.
const maxParallel = 32

// Outcome is the result of Update.
type Outcome struct {
	metaapi.Written
	// Latest is the latest version after the change, or nil if there is none.
	Latest *record.ObjectHead
	// Removed are the versions that were permanently deleted.
	Removed []record.ObjectHead
	// obsolete lists the rows that the object no longer references.
	obsolete []metaapi.RowKey
}

// HasObsoleteRows reports whether Tidy has anything to delete.
func (o *Outcome) HasObsoleteRows() bool { return len(o.obsolete) > 0 }

// Update changes an object atomically. It calls the callback with the committed state, and writes
// all of the callback's changes, or nothing if the callback returns an error. The callback may be
// called more than once. Afterwards, the caller should call Tidy to delete the rows that are no
// longer referenced. Errors: the errors of the callback and of metaapi.Rows.
func (s Store) Update(ctx context.Context, at Location, decide func(*Change) error) (Outcome, error) {
	return s.Plan(ctx, at, decide).Commit()
}

// errRowMissing means that a row referenced by the object's row does not exist. Either the object
// has changed since its row was read, or data was lost.
var errRowMissing = errors.New("it is missing")

func missing(at Location, what string) error {
	return fault.Wrap(fault.Corrupt, errRowMissing, "%s of %q", what, at.Key)
}

// retryIfMissing calls f again, up to five times in all, while it fails with errRowMissing. f must
// begin by reading the object's row.
func retryIfMissing[T any](f func() (T, error)) (got T, err error) {
	retry := patience.Retry{Attempts: 5, If: func(err error) bool { return errors.Is(err, errRowMissing) }}
	return patience.RetryValue(context.Background(), retry, f) // there is no pause to cancel
}

// Tidy deletes the rows that a change has made obsolete. A failure is harmless, because obsolete
// rows are never read, and a later repair deletes them (see Leftovers).
func (s Store) Tidy(ctx context.Context, o Outcome) error {
	return each(o.obsolete, func(key *metaapi.RowKey) error {
		_, err := s.Rows.Put(ctx, *key, nil)
		return err
	})
}

// each calls f for all elements, up to maxParallel at a time, and joins the errors.
func each[T any](all []T, f func(*T) error) error {
	if len(all) == 1 {
		return f(&all[0])
	}

	errs := make([]error, len(all))
	parallel.For(maxParallel, len(all), func(i int) { errs[i] = f(&all[i]) })
	return errors.Join(errs...)
}

// Found is a version that was read from the store.
type Found struct {
	// Row is the object's row.
	Row metaapi.Row
	record.ObjectHead
	// Content is encoded as in record.Object.
	Content []byte
	// Latest is set if there is no newer version.
	Latest bool
}

// ErrNoSuchVersion means that the object has no version with the given id.
var ErrNoSuchVersion = errors.New("no such version")

func noSuchVersion(n record.VersionName) error {
	return fault.Wrap(fault.NotFound, ErrNoSuchVersion, "%s", n)
}

// Latest reads the latest version of an object. It returns nil if the object has no versions. If the
// version's content is lost, Found.Content is nil.
func (s Store) Latest(ctx context.Context, at Location) (*Found, error) {
	row, err := s.Rows.Get(ctx, at.row())
	if err != nil || row.Value == nil {
		return nil, err
	}
	o, err := record.DecodeLatest(row.Value)
	if err == nil && o.LacksContent() {
		var content metaapi.Row
		content, err = s.Rows.Get(ctx, record.ContentOf(at.Bucket, at.Key, o.Version))
		if content.Value != nil {
			o.Content = content.Value.Body
		}
		if fault.Is(err, fault.Corrupt) {
			err = nil // Found.Body reports it
		}
	}
	return &Found{Row: row, ObjectHead: o.ObjectHead, Content: o.Content, Latest: true}, err
}

// Version reads a version of an object. Errors: NotFound (ErrNoSuchVersion).
func (s Store) Version(ctx context.Context, at Location, name record.VersionName) (*Found, error) {
	return retryIfMissing(func() (*Found, error) { return s.version(ctx, at, name) })
}

func (s Store) version(ctx context.Context, at Location, name record.VersionName) (*Found, error) {
	// Read the likely content row in parallel, since it is usually needed.
	var content metaapi.Row
	var contentErr error
	var reading sync.WaitGroup
	if name.Serial != 0 {
		reading.Go(func() { content, contentErr = s.Rows.Get(ctx, record.ContentKey(at.Bucket, at.Key, name)) })
	}

	c, err := s.read(ctx, at)
	reading.Wait()
	if err != nil {
		return nil, err
	}

	head, err := c.Find(name)
	if err != nil {
		return nil, err
	}

	f := &Found{Row: c.Row, ObjectHead: *head, Latest: head == c.Latest()}
	switch {
	case f.Latest && !c.object.LacksContent():
		f.Content = c.object.Content
		return f, nil
	case f.Marker:
		return f, nil
	}

	// Read the content row again if it may have been written after the first read, or if the version
	// id came from another store and so does not determine the row's key.
	if contentErr == nil && content.Value == nil || !head.Given.IsNull() {
		content, contentErr = s.Rows.Get(ctx, record.ContentOf(at.Bucket, at.Key, head.Version))
	}
	if contentErr != nil {
		return nil, contentErr
	}
	if content.Value == nil {
		return nil, missing(at, "the content of version "+name.String())
	}
	f.Content = content.Value.Body
	return f, nil
}

// Body decodes the content.
func (f *Found) Body() (record.ObjectBody, error) {
	return record.DecodeObjectBody(f.ObjectHead, f.Content)
}

// ByID reads the version with the given content id, which for a multipart upload is the upload id.
// It returns nil if there is no such version.
func (s Store) ByID(ctx context.Context, at Location, id object.VersionID) (*Found, error) {
	latest, err := s.Latest(ctx, at)
	if err != nil || latest == nil {
		return nil, err
	}
	if latest.Version == id {
		return latest, nil
	}
	if !metaapi.HasPast(latest.Row.Value.Head) {
		return nil, nil
	}

	if content, err := s.Rows.Get(ctx, record.ContentOf(at.Bucket, at.Key, id)); err != nil || content.Value == nil {
		return nil, err
	}
	found, err := retryIfMissing(func() (*Found, error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return nil, err
		}
		name, err := c.nameOf(id)
		if err != nil {
			return nil, err
		}
		return s.version(ctx, at, name)
	})
	if errors.Is(err, ErrNoSuchVersion) {
		return nil, nil
	}
	return found, err
}
