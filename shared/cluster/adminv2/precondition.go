package adminv2

// The headers with which a client makes a change depend on the state that it has read.
const (
	// HeaderRevision, in a response, names the state of buckets, keys, tokens, policies and the staged
	// layout that the response includes.
	HeaderRevision = "X-Hangar-Revision"
	// HeaderIfRevision, in a request, repeats a HeaderRevision. If the subject of the change has changed
	// since, the request changes nothing, and fails with status 412 and CodeOutdated.
	HeaderIfRevision = "X-Hangar-If-Revision"
)

// CodeOutdated is the error code of a request whose HeaderIfRevision is outdated.
const CodeOutdated = "OutdatedRevision"
