package replication_test

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
)

// TestProgress checks that a version is never reported as Completed while its replication may still
// wait for a pending change, a retry or a comparison of the buckets.
func TestProgress(t *testing.T) {
	const round = 2
	now := time.Now()
	compared := &replication.Comparison{Round: round}
	thorough := func(round uint64, after string, began time.Time) *replication.Comparison {
		return &replication.Comparison{Round: round, Thorough: true, After: after, Began: began}
	}

	for name, c := range map[string]struct {
		state            replication.State
		waiting, refused string // version ids
		gap              bool
		want             string
	}{
		"done":                       {state: replication.State{Compared: compared}, want: "COMPLETED"},
		"waits":                      {state: replication.State{Compared: compared}, waiting: "v", want: "PENDING"},
		"refused":                    {state: replication.State{Compared: compared}, refused: "v", want: "FAILED"},
		"other versions":             {state: replication.State{Compared: compared, Retry: now}, waiting: "u", refused: "w", want: "COMPLETED"},
		"changes were left out":      {state: replication.State{Compared: compared}, waiting: "u", gap: true, want: "PENDING"},
		"never compared":             {want: "PENDING"},
		"compared by older rules":    {state: replication.State{Compared: &replication.Comparison{Round: 1}}, want: "PENDING"},
		"compared in another mode":   {state: replication.State{Compared: compared, Mode: replication.History}, want: "PENDING"},
		"the comparison is to come":  {state: replication.State{Compared: compared, Comparing: thorough(round, "j", now)}, want: "PENDING"},
		"the comparison has passed":  {state: replication.State{Comparing: thorough(round, "k", now)}, want: "COMPLETED"},
		"an outdated one has passed": {state: replication.State{Comparing: thorough(1, "k", now)}, want: "PENDING"},
		"newer than the comparison":  {state: replication.State{Comparing: thorough(round, "j", now.Add(-time.Hour))}, want: "COMPLETED"},
		"the weekly comparison":      {state: replication.State{Compared: compared, Comparing: compared}, want: "COMPLETED"},
		"only the latest are copied": {state: replication.State{Mode: replication.Latest}},
	} {
		ctx := t.Context()
		r := replication.Route{Rows: metatest.NewRows(), Bucket: object.BucketID{1}, Target: replication.NewID(nil)}
		err := r.Save(ctx, c.state, func(*replication.State) bool { return true })
		if err == nil && c.waiting != "" {
			note, _ := outbox.Leave(r.Waiting().Reader, 0, replication.Change{Kind: replication.Made, Version: c.waiting})
			key, value := metaapi.NoteRow(record.ObjectKey(r.Bucket, "k"), register.Tag{Time: 1}, note)
			_, err = r.Rows.Put(ctx, key, value)
		}
		if err == nil && c.refused != "" {
			err = r.Refuse(ctx, "k", replication.Change{Kind: replication.Made, Version: c.refused}, "no")
		}
		if err != nil || c.gap && !(&outbox.Meter{Rows: r.Rows, Most: 1}).Full(ctx, r.Bucket, r.Waiting().Reader) {
			t.Fatal(name, err)
		}

		if got, err := r.Progress(ctx, &replication.Original{Key: "k", Version: "v", Modified: now}, round); got.String() != c.want || err != nil {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
}
