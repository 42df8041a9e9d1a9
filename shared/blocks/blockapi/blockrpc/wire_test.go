package blockrpc

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

func putToWire(epoch uint64, o blockapi.Owner, b blockapi.Block) (rpc.Message, error) {
	p := putRequest{epoch: epoch, owner: o, block: b, checksum: func() *uint64 { return new(putSum(b, xxh3.Hash(b.Data))) }}
	return p.Encode()
}

func TestWireRoundTrips(t *testing.T) {
	o, b := blocktest.Owner(), blocktest.BlockOf(blocktest.Random(10))
	b.Encoding = blockapi.Zstd
	m, err := putToWire(7, o, b)
	if err != nil {
		t.Fatal(err)
	}

	put, err := putFromWire(m)
	if err != nil || put.epoch != 7 || put.owner != o || put.block.Hash != b.Hash || put.block.Encoding != b.Encoding || put.block.PlainBytes != b.PlainBytes {
		t.Fatalf("got %+v %+v %v; want the encoded epoch, owner and block", put.owner, put.block, err)
	}

	for _, manifest := range []object.ManifestID{{}, o.Manifest} {
		want := blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version, Manifest: manifest, Settled: !manifest.IsZero()}
		if got, err := releaseFromWire(releaseToWire(want)); err != nil || got != want {
			t.Fatalf("got %+v %v; want %v", got, err, want)
		}
	}

	read := []object.VersionID{o.Version, object.NewVersionID()}
	if got, err := readingFromWire(readingToWire(read)); err != nil || !slices.Equal(got, read) {
		t.Fatalf("got %+v %v; want %v", got, err, read)
	}
}

func TestPagesRoundTrip(t *testing.T) {
	one, two := blocktest.Owner(), blocktest.Owner()
	want := []blockapi.Entry{
		{Hash: object.Hash{1}, StoredBytes: 5, Owners: []blockapi.Owner{one, two}},
		{Hash: object.Hash{2}, StoredBytes: 6, Owners: []blockapi.Owner{two}},
		{Hash: object.Hash{3}},
	}

	w := entriesToWire(want)
	if len(w.GetOwners()) != 2 {
		t.Errorf("%d owners are sent, want each once", len(w.GetOwners()))
	}

	got, err := entriesFromWire(w)
	if d := cmp.Diff(want, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}

	w.Entries[1].Owners = []uint32{2}
	if _, err := entriesFromWire(w); !fault.Is(err, fault.Invalid) {
		t.Errorf("an owner that is not in the list: %v", err)
	}
}

// TestWhatIsHashed: what a node's own file has need not be hashed again if the node's
// checksum holds, everything else from another process does.
func TestWhatIsHashed(t *testing.T) {
	data := blocktest.Random(1000)
	sum := xxh3.Hash(data)
	wrong := sum + 1
	for name, c := range map[string]struct {
		sum            *uint64
		near, fromFile bool
		want           bool
	}{
		"from within the process":          {near: true, want: true},
		"from a file":                      {sum: &sum, fromFile: true, want: true},
		"from a file that has other bytes": {sum: &wrong, fromFile: true},
		"from a file without a checksum":   {fromFile: true},
		"sent":                             {sum: &sum},
	} {
		head, err := marshal(&blockpb.GetAnswer{PlainBytes: 1000, Checksum: c.sum})
		if err != nil {
			t.Fatal(err)
		}
		b, _, err := gotFromWire(getRequest{}, rpc.Message{Head: head, Payload: data, Near: c.near, FromFile: c.fromFile})
		if err != nil || b.Hashed != c.want {
			t.Errorf("%s: hashed %v, %v", name, b.Hashed, err)
		}
	}
}

// TestWhichPutsAreHashed: a node hashes each block from another process, unless the checksum
// shows that content, size and hash are as the sender had them.
func TestWhichPutsAreHashed(t *testing.T) {
	t.Run("plain", func(t *testing.T) { checkWhichPutsAreHashed(t, blockapi.Plain) })
	t.Run("compressed", func(t *testing.T) { checkWhichPutsAreHashed(t, blockapi.Zstd) })
}

