package audit

// The kinds of requests in the request record. One request may be of several kinds.
const (
	KindFailed  = "failed"
	KindDenied  = "denied"
	KindSlow    = "slow"
	KindDeleted = "deleted"
)

// Timing says where the time of a request went. Its parts may overlap. It is a stored format.
type Timing struct {
	QueueMicros    int64      `json:"queueMicros,omitempty" jsonschema:"the wait for a request slot of the gateway"`
	BodyMicros     int64      `json:"bodyMicros,omitempty" jsonschema:"the wait for the client to send the body"`
	NodesMicros    int64      `json:"nodesMicros,omitempty" jsonschema:"the time during which at least one call to a node was running"`
	ResponseMicros int64      `json:"responseMicros,omitempty" jsonschema:"the time from the response's headers to its end"`
	Nodes          []NodeTime `json:"nodes,omitempty" jsonschema:"the longest wait first"`
}

// NodeTime sums up the calls of a request to one service of one node. It is a stored format.
type NodeTime struct {
	Node       string `json:"node"`
	Service    string `json:"service"`
	Calls      int32  `json:"calls"`
	Failed     int32  `json:"failed,omitempty"`
	Unanswered int32  `json:"unanswered,omitempty" jsonschema:"calls that timed out, or for which other nodes completed a quorum first"`
	Micros     int64  `json:"micros" jsonschema:"the sum of the waits"`
	// LongestMicros is the longest wait, and Operation its RPC.
	LongestMicros int64  `json:"longestMicros"`
	Operation     string `json:"operation"`
}
