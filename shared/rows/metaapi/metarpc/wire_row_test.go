package metarpc

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metapb"
)

// TestRowMessagesMatchTheSchema checks that the generated protobuf code decodes the output of
// the direct encoder, with a distinct value in each field.
func TestRowMessagesMatchTheSchema(t *testing.T) {
	at := func(n int64) (register.Tag, *metapb.Tag) {
		return register.Tag{Time: n, Node: uint64(n) << 50, Seq: uint8(n % 2)}, &metapb.Tag{Time: n, Node: uint64(n) << 50, Seq: uint32(n % 2)}
	}
	tag1, wire1 := at(1)
	tag2, wire2 := at(2)
	tag3, wire3 := at(3)
	tag4, wire4 := at(4)
	tag5, wire5 := at(5)
	tag6, wire6 := at(6)
	value := &register.Value{Head: bytes.Repeat([]byte("h"), 200), Count: -1, Bytes: 1 << 40}
	wireValue := &metapb.Value{Head: bytes.Repeat([]byte("h"), 200), Count: -1, Bytes: 1 << 40}
	bucket, node := object.BucketID{1, 2}, object.NodeID{3, 4}

	asked := Asked{
		Key: &metaapi.RowKey{Table: metaapi.Parts, Bucket: bucket, Key: "key", Sub: "sub"},
		Request: register.Request{
			Kind: register.Swap, Epoch: 7, Ballot: tag1, AskOp: tag2, Row: register.Row{Tag: tag3, Op: tag4, Value: value},
			Low: tag5, Admitted: 8, Chosen: true, Carried: true, Summarize: true, Stale: true, Notes: []register.Note{{List: 32, Text: []byte("one")}, {List: 33, Text: []byte("two"), Name: "b"}},
		},
		BodyFrom: BodyFrom{Node: node, All: true},
	}

	wantRequest := &metapb.RowRequest{
		Table: uint32(metaapi.Parts), Bucket: bucket[:], Key: []byte("key"), Sub: []byte("sub"), Kind: uint32(register.Swap), Epoch: 7,
		Ballot: wire1, AskOp: wire2, Tag: wire3, Op: wire4, Low: wire5, Value: wireValue, BodyFrom: node[:], BodyFromAll: true,
		Admitted: 8, Chosen: true, Carried: true, Summarize: true, Stale: true, Notes: []*metapb.Note{{List: 32, Text: []byte("one")}, {List: 33, Text: []byte("two"), Name: []byte("b")}},
	}

	reply := register.Reply{
		Code: register.Behind, Epoch: 7, Revision: 8, Row: register.Row{Tag: tag1, Op: tag2, Value: value}, BodyOmitted: true,
		Promise: tag3, High: tag4, Seen: true, SeenAt: tag5, Replaced: []byte("old"), ReplacedAt: tag6,
		Earlier: []register.Tag{tag1, {}}, Summary: []byte("summary"),
	}

	wantReply := &metapb.RowReply{
		Code: uint32(register.Behind), Epoch: 7, Revision: 8, Tag: wire1, Op: wire2, Value: wireValue, BodyOmitted: true,
		Promise: wire3, High: wire4, Seen: true, SeenAt: wire5, Replaced: []byte("old"), ReplacedAt: wire6,
		Earlier: []*metapb.Tag{wire1, {}}, Summary: []byte("summary"),
	}

	for _, c := range []struct {
		written   []byte
		got, want proto.Message
	}{
		{appendRequest(nil, &asked), new(metapb.RowRequest), wantRequest},
		{appendReply(nil, &reply), new(metapb.RowReply), wantReply},
	} {
		if err := proto.Unmarshal(c.written, c.got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(c.want, c.got, protocmp.Transform()); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

// TestRowMessagesRoundTrip round-trips random messages through the direct encoder and decoder, and
// checks that the generated code produces the same bytes.
func TestRowMessagesRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // the same each time
	tag := func() register.Tag {
		return register.Tag{Time: r.Int64N(3) << r.IntN(40), Node: r.Uint64() >> r.IntN(64), Seq: uint8(r.IntN(2))}
	}
	some := func(b []byte) []byte { // random lengths around 128, where the length prefix grows to two bytes
		return append([]byte(nil), b[:max(0, r.IntN(len(b))-20)]...)
	}

	row := func(body []byte) register.Row {
		row := register.Row{Tag: tag()}
		row.Op = row.Tag
		if r.IntN(2) == 0 {
			row.Op = tag()
			row.Op.Time++ // a row's operation id is never zero
		}
		if r.IntN(3) > 0 {
			row.Value = &register.Value{Head: some(body), Count: r.Int64() - r.Int64(), Bytes: r.Int64N(2), Body: body}
		}
		return row
	}

	again := func(b []byte, m proto.Message) []byte {
		if err := proto.Unmarshal(b, m); err != nil {
			t.Fatal(err)
		}
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	body := bytes.Repeat([]byte("body "), 40)
	for range 1000 {
		key := metaapi.RowKey{Table: metaapi.Table(1 + r.IntN(5)), Bucket: object.BucketID{byte(r.IntN(2))}, Key: string(some(body)), Sub: string(some(body))}
		q := register.Request{
			Kind: register.Kind(1 + r.IntN(int(register.Swap))), Epoch: r.Uint64() >> r.IntN(64), Admitted: r.Uint64() >> r.IntN(64),
			Ballot: tag(), AskOp: tag(), Low: tag(), Row: row(body), Chosen: r.IntN(2) == 0,
		}
		for range r.IntN(3) {
			q.Notes = append(q.Notes, register.Note{List: uint8(r.Uint32()), Text: some(body), Name: string(some(body))})
		}

		written := appendRequest(nil, &Asked{Key: &key, Request: q, BodyFrom: BodyFrom{All: true}})
		if b := again(written, new(metapb.RowRequest)); !bytes.Equal(b, written) {
			t.Fatalf("request %+v: %x, generated code writes %x", q, written, b)
		}

		gotKey, got, err := readRequest(self, written, body)
		if diff := cmp.Diff(q, got); diff != "" || gotKey != key || err != nil {
			t.Fatalf("%v, key %+v, request (-want +got):\n%s", err, gotKey, diff)
		}

		reply := register.Reply{
			Code: register.Code(1 + r.IntN(int(register.Behind))), Epoch: r.Uint64() >> r.IntN(64), Revision: r.Uint64() >> r.IntN(64),
			Row: row(body), BodyOmitted: r.IntN(2) == 0, Promise: tag(), High: tag(), Seen: r.IntN(2) == 0, SeenAt: tag(),
			Replaced: some(body), ReplacedAt: tag(),
		}

		for range r.IntN(3) {
			reply.Earlier = append(reply.Earlier, tag())
		}
		written = appendReply(nil, &reply)
		if b := again(written, new(metapb.RowReply)); !bytes.Equal(b, written) {
			t.Fatalf("reply %+v: %x, generated code writes %x", reply, written, b)
		}

		var back register.Reply
		if err := readReply(written, body, &back); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(reply, back); diff != "" {
			t.Fatalf("reply (-want +got):\n%s", diff)
		}
	}
}

func BenchmarkRow(b *testing.B) {
	key := metaapi.RowKey{Table: metaapi.Objects, Bucket: object.BucketID{7}, Key: "some/folder/with/an/object.txt"}
	asked := Asked{Key: &key, Request: register.Request{Kind: register.Read, Epoch: 5, Admitted: 99}, BodyFrom: BodyFrom{Node: self}}
	answer := rowAnswer{register.Reply{Code: register.Held, Row: register.Row{Tag: tagA, Op: tagA, Value: &register.Value{Head: make([]byte, 80), Body: make([]byte, 4096), Count: 1, Bytes: 4096}}}}
	b.ReportAllocs()
	for b.Loop() {
		m, err := asked.Encode()
		if err == nil {
			_, _, err = decodeRowRequest(self, m)
		}
		if err != nil {
			b.Fatal(err)
		}
		if m, err = answer.Encode(); err == nil {
			var r register.Reply
			err = DecodeRow(m, &r)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
