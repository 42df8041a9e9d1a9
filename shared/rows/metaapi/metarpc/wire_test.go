package metarpc

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

var (
	self   = object.NodeID{1}
	tagA   = register.Tag{Time: 1_700_000_000_000_000, Node: 1 << 63, Seq: 1}
	tagB   = register.Tag{Time: 5, Node: 9}
	wanted = &register.Value{Head: []byte("head"), Body: []byte("body"), Count: 1, Bytes: 1 << 40}
)

// bothForms are a message as it stays in the process and as it leaves it.
func bothForms(t testing.TB, m rpc.Message) []rpc.Message {
	t.Helper()
	encoded, err := m.Encoded()
	if err != nil || m.Decoded == nil || encoded.Decoded != nil {
		t.Fatal(m, encoded, err)
	}
	return []rpc.Message{m, encoded}
}

// A replica within the process may keep what it is asked, but for the body.
func TestNearRequestIsItsOwn(t *testing.T) {
	v := *wanted
	v.Head = []byte("head")
	q := register.Request{Kind: register.Apply, Row: register.Row{Tag: tagA, Op: tagA, Value: &v}}
	m := (&Asked{Key: &metaapi.RowKey{Table: metaapi.Objects, Key: "k"}, Request: q}).Message()
	_, got, err := decodeRowRequest(self, m)
	if err != nil {
		t.Fatal(err)
	}
	v.Head[0], v.Bytes = 'x', 0
	if diff := cmp.Diff(wanted, got.Row.Value); diff != "" {
		t.Errorf("changed with the caller's (-want +got):\n%s", diff)
	}
}

func TestRowRequestRoundTrip(t *testing.T) {
	key := metaapi.RowKey{Table: metaapi.Parts, Bucket: object.BucketID{7}, Key: "k\xff\x00", Sub: "s"}
	tests := []register.Request{
		{Kind: register.Read, Epoch: 1},
		{Kind: register.Read, Epoch: 1, Admitted: 1 << 60},
		{Kind: register.Prepare, Epoch: 2, Ballot: tagA, AskOp: tagB},
		{Kind: register.Apply, Epoch: 3, Row: register.Row{Tag: tagA, Op: tagA, Value: wanted}},
		{Kind: register.Apply, Epoch: 3, Row: register.Row{Tag: tagA, Op: tagB}},
		{Kind: register.Swap, Epoch: 3, Ballot: tagB, Row: register.Row{Tag: tagA, Op: tagA, Value: wanted}},
		{Kind: register.Forget, Epoch: 1 << 60, Row: register.Row{Tag: tagB, Op: tagB}, Low: tagA},
	}
	for _, q := range tests {
		for from, omit := range map[BodyFrom]bool{{}: true, {All: true}: false, {Node: self}: false, {Node: object.NodeID{2}}: true} {
			q.OmitBody = false
			for _, m := range bothForms(t, (&Asked{&key, q, from}).Message()) {
				gotKey, got, err := decodeRowRequest(self, m)
				if err != nil {
					t.Fatal(err)
				}
				q.OmitBody = omit
				if diff := cmp.Diff(q, got); diff != "" || gotKey != key {
					t.Fatalf("key %+v, request (-want +got):\n%s", gotKey, diff)
				}
			}
		}
	}
}

func TestRowReplyRoundTrip(t *testing.T) {
	tests := []register.Reply{
		{Code: register.Held, Row: register.Row{Tag: tagA, Op: tagB, Value: wanted}, Promise: tagB},
		{Code: register.Held},
		{Code: register.Promised, Row: register.Row{Tag: tagA, Op: tagA, Value: &register.Value{Head: []byte("h")}}, BodyOmitted: true, Seen: true, SeenAt: tagB},
		{Code: register.Promised, Seen: true, SeenAt: tagB, Earlier: []register.Tag{tagA, {}}},
		{Code: register.Done, Replaced: []byte("old")},
		{Code: register.Refused, High: tagA},
		{Code: register.Old, Epoch: 8},
		{Code: register.Behind, Revision: 9},
	}
	for _, want := range tests {
		for _, m := range bothForms(t, rpc.Message{Decoded: &rowAnswer{want}}) {
			var got register.Reply
			if err := DecodeRow(m, &got); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("reply (-want +got):\n%s", diff)
			}
		}
	}
}

