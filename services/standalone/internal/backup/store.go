package backup

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// callTimeout is how long a request to an unavailable store is retried.
const callTimeout = 2 * time.Minute

// Store accesses the cluster that is backed up or restored, through the Admin API. All operations
// of a Store are idempotent. A Store is safe for concurrent use.
type Store struct {
	API *adminclient.Client
	// Waiting, unless nil, works like the callback of OnWait.
	Waiting func(message string)
}

// errListGone means that the store no longer has a manifest row that an object refers to.
var errListGone = errors.New("a manifest no longer exists")

// call invokes an Admin API operation, and retries while the store is unavailable.
func call[Out any](ctx context.Context, s Store, op adminclient.Op[Out]) (out Out, err error) {
	err = s.retry(ctx, func() error {
		out, err = op.Fetch(ctx, s.API)
		return err
	})
	return out, err
}

func (s Store) retry(ctx context.Context, do func() error) error {
	began := time.Now()
	err := patience.Retry{
		Delay: 100 * time.Millisecond, MaxDelay: 5 * time.Second, Within: callTimeout, If: adminclient.IsUnreachable,
		Notify: func(err error, _ time.Duration) {
			if s.Waiting != nil && time.Since(began) > time.Second {
				s.Waiting("Waiting for the store: " + err.Error())
			}
		},
	}.Do(ctx, do)
	if adminclient.IsUnreachable(err) {
		return cmp.Or(ctx.Err(), err)
	}
	return err
}

// Positions in the control state, whose records are sorted by key.
const (
	beforeAllRecords = "-"
	afterAccessKeys  = "key/" // the keyring follows
	afterAllRecords  = "~"
)

// records reads the control state from a position on.
func (s Store) records(ctx context.Context, after string) (adminapi.ControlRecords, error) {
	var all []control.Record
	for {
		page, err := call(ctx, s, adminclient.ExportControlRecords.With("after", after))
		if err != nil {
			return page, err
		}
		all = append(all, page.Records...)
		if !page.More || len(page.Records) == 0 {
			if page.Restores == nil || page.ConfirmedTime == nil || page.Time.IsZero() {
				return page, errors.New("the server is older than release 1.3: upgrade it, or use the hangar command of its own release")
			}
			page.Records = all
			return page, nil
		}
		after = all[len(all)-1].Key
	}
}

func (s Store) importRecords(ctx context.Context, in adminapi.ControlRecords) (adminapi.ImportedRecords, error) {
	return call(ctx, s, adminclient.ImportControlRecords(in))
}

// heads lists rows, without bodies, after a cursor. The returned cursor leads to the next page, and
// is nil at the end of the listing.
func (s Store) heads(ctx context.Context, after adminapi.RowName, versions bool) ([]adminapi.Row, *adminapi.RowName, error) {
	page, err := call(ctx, s, adminclient.ExportRowHeads(adminapi.HeadsRequest{After: after, Versions: versions}))
	switch {
	case err != nil:
		return nil, nil, err
	case versions && page.Next == nil:
		return nil, nil, errors.New("the store returned no position for the next page")
	case !page.More || !versions && len(page.Rows) == 0:
		return page.Rows, nil, nil
	case versions:
		return page.Rows, page.Next, nil
	}
	return page.Rows, &page.Rows[len(page.Rows)-1].RowName, nil
}

// maxRowsPerRequest limits the number of rows in one request.
const maxRowsPerRequest = 500

// rows reads rows by name. The entry for a missing row is nil.
func (s Store) rows(ctx context.Context, names []adminapi.RowName) ([]*adminapi.Row, error) {
	out := make([]*adminapi.Row, 0, len(names))
	for len(out) < len(names) {
		some := names[len(out):min(len(out)+maxRowsPerRequest, len(names))]
		got, err := call(ctx, s, adminclient.ExportRows(adminapi.RowsRequest{Names: some}))
		if err != nil {
			return nil, err
		}
		if len(got.Rows) == 0 || len(got.Rows) > len(some) {
			return nil, errors.New("the store returned the wrong number of rows")
		}
		out = append(out, got.Rows...)
	}
	return out, nil
}

// match looks up the store's copies of versions in a backup.
func (s Store) match(ctx context.Context, rows []adminapi.Row) ([]adminapi.VersionMatch, error) {
	heads := make([]adminapi.Row, len(rows))
	for i, r := range rows {
		heads[i] = adminapi.Row{RowName: r.RowName, Head: r.Head, Version: r.Version}
	}

	out := make([]adminapi.VersionMatch, 0, len(rows))
	for len(out) < len(rows) {
		some := batches(heads[len(out):], maxRowsPerRequest, rowBytes)[0]
		got, err := call(ctx, s, adminclient.ExportRows(adminapi.RowsRequest{Match: some}))
		if err != nil {
			return nil, err
		}
		if len(got.Matches) == 0 || len(got.Matches) > len(some) {
			return nil, errors.New("the store returned the wrong number of matches")
		}
		out = append(out, got.Matches...)
	}
	return out, nil
}

