package backup

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/patience"
)

// callTimeout is how long a store that does not answer is asked again.
const callTimeout = 2 * time.Minute

// Store is the store that is copied or filled, through its Admin API. Everything
// it is asked for may be asked again. Safe for concurrent use.
type Store struct{ API *adminclient.Client }

// call does an operation, again while the store says that it may work later.
func call[Out any](ctx context.Context, s Store, op string, in any) (out Out, err error) {
	err = persist(ctx, func() error {
		a, err := s.API.Call(ctx, adminclient.Request{Method: http.MethodPost, Operation: op, Body: in})
		if err != nil {
			return err
		}
		return a.Decode(&out)
	})
	return out, err
}

func persist(ctx context.Context, do func() error) error {
	began := time.Now()
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		err := do()
		e, ok := errors.AsType[*adminclient.Error](err)
		if !ok || !e.Unreachable() || time.Since(began) > callTimeout {
			return err
		}
		if patience.Sleep(ctx, pause) != nil {
			return ctx.Err()
		}
	}
}

func (s Store) records(ctx context.Context) (adminapi.ControlRecords, error) {
	return call[adminapi.ControlRecords](ctx, s, "ExportControlRecords", nil)
}

func (s Store) adopt(ctx context.Context, in adminapi.ControlRecords) (adminapi.ImportedRecords, error) {
	return call[adminapi.ImportedRecords](ctx, s, "ImportControlRecords", in)
}

func (s Store) heads(ctx context.Context, after adminapi.RowName) (adminapi.Heads, error) {
	return call[adminapi.Heads](ctx, s, "ExportRowHeads", adminapi.HeadsRequest{After: after})
}

// mostNames is how many rows are named in a request.
const mostNames = 500

// rows reads rows; one that is not there is nil.
func (s Store) rows(ctx context.Context, names []adminapi.RowName, headsOnly bool) ([]*adminapi.Row, error) {
	out := make([]*adminapi.Row, 0, len(names))
	for len(out) < len(names) {
		some := names[len(out):min(len(out)+mostNames, len(names))]
		got, err := call[adminapi.Rows](ctx, s, "ExportRows", adminapi.RowsRequest{Names: some, HeadsOnly: headsOnly})
		if err != nil {
			return nil, err
		}
		if len(got.Rows) == 0 || len(got.Rows) > len(some) {
			return nil, errors.New("the store answers with another number of rows than it was asked for")
		}
		out = append(out, got.Rows...)
	}
	return out, nil
}

// write writes rows, and returns how many were not there before.
func (s Store) write(ctx context.Context, overwrite bool, rows ...adminapi.Row) (written int, err error) {
	const mostBytes = 4 << 20 // well below what a request may have
	for len(rows) > 0 {
		n := 0
		for size := 0; n < len(rows) && n < mostNames && (n == 0 || size+rowBytes(rows[n]) < mostBytes); n++ {
			size += rowBytes(rows[n])
		}
		done, err := call[adminapi.ImportedRows](ctx, s, "ImportRows", adminapi.RowsImport{Rows: rows[:n], Overwrite: overwrite})
		if err != nil {
			return written, err
		}
		for _, o := range done.Outcomes {
			if o == adminapi.RowWritten {
				written++
			}
		}
		rows = rows[n:]
	}
	return written, nil
}

func rowBytes(r adminapi.Row) int { return len(r.Key) + len(r.Sub) + len(r.Head) + len(r.Body) + 64 }

// block reads a block. Errors: *adminclient.Error that is Missing.
func (s Store) block(ctx context.Context, h object.Hash) (plain []byte, err error) {
	err = persist(ctx, func() error {
		plain, _, err = s.API.Raw(ctx, adminclient.Request{
			Method: http.MethodGet, Operation: "ExportBlock", Query: url.Values{"hash": {h.String()}},
		})
		return err
	})
	return plain, err
}

func (s Store) putBlock(ctx context.Context, o blockapi.Owner, plain []byte) error {
	query := url.Values{
		"bucketId": {o.Bucket.String()}, "key": {o.Key}, "version": {o.Version.String()},
		"manifest": {o.Manifest.String()}, "part": {strconv.Itoa(int(o.Part))},
	}
	return persist(ctx, func() error {
		_, _, err := s.API.Raw(ctx, adminclient.Request{Method: http.MethodPost, Operation: "ImportBlock", Query: query, Octets: plain})
		return err
	})
}

// reference keeps blocks for an owner, and returns those that cannot be read. If there are
// any it may have kept none.
func (s Store) reference(ctx context.Context, o blockapi.Owner, hashes []object.Hash) (missing []object.Hash, err error) {
	done, err := call[adminapi.ReferencedBlocks](ctx, s, "ReferenceBlocks", adminapi.BlocksReference{
		Owner: adminapi.BlockOwner{
			Bucket: o.Bucket, Key: o.Key, Version: o.Version.String(), Manifest: o.Manifest.String(), Part: o.Part,
		}, Hashes: hashes, Read: true,
	})
	if err != nil || done.Complete {
		return nil, err
	}
	if len(done.Missing) == 0 { // too few copies of some, or an admin service that does not say which
		return hashes, nil
	}
	return done.Missing, nil
}

// listPage reads a row that lists blocks. Errors: errGone.
func (s Store) listPage(ctx context.Context, l *list, page int) (*adminapi.Row, error) {
	rows, err := s.rows(ctx, []adminapi.RowName{l.pageName(page)}, false)
	if err != nil {
		return nil, err
	}
	if rows[0] == nil {
		return nil, errGone
	}
	return rows[0], nil
}

// missing reports whether the store said that it does not have what it was asked
// for.
func missing(err error) bool {
	e, ok := errors.AsType[*adminclient.Error](err)
	return ok && e.Missing()
}