func TestScanRoundTrip(t *testing.T) {
	q := metaapi.ScanRequest{
		Epoch: 4, Admitted: 3, Table: metaapi.Objects, Bucket: object.BucketID{1}, Prefix: "p", Key: "k", Delimiter: "/",
		FromKey: "f\xff", FromSub: "s\x00", Limit: 10, MaxBytes: 1000, Current: true, Live: true,
	}
	m, err := encodeScanRequest(&q)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decodeScanRequest(m); err != nil || got != q {
		t.Fatalf("got %+v, %v", got, err)
	}
	r := metaapi.ScanReply{Epoch: 4, Exhausted: true, Rows: []metaapi.ScanRow{
		{Key: "a", Sub: "1", Tag: tagA, Head: []byte("h")},
		{Key: "a", Sub: "2", Tag: tagB, Deleted: true},
		{Key: "b/c", Tag: tagB, Head: []byte("h"), Folded: true},
	}}
	if m, err = encodeScanReply(&r); err != nil {
		t.Fatal(err)
	}
	for _, m := range bothForms(t, m) {
		got, err := decodeScanReply(m)
		if diff := cmp.Diff(r, got); diff != "" || err != nil {
			t.Fatalf("%v, reply (-want +got):\n%s", err, diff)
		}
	}
}

func TestRowsRoundTrip(t *testing.T) {
	keys := []metaapi.RowKey{{Table: metaapi.Items, Key: "k", Sub: "a"}, {Table: metaapi.Items, Key: "k", Sub: "b"}}
	asked := []Asked{
		{Key: &keys[0], Request: register.Request{Kind: register.Apply, Epoch: 3, Row: register.Row{Tag: tagA, Op: tagB, Value: wanted}}},
		{Key: &keys[1], Request: register.Request{Kind: register.Read, Epoch: 3}, BodyFrom: BodyFrom{Node: self}},
	}
	for _, m := range bothForms(t, RowsMessage(asked)) {
		rows, err := decodeRowsRequest(self, m)
		if err != nil || len(rows) != len(asked) {
			t.Fatal(rows, err)
		}
		for i, row := range rows {
			want := asked[i].Request
			want.OmitBody = i == 0
			if diff := cmp.Diff(want, row.Request); diff != "" || row.Key != keys[i] {
				t.Errorf("key %+v, request (-want +got):\n%s", row.Key, diff)
			}
		}
	}
	held := register.Reply{Code: register.Held, Row: register.Row{Tag: tagA, Op: tagB, Value: wanted}}
	lost := fault.Wrap(fault.Overloaded, context.Canceled, "busy")
	for _, m := range bothForms(t, rowsAnswer{{Reply: held}, {Err: context.Canceled}, {Err: lost}}.message()) {
		rows, err := DecodeRows(m, 3)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(held, rows[0].Reply); diff != "" {
			t.Errorf("reply (-want +got):\n%s", diff)
		}
		if !fault.Is(rows[1].Err, fault.Indeterminate) || !fault.Is(rows[2].Err, fault.Overloaded) || errors.Is(rows[2].Err, context.Canceled) {
			t.Errorf("got %v and %v", rows[1].Err, rows[2].Err)
		}
	}
}

// Rows that an answer has no room for are left out, in both forms.
func TestAnswersAreBounded(t *testing.T) {
	large := register.Reply{Code: register.Held, Row: register.Row{Tag: tagA, Op: tagA, Value: &register.Value{Body: make([]byte, maxAnswerBytes/2+1)}}}
	for _, m := range bothForms(t, rowsAnswer{{Reply: large}, {Reply: large}, {Reply: register.Reply{Code: register.Held}}}.message()) {
		rows, err := DecodeRows(m, 3)
		if err != nil || rows[0].Err != nil || !fault.Is(rows[1].Err, fault.Indeterminate) || rows[2].Err != nil {
			t.Error(rows[1].Err, err)
		}
	}
}

// A tag that no clock could go above must not get in.
func TestTagsAreBounded(t *testing.T) {
	for _, time := range []int64{-1, register.MaxTime + 1} {
		q := register.Request{Kind: register.Prepare, Ballot: register.Tag{Time: time}}
		m := bothForms(t, (&Asked{Key: &metaapi.RowKey{Table: metaapi.Objects}, Request: q}).Message())[1]
		if _, _, err := decodeRowRequest(self, m); !fault.Is(err, fault.Invalid) {
			t.Errorf("time %d: %v", time, err)
		}
	}
}