// write writes rows and returns their outcomes. After an error, the result holds the outcomes of
// the earlier batches.
func (s Store) write(ctx context.Context, overwrite bool, rows ...adminapi.Row) (out []adminapi.Outcome, err error) {
	for _, some := range batches(rows, maxRowsPerRequest, rowBytes) {
		done, err := s.importRows(ctx, adminapi.RowsImport{Rows: some, Overwrite: overwrite})
		if err != nil {
			return out, err
		}
		if len(done.Outcomes) != len(some) {
			return out, errors.New("the store returned the wrong number of outcomes")
		}
		out = append(out, done.Outcomes...)
	}
	return out, nil
}

func (s Store) importRows(ctx context.Context, in adminapi.RowsImport) (adminapi.ImportedRows, error) {
	return call(ctx, s, adminclient.ImportRows(in))
}

// batches splits items into requests of limited count and size.
func batches[T any](items []T, maxItems int, sizeOf func(T) int) (all [][]T) {
	const maxBytes = 4 << 20 // well below the Admin API's limit for a request
	for len(items) > 0 {
		n := 0
		for size := 0; n < len(items) && n < maxItems && (n == 0 || size+sizeOf(items[n]) < maxBytes); n++ {
			size += sizeOf(items[n])
		}
		all = append(all, items[:n])
		items = items[n:]
	}
	return all
}

func rowBytes(r adminapi.Row) int {
	return len(r.Key) + len(r.Sub) + len(r.Head) + len(r.Version) + len(r.Body) + 64
}

// block reads a block. If the store lacks it, the error satisfies concernsItem.
func (s Store) block(ctx context.Context, h object.Hash) (plain []byte, err error) {
	err = s.retry(ctx, func() error {
		plain, _, err = s.API.Raw(ctx, adminclient.ExportBlock.With("hash", h.String()).Request)
		return err
	})
	return plain, err
}

func (s Store) putBlock(ctx context.Context, o blockapi.Owner, plain []byte) error {
	query := url.Values{
		"bucketId": {o.Bucket.String()}, "key": {o.Key}, "version": {o.Version.String()},
		"manifest": {o.Manifest.String()}, "part": {strconv.Itoa(int(o.Part))},
	}
	return s.retry(ctx, func() error { return adminclient.ImportBlock(plain).WithQuery(query).Send(ctx, s.API) })
}

// putBlocks is putBlock for several small blocks.
func (s Store) putBlocks(ctx context.Context, blocks []adminapi.OwnedBlock) error {
	for _, some := range batches(blocks, maxRowsPerRequest, func(b adminapi.OwnedBlock) int { return len(b.Data) }) {
		err := s.retry(ctx, func() error { return adminclient.ImportBlocks(adminapi.BlocksImport{Blocks: some}).Send(ctx, s.API) })
		if err != nil {
			return err
		}
	}
	return nil
}

func ownerToAPI(o blockapi.Owner) adminapi.BlockOwner {
	return adminapi.BlockOwner{Bucket: o.Bucket, Key: o.Key, Version: o.Version.String(), Manifest: o.Manifest.String(), Part: o.Part}
}

// reference records that the given manifest references the blocks, and returns the blocks that are
// unreadable. If any block is unreadable, the store may not have added any reference.
func (s Store) reference(ctx context.Context, o blockapi.Owner, hashes []object.Hash) (missing []object.Hash, err error) {
	done, err := call(ctx, s, adminclient.ReferenceBlocks(adminapi.BlocksReference{Owner: ownerToAPI(o), Hashes: hashes, Read: true}))
	if err != nil || done.Complete {
		return nil, err
	}
	if len(done.Missing) == 0 { // some blocks have too few replicas
		return hashes, nil
	}
	return done.Missing, nil
}

// listPage reads a manifest row, and returns errListGone if the row does not exist.
func (s Store) listPage(ctx context.Context, l *list, page int) (*adminapi.Row, error) {
	rows, err := s.rows(ctx, []adminapi.RowName{l.pageName(page)})
	if err != nil {
		return nil, err
	}
	if rows[0] == nil {
		return nil, errListGone
	}
	return rows[0], nil
}

// concernsItem reports whether the store has failed a request because of its content, so that other
// requests may succeed.
func concernsItem(err error) bool {
	e, ok := errors.AsType[*adminclient.Error](err)
	return ok && slices.Contains([]int{
		http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusInternalServerError,
	}, e.Status)
}
