// Package backups is the server side of hangar backup and hangar restore. It exports and imports
// rows and blocks in their stored form, keeps a record of each destination, and schedules the
// backups of the configured ones.
package backups

import (
	"context"
	"encoding/json"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Service exports and imports rows and blocks. Safe for concurrent use.
type Service struct {
	// Rows is nil if the process cannot reach the metadata service.
	Rows metaapi.Rows
	// SurvivingRows is the source of exports. If the cluster's consistency mode allows it, it reads
	// from a single replica, so that a backup works after most replicas were lost.
	SurvivingRows metaapi.Rows
	// Blocks is nil if the process cannot reach the block service.
	Blocks blockapi.Store
	// OnlyOnDownNodes reports whether a replica of a block is down, and all others lack the block.
	OnlyOnDownNodes func(context.Context, object.Hash) bool
	// View returns the current control state.
	View func() *control.View
	// MissingKey names the root key that the cluster lacks to decrypt data with the given key. It
	// returns "" if the data can be decrypted.
	MissingKey func(sealkey.ID) string
	// Pages speeds up restores of objects with many versions.
	Pages *versions.PageCache
	Now   func() time.Time
	// Confirm is as in versions.Store.
	Confirm func(context.Context) (time.Time, error)
	// Certain is Now, but fails while the clock is in doubt. If it is nil, Now is trusted.
	Certain func() (time.Time, error)
	// Requested has a capacity of 1, and wakes this process's runner after a request. It may be nil.
	Requested chan struct{}

	unsaved unsavedRuns
	plans   unsavedPlans
}

// document is a metadata row that holds a T as JSON. A missing row stands for the zero T.
type document[T any] struct{ key, title string }

func (d document[T]) row() metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: metaapi.LogBucket("backups"), Key: d.key}
}

// decode takes the results of Rows.Get.
func (d document[T]) decode(row metaapi.Row, err error) (v T, _ error) {
	if err == nil && row.Value != nil {
		err = fault.Wrap(fault.Corrupt, json.Unmarshal(row.Value.Body, &v), "%s", d.title)
	}
	return v, err
}

// update modifies the document by compare-and-set, so change may run several times.
func (d document[T]) update(ctx context.Context, rows metaapi.Rows, change func(*T) error) error {
	_, err := rows.Update(ctx, d.row(), func(row metaapi.Row) (*metaapi.Value, error) {
		v, err := d.decode(row, nil)
		if err == nil {
			err = change(&v)
		}
		if err != nil {
			return nil, err
		}
		body, err := json.Marshal(v)
		return &metaapi.Value{Head: []byte("{}"), Body: body}, err
	})
	return err
}
