package adminv2

import "hangar.example/hangar.git/shared/domain/object"

// Service is how far the change of one service has come.
type Service struct {
	Service         string `json:"service"`
	Epoch           uint64 `json:"epoch"`
	Phase           Phase  `json:"phase"`
	PartitionsTotal int    `json:"partitionsTotal"`
	PartitionsDone  int    `json:"partitionsDone"`
	ItemsDone       int64  `json:"itemsDone"`
	ItemsTotal      int64  `json:"itemsTotal"`
	BytesDone       int64  `json:"bytesDone"`
	BytesTotal      int64  `json:"bytesTotal"`
	// EstimateSeconds is nil when nobody can tell.
	EstimateSeconds *int64    `json:"estimateSeconds"`
	WaitingFor      []Waiting `json:"waitingFor"`
}

// Phase is how far the change of a ring has come.
type Phase string

// The phases, in order.
const (
	// Fencing: until majorities have adopted the joint epoch, so that nothing
	// is acknowledged in the one before.
	Fencing Phase = "fencing"
	// Marking: until majorities have told their low marks (rows only).
	Marking Phase = "marking"
	// Copying: until all is where the next assignment wants it.
	Copying Phase = "copying"
	// Ending: all is in place; the ring is about to end.
	Ending Phase = "ending"
)

// Waiting names a node that the change waits for.
type Waiting struct {
	Node object.NodeID `json:"node"`
	// Reason says what for, and what went wrong if anything did.
	Reason string `json:"reason"`
	// Partitions is how many wait.
	Partitions int `json:"partitions"`
}

// Duty is what a storage node is needed for.
type Duty string

// The duties of a storage node.
const (
	// DutyNone: it holds nothing that is needed and may be switched off.
	DutyNone Duty = "none"
	// DutyServing: it is a member of the layout.
	DutyServing Duty = "serving"
	// DutyJoining: it has a role and takes its data over.
	DutyJoining Duty = "joining"
	// DutyLeaving: it must stay until what it holds is elsewhere and the others
	// know.
	DutyLeaving Duty = "leaving"
)
