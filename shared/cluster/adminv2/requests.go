package adminv2

import (
	"time"

	"hangar.example/hangar.git/shared/rows/audit"
)

// Requests is the response of ListRequests.
type Requests struct {
	Entries []audit.Entry `json:"entries" jsonschema:"newest first"`
	Next    time.Time     `json:"next,omitzero" jsonschema:"pass it as until to search further back; absent at the end of the record"`
	Gaps    []RequestGap  `json:"gaps,omitempty" jsonschema:"what the record lacks of the searched period"`
	// Hosts has the host names of the nodes that the entries name.
	Hosts    map[string]string `json:"hosts,omitempty" jsonschema:"the host name of each known node in the entries, by node id"`
	Warnings []string          `json:"warnings,omitempty" jsonschema:"the parts of the record that could not be searched"`
}

// RequestGap says that a section of the request record lacks requests.
type RequestGap struct {
	Section      string    `json:"section" jsonschema:"deleted, failed, slow, anonymous or routine"`
	Dropped      int64     `json:"dropped,omitempty" jsonschema:"requests that gateways left out, because of a rate or memory limit"`
	PrunedBefore time.Time `json:"prunedBefore,omitzero" jsonschema:"the size limit has removed the entries before this time"`
}

// WatchedRequests is the response of WatchRequests.
type WatchedRequests struct {
	Watch    string            `json:"watch" jsonschema:"pass it to the next call, within 15 seconds"`
	Entries  []audit.Entry     `json:"entries" jsonschema:"the requests that ended since the previous call, oldest first"`
	Skipped  int64             `json:"skipped,omitempty" jsonschema:"matching requests that are left out, because there were too many"`
	Hosts    map[string]string `json:"hosts,omitempty" jsonschema:"the host name of each known node in the entries, by node id"`
	Warnings []string          `json:"warnings,omitempty" jsonschema:"the gateways whose requests may be missing"`
}
