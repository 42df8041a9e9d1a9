package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// maxUnfinished limits the restores that are recorded as unfinished.
const maxUnfinished = 32

// restoresRow is the key of the row that holds an adminapi.Restores. It is not part of backups.
var restoresRow = metaapi.RowKey{Table: metaapi.Logs, Bucket: metaapi.LogBucket("backups"), Key: "restores"}

// recordsRestores reports whether every metadata node knows the table of restoresRow.
func (s *Service) recordsRestores() bool {
	return s.Rows != nil && s.View().Cluster.Level >= feature.Replicas
}

// Restores returns the cluster's record of the restores into it.
func (s *Service) Restores(ctx context.Context) (*adminapi.Restores, error) {
	if !s.recordsRestores() {
		return &adminapi.Restores{}, nil
	}
	row, err := s.SurvivingRows.Get(ctx, restoresRow)
	if err != nil {
		return nil, err
	}
	return decodeRestores(row)
}

// TrackRestore records that a restore begins or has finished. Either argument may be nil. Errors: Invalid.
func (s *Service) TrackRestore(ctx context.Context, begin, finish *adminapi.Restore) error {
	this := cmp.Or(begin, finish)
	if this == nil || !s.recordsRestores() {
		return nil
	}
	const maxBytes = 4096
	if len(this.Cluster)+len(this.Source)+len(this.Bucket)+len(this.Prefix) > maxBytes {
		return fault.New(fault.Invalid, "the source and the prefix of a restore have more than %d bytes", maxBytes)
	}
	_, err := s.Rows.Update(ctx, restoresRow, func(row metaapi.Row) (*metaapi.Value, error) {
		all, err := decodeRestores(row)
		if err != nil {
			return nil, err
		}
		all.Unfinished = slices.DeleteFunc(all.Unfinished, func(r adminapi.Restore) bool {
			return this.Bucket == "" || r.Bucket == this.Bucket && strings.HasPrefix(r.Prefix, this.Prefix)
		})
		switch {
		case begin != nil && len(all.Unfinished) < maxUnfinished: // the earlier entries already protect the backups
			all.Unfinished = append(all.Unfinished, *this)
		case begin == nil && this.Bucket == "" && this.Cluster != s.View().Cluster.ID:
			all.From = this.Cluster
		}
		body, err := json.Marshal(all)
		return &metaapi.Value{Head: []byte("{}"), Body: body}, err
	})
	return err
}

func decodeRestores(row metaapi.Row) (*adminapi.Restores, error) {
	all := &adminapi.Restores{}
	if row.Value == nil {
		return all, nil
	}
	return all, fault.Wrap(fault.Corrupt, json.Unmarshal(row.Value.Body, all), "the record of restores")
}
