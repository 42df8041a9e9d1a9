package backups

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxUnfinished limits the restores that are recorded as unfinished.
const maxUnfinished = 32

// restoresDocument is not part of backups.
var restoresDocument = document[adminapi.Restores]{"restores", "the record of restores"}

// Restores returns the cluster's record of the restores into it.
func (s *Service) Restores(ctx context.Context) (*adminapi.Restores, error) {
	if s.Rows == nil {
		return &adminapi.Restores{}, nil
	}
	all, err := restoresDocument.decode(s.SurvivingRows.Get(ctx, restoresDocument.row()))
	return &all, err
}

// TrackRestore records that a restore begins or has finished. Either argument may be nil. Errors: Invalid.
func (s *Service) TrackRestore(ctx context.Context, begin, finish *adminapi.Restore) error {
	this := cmp.Or(begin, finish)
	if this == nil || s.Rows == nil {
		return nil
	}

	const maxBytes = 4096
	if len(this.Cluster)+len(this.Source)+len(this.Bucket)+len(this.Prefix) > maxBytes {
		return fault.New(fault.Invalid, "the source and the prefix of a restore have more than %d bytes", maxBytes)
	}

	return restoresDocument.update(ctx, s.Rows, func(all *adminapi.Restores) error {
		all.Unfinished = slices.DeleteFunc(all.Unfinished, func(r adminapi.Restore) bool {
			return this.Bucket == "" || r.Bucket == this.Bucket && strings.HasPrefix(r.Prefix, this.Prefix)
		})
		switch {
		case begin != nil && len(all.Unfinished) < maxUnfinished: // the earlier entries already protect the backups
			all.Unfinished = append(all.Unfinished, *this)
		case begin == nil && this.Bucket == "" && this.Cluster != s.View().Cluster.ID:
			all.From = this.Cluster
		}
		return nil
	})
}
