package adminv2

import "time"

// The severities of a Problem.
const (
	// SeverityCritical means that some data cannot be read or written.
	SeverityCritical = "critical"
	// SeverityError means that requests succeed, but the cluster is degraded.
	SeverityError = "error"
	// SeverityWarning means that the cluster is healthy, but needs attention.
	SeverityWarning = "warning"
)

// Problem is an entry in the list of current problems. Name and Subject together identify it.
type Problem struct {
	Name     string    `json:"name" jsonschema:"the kind of problem, such as node-down; stable across releases"`
	Subject  string    `json:"subject,omitempty" jsonschema:"the affected node or host; absent for the whole cluster"`
	Severity string    `json:"severity" jsonschema:"critical (some data cannot be read or written), error (the cluster is degraded) or warning"`
	Since    time.Time `json:"since" jsonschema:"when the problem began, or when this admin process first saw it"`
	Message  string    `json:"message" jsonschema:"the findings, one per line"`
	NextStep string    `json:"nextStep"`
}

// AlertDelivery is the result of sending a test message to one destination.
type AlertDelivery struct {
	Destination string `json:"destination" jsonschema:"the scheme and host of the URL"`
	Error       string `json:"error,omitempty" jsonschema:"absent if the destination accepted the message"`
	Confirmed   bool   `json:"confirmed,omitempty" jsonschema:"whether the answer is the one that the service documents for a delivery"`
}
