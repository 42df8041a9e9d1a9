package backups

import (
	"slices"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// RecordsAfter returns the page of sorted control state records that follows a key.
func RecordsAfter(all []control.Record, after string) (page []control.Record, more bool) {
	all = slices.DeleteFunc(all, func(r control.Record) bool { return r.Key <= after })
	n := 0
	for size := 0; n < len(all) && size < 2*responseBytes; n++ {
		size += len(all[n].Key) + len(all[n].Value)
	}
	return all[:n], n < len(all)
}

// Unnamed returns the buckets that have neither a global nor a local alias.
func (s *Service) Unnamed(ids []object.BucketID) []object.BucketID {
	v := s.View()
	return slices.DeleteFunc(slices.Clone(ids), func(id object.BucketID) bool {
		return len(v.GlobalAliases(id)) > 0 || len(v.LocalAliases(id)) > 0
	})
}
