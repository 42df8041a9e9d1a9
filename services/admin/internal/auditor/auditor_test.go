package auditor

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/usage"
)

func text(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

func TestChangesHaveNoSecrets(t *testing.T) {
	for _, c := range []struct{ key, before, after, want string }{
		{"key.GK1", `{"id":"GK1","name":"a","secret":"s3cr3t-1"}`, `{"id":"GK1","name":"a","secret":"s3cr3t-2","former":{"secret":"s3cr3t-1","until":"noon"}}`,
			`[{"record":"key.GK1","field":"former","after":{"secret":"(hidden)","until":"noon"}},{"record":"key.GK1","field":"secret","before":"(hidden)","after":"(hidden)"}]`},
		{"token.1", `{"hash":[1,2]}`, ``, `[{"record":"token.1","field":"hash","before":"(hidden)"}]`},
		{"bucket.1", `{"maxBytes":9007199254740993}`, `{"remotes":[{"endpoint":"https://u:s3cr3t@h/","secret":"s3cr3t"}]}`,
			`[{"record":"bucket.1","field":"maxBytes","before":9007199254740993},{"record":"bucket.1","field":"remotes","after":[{"endpoint":"https://(hidden)@h/","secret":"(hidden)"}]}]`},
		{"newkind", ``, `{"harmless":"s3cr3t"}`, `[{"record":"newkind","field":"harmless","after":"(hidden)"}]`},
		{"layout", `{"version":1,"meta":{"a":1}}`, `{"version":2,"meta":{"a":2}}`, `[{"record":"layout","field":"version","before":1,"after":2}]`},
		{"leader", ``, `{"node":"1"}`, `null`},
	} {
		w := written{c.key, json.RawMessage(c.before), json.RawMessage(c.after)}
		if got := text(w.changes()); got != c.want {
			t.Errorf("%s:\n%s, want\n%s", c.key, got, c.want)
		}
	}

	if got := text(input(map[string]any{"id": "1", "body": map[string]any{"secretAccessKey": "s3cr3t", "name": nil}})); got != `{"body":{"secretAccessKey":"(hidden)"},"id":"1"}` {
		t.Error(got)
	}
	if got := input(strings.Repeat("x", maxValue)); got != tooLong {
		t.Errorf("%.20s", got)
	}
}

// TestEntriesOutliveTheProcess: a change made while the metadata service is unavailable is logged
// exactly once after a crash, and the spool file is then removed.
func TestEntriesOutliveTheProcess(t *testing.T) {
	view := &control.View{Cluster: catalog.Cluster{Level: feature.Oldest}}
	o := Options{
		Rows: metatest.NewRows(), View: func() *control.View { return view }, Dir: t.TempDir(), Stored: func(object.BucketID) {},
		Now: time.Now, Log: slog.New(slog.DiscardHandler),
	}
	change := func(a *Auditor, operation string) {
		ctx, r := a.Begin(t.Context(), audit.Entry{Operation: operation})
		r.End(ctx, 200, "")
	}
	change(New(o), "UpdateClusterLayout")
	second := New(o)
	change(second, "RevertClusterLayout")
	view.Layout = &catalog.Layout{Meta: layout.Ring{Assign: [][]uint16{{0}}}}
	change(second, "ApplyClusterLayout")
	if _, err := os.Stat(second.spoolPath()); err == nil {
		t.Error("the spool file is still there")
	}

	all, _, err := audit.Changes.Read(t.Context(), o.Rows, audit.Filter{}, "")
	if err != nil || len(all) != 3 || all[0].Operation != "UpdateClusterLayout" || all[2].Operation != "ApplyClusterLayout" {
		t.Errorf("got %+v, %v; want 3 entries from UpdateClusterLayout to ApplyClusterLayout", all, err)
	}
}

// TestPrunerSchedule: the Pruner runs daily without requests and hourly with them, and removes expired
// entries.
func TestPrunerSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := &control.View{Cluster: catalog.Cluster{Level: feature.Oldest}, Layout: &catalog.Layout{Meta: layout.Ring{Assign: [][]uint16{{0}}}}}
		a := New(Options{
			Rows: metatest.NewRows(), View: func() *control.View { return view }, Stored: func(object.BucketID) {}, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		})
		ctx, r := a.Begin(t.Context(), audit.Entry{Operation: "CreateKey"})
		r.End(ctx, 200, "")
		var requests, counted atomic.Int64
		k := &Pruner{Auditor: a, Days: map[audit.Log]int{audit.Changes: 2}, Bytes: 1 << 20, Requests: requests.Load, Stored: func(context.Context) ([]usage.Line, error) {
			counted.Add(1)
			return []usage.Line{{StoredBytes: 7}}, nil
		}}
		go k.Run(t.Context())

		after := func(d time.Duration, wantCounted int64, wantEntries int) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			all, _, err := audit.Changes.Read(t.Context(), a.o.Rows, audit.Filter{}, "")
			if n := counted.Swap(0); n != wantCounted || len(all) != wantEntries || err != nil {
				t.Errorf("buckets were counted %d times, %d entries are left, %v", n, len(all), err)
			}
		}

		after(12*time.Hour, 0, 1)
		requests.Add(1)
		after(12*time.Hour, 1, 1)
		after(2*day, 2, 0)
		report, err := usage.Report(t.Context(), a.o.Rows, usage.Query{Step: usage.Day, From: time.Now().Add(-time.Hour), Until: time.Now()})
		if err != nil || len(report) != 1 || report[0].StoredBytes != 7 {
			t.Errorf("got %+v, %v; want one entry with 7 stored bytes", report, err)
		}
	})
}
