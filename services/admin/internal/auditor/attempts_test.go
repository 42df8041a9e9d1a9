package auditor

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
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
)

// TestAttemptsAreBounded checks that refused requests get a limited number of audit entries per
// hour, and do not displace the entries for sign-ins. The number of omitted refusals is recorded,
// also at shutdown.
func TestAttemptsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := &control.View{Cluster: catalog.Cluster{Level: feature.Oldest}, Layout: &catalog.Layout{Meta: layout.Ring{Assign: [][]uint16{{0}}}}}
		rows := metatest.NewRows()
		a := New(Options{Rows: rows, View: func() *control.View { return view }, Stored: func(object.BucketID) {}, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- a.Run(ctx) }()
		const attempts = 1000

		for _, addresses := range []int{1, attempts} {
			time.Sleep(time.Hour + time.Second)
			for i := range attempts {
				a.Attempt(audit.Entry{Operation: "ListKeys", Error: "AccessDenied", Actor: audit.Actor{Address: fmt.Sprint(i % addresses), Agent: strings.Repeat("ü", 5000)}})
			}
			a.Attempt(audit.Entry{Operation: "SignIn", Actor: audit.Actor{Key: "GK1"}})
		}
		synctest.Wait()
		stop()
		<-ended
		all, _, err := audit.Changes.Read(t.Context(), rows, audit.Filter{}, "")
		counts, leftOut := map[string]int{}, ""

		for _, e := range all {
			counts[e.Operation]++
			if len(e.Agent) > 200 {
				t.Fatalf("an agent of %d bytes", len(e.Agent))
			}
			if e.Operation == audit.OperationLeftOut {
				leftOut += text(e.Input)
			}
		}

		if err != nil || counts["ListKeys"] != perCaller+perHour || counts["SignIn"] != 2 || leftOut != `{"refusals":990,"signIns":0}{"refusals":950,"signIns":0}` {
			t.Errorf("got %v %s, %v; want capped ListKeys entries, 2 sign-ins, and 990 and 950 omitted refusals", counts, leftOut, err)
		}
	})
}
