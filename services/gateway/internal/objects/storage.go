package objects

import (
	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
)

// storage is the access to rows and blocks within one metaapi.Scope.
type storage struct {
	*settings
	rows     metaapi.ScopedRows
	versions versions.Store
	uploads  versions.Uploads
	streams  blockstream.Pipeline
	blocks   blockapi.Store
	// internal is the storage for the cluster's own work. Cleanups use it, because the caller's
	// permissions may have been revoked in the meantime.
	internal *storage
}

// bind makes all row operations of s use the given rows.
func (s *storage) bind(rows metaapi.ScopedRows) {
	s.rows = rows
	s.versions.Rows = &s.rows
	s.uploads.Rows = &s.rows
	s.streams = s.streams.WithRows(&s.rows)
}

// summaries returns read-only access to versions without their content.
func (s *storage) summaries() versions.Store {
	scope := s.rows.Scope()
	scope.Summaries = true
	store := s.versions
	store.Rows = scope.Bind(&s.rows)
	return store
}