// Bytes from outside give an error or a message that is within bounds.
func FuzzDecode(f *testing.F) {
	q := register.Request{Kind: register.Apply, Row: register.Row{Tag: tagA, Op: tagB, Value: wanted}}
	f.Add(bothForms(f, (&Asked{&metaapi.RowKey{Table: metaapi.Objects, Key: "k"}, q, BodyFrom{All: true}}).Message())[1].Head)
	m, err := encodeScanReply(&metaapi.ScanReply{Rows: []metaapi.ScanRow{{Key: "k", Tag: tagA}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(bothForms(f, m)[1].Head)
	f.Fuzz(func(t *testing.T, b []byte) {
		m := rpc.Message{Head: b}
		if _, q, err := decodeRowRequest(self, m); err == nil {
			if q.Kind < register.Read || q.Kind > register.Swap || q.Ballot.Time > register.MaxTime {
				t.Errorf("accepted %+v", q)
			}
		}
		var r register.Reply
		if err := DecodeRow(m, &r); err == nil && (r.Code < register.Held || r.Code > register.Behind) {
			t.Errorf("accepted %+v", r)
		}
		if q, err := decodeScanRequest(m); err == nil && (q.Limit < 1 || q.Limit > metaapi.MaxScanRows) {
			t.Errorf("accepted %+v", q)
		}
		_, _ = decodeScanReply(m)
		_, _ = decodeRowsRequest(self, m)
		_, _ = DecodeRows(m, 1)
		_, _ = decodeIndexReply(m)
		_, _ = decodeCounters(m)
		_, _ = decodeCountersRequest(m)
	})
}

func TestInventoryRoundTrip(t *testing.T) {
	q := metaapi.InventoryRequest{Epoch: 3, After: []byte("r\x00k"), Limit: 5, MaxBytes: 100}
	q.Slices.AddPartition(255, 8)
	q.Slices.Add(0)
	m, err := encodeInventoryRequest(&q)
	if err != nil {
		t.Fatal(err)
	}
	got, err := decodeInventoryRequest(m)
	if diff := cmp.Diff(q, got); err != nil || diff != "" {
		t.Fatalf("%v (-want +got):\n%s", err, diff)
	}
	q.Limit = metaapi.MaxScanRows + 1
	if m, err = encodeInventoryRequest(&q); err != nil {
		t.Fatal(err)
	}
	if _, err := decodeInventoryRequest(m); !fault.Is(err, fault.Invalid) {
		t.Errorf("a limit out of bounds: %v", err)
	}
	r := metaapi.InventoryReply{Epoch: 3, Next: []byte("n"), Done: true, Total: 9, Rows: []metaapi.InventoryRow{
		{Key: metaapi.RowKey{Table: metaapi.Parts, Bucket: object.BucketID{7}, Key: "k\xff\x00", Sub: "s"}, Tag: tagA, Promised: tagB, Live: true, Size: 12},
		{Key: metaapi.RowKey{Table: metaapi.Objects, Key: "k"}, Promised: tagA},
	}}
	if m, err = encodeInventoryReply(&r); err != nil {
		t.Fatal(err)
	}
	back, err := decodeInventoryReply(m)
	if diff := cmp.Diff(r, back); err != nil || diff != "" {
		t.Fatalf("%v (-want +got):\n%s", err, diff)
	}
}

// TestLargestInventory: a full page passes the transport's limit of 1 MiB.
func TestLargestInventory(t *testing.T) {
	r := metaapi.InventoryReply{}
	for n := 0; n < metaapi.MaxInventoryBytes; n += metaapi.InventoryRowBytes + 1 {
		r.Rows = append(r.Rows, metaapi.InventoryRow{Key: metaapi.RowKey{Table: metaapi.Objects, Key: "k"}, Tag: tagA, Promised: tagA, Live: true, Size: 1 << 60})
	}
	m, err := encodeInventoryReply(&r)
	if err != nil || len(m.Head) > 1000<<10 {
		t.Errorf("%d bytes, %v", len(m.Head), err)
	}
}
