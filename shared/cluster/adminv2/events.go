package adminv2

import "time"

// EventRoutes is the answer of ListEventRoutes.
type EventRoutes struct {
	// Targets names the event targets that are configured in the admin processes.
	Targets []string     `json:"targets"`
	Routes  []EventRoute `json:"routes"`
}

// EventRoute describes the queue of event notifications from one bucket to one target.
type EventRoute struct {
	BucketID BucketID `json:"bucketId"`
	Aliases  []string `json:"globalAliases"`
	Name     string   `json:"name,omitempty" jsonschema:"the bucket's name in events, even if the bucket was deleted; or the name of an audit log"`
	Target   string   `json:"target"`
	Ended    bool     `json:"ended,omitempty" jsonschema:"whether the notification was removed, or the bucket deleted"`
	Known    bool     `json:"known" jsonschema:"whether some admin process can send to the target"`
	Waiting  int64    `json:"waiting" jsonschema:"events that are queued for the target"`
	// Oldest is the time of the oldest waiting event.
	Oldest    time.Time `json:"oldest,omitzero"`
	OldestKey string    `json:"oldestKey,omitempty" jsonschema:"the object of that event"`
	Problem   string    `json:"problem,omitempty" jsonschema:"why delivery fails"`
}

// TestEvent is the body of SendTestEvent.
type TestEvent struct {
	Target string `json:"target" jsonschema:"its name, with its kind in front if several have it: webhook:orders"`
}

// Done is an empty response.
type Done struct{}

// EventsToDrop is the body of DropEvents.
type EventsToDrop struct {
	Target string `json:"target" jsonschema:"the target's name, with its kind in front if several have the name: webhook:orders"`
	Bucket string `json:"bucket" jsonschema:"the bucket's id or name, as in ListEventRoutes"`
	Key    string `json:"key,omitempty" jsonschema:"only the events of this object; all without it"`
}

// DroppedEvents is the answer of DropEvents.
type DroppedEvents struct {
	Dropped int  `json:"dropped"`
	More    bool `json:"more" jsonschema:"whether another call has to drop the rest"`
}
