package adminv2

import (
	"time"
)

// ClusterHistory holds time series for the last day, oldest value first. A value is null if no
// sample was taken.
type ClusterHistory struct {
	Begin       time.Time `json:"begin" jsonschema:"start of the first step"`
	StepSeconds int       `json:"stepSeconds"`
	LastSeconds int       `json:"lastSeconds" jsonschema:"how much of the last step has passed"`

	Requests       []*int64 `json:"requests" jsonschema:"requests in each step"`
	FailedRequests []*int64 `json:"failedRequests" jsonschema:"requests with a status of 500 or above"`
	BytesIn        []*int64 `json:"bytesIn" jsonschema:"bytes of request bodies"`
	BytesOut       []*int64 `json:"bytesOut" jsonschema:"bytes of response bodies"`
	TimedRequests  []*int64 `json:"timedRequests,omitempty" jsonschema:"requests with at most 1 MiB of content, except long polls"`
	TimedMicros    []*int64 `json:"timedMicros,omitempty" jsonschema:"total duration of the timed requests, in microseconds"`
	UsedBytes      []*int64 `json:"usedBytes" jsonschema:"disk usage of the nodes, including replicas"`
	Objects        []*int64 `json:"objects" jsonschema:"for a zone or node, the replicas that it stores"`
	StoredBytes    []*int64 `json:"storedBytes" jsonschema:"size of objects before replication; only for the whole cluster"`

	Places []PlaceNow `json:"places"`
}

// PlaceNow is a node with its current request rate and throughput.
type PlaceNow struct {
	Place
	RequestsPerSecond *float64 `json:"requestsPerSecond" jsonschema:"null unless the node is a running gateway"`
	BytesInPerSecond  *float64 `json:"bytesInPerSecond"`
	BytesOutPerSecond *float64 `json:"bytesOutPerSecond"`
}

// Place identifies a node. A gateway is identified by its address, which stays the same when the
// process restarts.
type Place struct {
	ID      string `json:"id"`
	Service string `json:"service"`
	Zone    string `json:"zone"`
	Name    string `json:"name"`
}
