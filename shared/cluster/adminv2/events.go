package adminv2

import "time"

// EventRoutes is the answer of ListEventRoutes.
type EventRoutes struct {
	// Targets are those that admin processes can send to.
	Targets []string     `json:"targets"`
	Routes  []EventRoute `json:"routes"`
}

// EventRoute is what a target is to hear of in a bucket.
type EventRoute struct {
	BucketID BucketID `json:"bucketId"`
	Aliases  []string `json:"globalAliases"`
	Target   string   `json:"target"`
	Known    bool     `json:"known" jsonschema:"whether some admin process can send to the target"`
	Waiting  int64    `json:"waiting" jsonschema:"events that the target has not taken yet"`
	// Oldest is when the first of them happened.
	Oldest  time.Time `json:"oldest,omitzero"`
	Problem string    `json:"problem,omitempty" jsonschema:"why the target has not taken them"`
}

// TestEvent is the body of SendTestEvent.
type TestEvent struct {
	Target string `json:"target" jsonschema:"its name, with its kind in front if several have it: webhook:orders"`
}

// Done is an answer that says nothing more.
type Done struct{}
