package objects

import (
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

// Caller says on whose behalf operations run.
type Caller struct {
	// Scope applies to the row operations. Without an Admission, they all fail.
	metaapi.Scope
	// Occasion is the cause that event notifications report. It may be nil.
	Occasion *events.Occasion
	// Origin is the bucket from which the writes are replicated, if any.
	Origin replication.Identity
}

// Internal returns the Caller for the cluster's own work.
func Internal() Caller { return Caller{Scope: metaapi.Scope{Admission: metaapi.Internal}} }

// Provider gives each caller its Store.
type Provider interface {
	For(Caller) Store
}

// Session implements Store for one Caller. It is safe for concurrent use, and needs no closing.
// Each of its parts has one job, and uses only the parts above it and those of the Service.
type Session struct {
	storage   storage
	quotas    quotas
	streamer  streamer
	committer committer

	reader
	alterer
	deleter
	replicaReceiver
	putter
	copier
	uploader
	completer
	lister
	forceDeleter
	reencrypter
	rewinder
}