func checkWhichPutsAreHashed(t *testing.T, encoding blockapi.Encoding) {
	for name, c := range map[string]struct {
		change  func(w *blockpb.PutRequest, payload []byte)
		trusted bool
	}{
		"whole":              {func(*blockpb.PutRequest, []byte) {}, true},
		"without a checksum": {change: func(w *blockpb.PutRequest, _ []byte) { w.Checksum = nil }},
		"other content":      {change: func(_ *blockpb.PutRequest, payload []byte) { payload[500] ^= 1 }},
		"another hash":       {change: func(w *blockpb.PutRequest, _ []byte) { w.Hash[3] ^= 1 }},
		"another size":       {change: func(w *blockpb.PutRequest, _ []byte) { w.PlainBytes++ }},
		"another encoding":   {change: func(w *blockpb.PutRequest, _ []byte) { w.Encoding ^= 1 }},
	} {
		sent := blocktest.BlockOf(blocktest.Random(1000))
		sent.Encoding = encoding
		m, err := putToWire(1, blocktest.Owner(), sent)
		if err != nil {
			t.Fatal(err)
		}

		var w blockpb.PutRequest
		if err := unmarshal(m.Head, &w); err != nil {
			t.Fatal(err)
		}

		c.change(&w, m.Payload)
		if m.Head, err = marshal(&w); err != nil {
			t.Fatal(err)
		}

		put, err := putFromWire(m)
		got := put.block
		if err != nil || got.Hashed != c.trusted {
			t.Errorf("%s: trusted %v, %v", name, got.Hashed, err)
		}
		if (c.trusted || got.DataSum != 0) && got.DataSum != segment.Checksum(m.Payload) {
			t.Errorf("%s: the block would be stored with the checksum %x", name, got.DataSum)
		}
	}
}

func TestSenderVouchesOnlyForBlocksThatDecompress(t *testing.T) {
	c := require.Value(NewClient(nil, nil, Options{}))(t)
	defer c.Close()

	plain := blocktest.Text(10_000)
	b, _ := c.codec.Encode(plain)
	if sum := c.verifiedSum(b, xxh3.Hash(plain)); sum == nil || *sum != putSum(b, xxh3.Hash(b.Data)) {
		t.Error("an intact block has no valid checksum")
	}

	other, _ := c.codec.Encode(blocktest.Text(10_000))
	for name, data := range map[string][]byte{"other content": other.Data, "truncated": b.Data[:len(b.Data)-1]} {
		b.Data = data
		if c.verifiedSum(b, xxh3.Hash(plain)) != nil {
			t.Errorf("%s: got a checksum, want none", name)
		}
	}
}

// Release 1.3 computes this checksum, and would hash every block again if it differed.
func TestChecksumOfPlainPutsIsStable(t *testing.T) {
	b := blocktest.BlockOf([]byte("content"))
	if got, want := putSum(b, 7), xxh3.HashSeed(b.Hash[:], 7); got != want {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestOnlyTheRequestedRangeIsAccepted(t *testing.T) {
	for name, change := range map[string]func(*getRequest, []byte){
		"intact":         func(*getRequest, []byte) {},
		"flipped bit":    func(_ *getRequest, data []byte) { data[3] ^= 1 },
		"another block":  func(r *getRequest, _ []byte) { r.hash[0] ^= 1 },
		"another offset": func(r *getRequest, _ []byte) { r.Offset++ },
		"another length": func(r *getRequest, _ []byte) { r.Length++ },
		"no range":       func(r *getRequest, _ []byte) { r.Range = blockapi.Range{} },
	} {
		b := blocktest.BlockOf(blocktest.Random(1000))
		b.Data = b.Data[:10]
		req := getRequest{hash: b.Hash, Range: blockapi.Range{Length: 10}}
		head := require.Value(marshal(&blockpb.GetAnswer{PlainBytes: 1000, RangeChecksum: new(rangeSum(b, req.Range))}))(t)

		change(&req, b.Data)
		_, _, err := gotFromWire(req, rpc.Message{Head: head, Payload: b.Data})
		if (err == nil) != (name == "intact") {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}

// FuzzHeads feeds arbitrary bytes to every decoder: nothing panics, and what is
// refused is refused as Invalid.
func FuzzHeads(f *testing.F) {
	m, err := putToWire(1, blocktest.Owner(), blocktest.BlockOf([]byte("x")))
	if err != nil {
		f.Fatal(err)
	}

	f.Add(m.Head)
	f.Fuzz(func(t *testing.T, head []byte) {
		m := rpc.Message{Head: head}
		_, put := putFromWire(m)
		var w blockpb.Release
		reading, release := unmarshal(head, &w), error(nil)
		if reading == nil {
			_, release = releaseFromWire(&w)
			_, reading = readingFromWire(&w)
		}

		_, _, got := gotFromWire(getRequest{}, m)
		_, hashes := hashesFromWire(head)
		for _, err := range []error{put, release, reading, got, hashes} {
			if err != nil && !fault.Is(err, fault.Invalid) {
				t.Fatalf("refused with %v", err)
			}
		}
	})
}
