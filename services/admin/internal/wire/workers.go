package wire

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// DescribeWorker writes a worker as it is at now.
func DescribeWorker(w nodeapi.Worker, now time.Time) adminv2.WorkerInfo {
	info := adminv2.WorkerInfo{
		ID: w.ID, Name: w.Name, State: adminv2.WorkerState{State: w.State, Rest: w.Rest}, Errors: w.Errors, ConsecutiveErrors: w.ConsecutiveErrors,
		Progress: NilIfZero(w.Progress), Tranquility: w.Tranquility, QueueLength: w.QueueLength, PersistentErrors: w.PersistentErrors, Freeform: NonNil(w.Notes),
		PeriodSecs: w.Period.Seconds(), LastProgress: NilIfZero(w.LastProgress), LastCompleted: NilIfZero(w.LastCompleted),
	}
	if !w.NextRun.IsZero() {
		info.NextRun = &w.NextRun
	}
	if w.LastError != "" {
		info.LastError = &adminv2.WorkerError{Message: w.LastError, SecsAgo: SecondsBetween(w.LastErrorAt, now)}
	}
	return info
}

// SecondsBetween is never negative: clocks of nodes differ.
func SecondsBetween(from, to time.Time) int64 { return int64(max(to.Sub(from), 0) / time.Second) }
