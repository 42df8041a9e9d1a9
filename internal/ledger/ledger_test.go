package ledger

import (
	"encoding/json"
	"reflect"
	"sync"
	"testing"
)

var (
	copied     = Outcome{Done, "copied"}
	excluded   = Outcome{Skipped, "excluded"}
	unreadable = Outcome{Failed, "unreadable"}
)

func TestOnlyFailedItemsFailTheJob(t *testing.T) {
	var l Ledger
	l.Record(copied, Item{Name: "a"})
	l.Record(excluded, Item{Name: "b"})
	l.Add(Group{Outcome: unreadable})
	if err := l.Report().Err(); err != nil {
		t.Fatal(err)
	}
	l.Record(unreadable, Item{Name: "c", Detail: "bad sector"})
	if err := l.Report().Err(); err == nil || err.Error() != "1 unreadable (c: bad sector)" {
		t.Fatalf("got %v", err)
	}
}

func TestCountsStayExactBeyondTheNamedItems(t *testing.T) {
	var l Ledger
	var wait sync.WaitGroup
	for range 3 * MaxNamed {
		wait.Go(func() { l.Record(unreadable, Item{Name: "a", Bytes: 2}) })
	}
	wait.Wait()
	l.Add(l.Report()...)
	if g := l.Report().Of(unreadable); g.Count != 6*MaxNamed || g.Bytes != 12*MaxNamed || len(g.Names()) != MaxNamed {
		t.Fatalf("%d items, %d bytes, %d names", g.Count, g.Bytes, len(g.Items))
	}
}

func TestReportRoundTripsThroughJSON(t *testing.T) {
	var l Ledger
	l.Record(unreadable, Item{Name: "a", Detail: "bad sector"})
	l.Record(copied, Item{Name: "b", Bytes: 7})
	text, err := json.Marshal(l.Report())
	if err != nil {
		t.Fatal(err)
	}
	var got Report
	if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got, l.Report()) || got[0].Outcome != copied {
		t.Fatalf("%s became %+v: %v", text, got, err)
	}
}
