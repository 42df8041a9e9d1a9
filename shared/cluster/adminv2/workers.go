package adminv2

import (
	"encoding/json"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// WorkerState is encoded as a string, or as {"throttled": {"durationSecs": n}}.
type WorkerState struct {
	State nodeapi.WorkerState
	// Rest is how long a throttled worker pauses.
	Rest time.Duration
}

// WorkerStateSchema is the JSON schema of a WorkerState.
var WorkerStateSchema = &jsonschema.Schema{OneOf: []*jsonschema.Schema{
	{Type: "string", Enum: []any{string(nodeapi.Busy), string(nodeapi.Idle), string(nodeapi.Done)}},
	{Type: "object", Required: []string{"throttled"}, Properties: map[string]*jsonschema.Schema{
		"throttled": {Type: "object", Required: []string{"durationSecs"}, Properties: map[string]*jsonschema.Schema{
			"durationSecs": {Type: "number"},
		}},
	}},
}}

// MarshalJSON implements json.Marshaler.
func (w WorkerState) MarshalJSON() ([]byte, error) {
	if w.State == nodeapi.Throttled {
		return json.Marshal(map[string]map[string]float64{"throttled": {"durationSecs": w.Rest.Seconds()}})
	}
	return json.Marshal(w.State)
}

// UnmarshalJSON implements json.Unmarshaler.
func (w *WorkerState) UnmarshalJSON(b []byte) error {
	if json.Unmarshal(b, &w.State) == nil {
		return nil
	}
	var state struct {
		Throttled struct{ DurationSecs float64 }
	}
	if err := json.Unmarshal(b, &state); err != nil {
		return err
	}
	*w = WorkerState{State: nodeapi.Throttled, Rest: time.Duration(state.Throttled.DurationSecs * float64(time.Second))}
	return nil
}

// WorkerError is the last error of a worker.
type WorkerError struct {
	Message string `json:"message"`
	SecsAgo int64  `json:"secsAgo"`
}

// WorkerInfo describes a piece of background work.
type WorkerInfo struct {
	ID                uint64       `json:"id"`
	Name              string       `json:"name"`
	State             WorkerState  `json:"state"`
	Errors            int64        `json:"errors"`
	ConsecutiveErrors int64        `json:"consecutiveErrors"`
	LastError         *WorkerError `json:"lastError"`
	Tranquility       *int         `json:"tranquility"`
	Progress          *string      `json:"progress"`
	QueueLength       *int64       `json:"queueLength"`
	PersistentErrors  *int64       `json:"persistentErrors"`
	Freeform          []string     `json:"freeform"`
	// NextRun and the fields below extend Garage's API.
	NextRun       *time.Time `json:"nextRun,omitempty" jsonschema:"the next scheduled run"`
	PeriodSecs    float64    `json:"periodSecs,omitempty" jsonschema:"the regular time between runs"`
	LastProgress  *time.Time `json:"lastProgress,omitempty" jsonschema:"when the worker last finished a step, or else was started"`
	LastCompleted *time.Time `json:"lastCompleted,omitempty" jsonschema:"the end of the last successful run"`
}

// WhichWorkers is the body of ListWorkers.
type WhichWorkers struct {
	BusyOnly  bool `json:"busyOnly,omitempty"`
	ErrorOnly bool `json:"errorOnly,omitempty"`
}

// WhichWorker is the body of GetWorkerInfo.
type WhichWorker struct {
	ID *uint64 `json:"id"`
}

// WhichVariable is the body of GetWorkerVariable. An absent Variable selects all variables.
type WhichVariable struct {
	Variable *string `json:"variable,omitempty"`
}

// VariableChange is the body of SetWorkerVariable.
type VariableChange struct {
	Variable *string  `json:"variable"`
	Value    *string  `json:"value"`
	IfValues []string `json:"ifValues,omitempty" jsonschema:"the values that the client has seen; if a node has another one, nothing is changed, and the status is 412"`
}

// Variable is the answer of SetWorkerVariable.
type Variable struct {
	Variable string `json:"variable"`
	Value    string `json:"value"`
}
