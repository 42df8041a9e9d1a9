package segment

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
)

// size is the length of a segment's file.
func size(t *testing.T, dir string, id ID) int64 {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, id.name()))
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// scanned are the records of a segment.
func scanned(l *Log, id ID) (places []Location, err error) {
	err = l.Scan(id, func(e Entry) error {
		places = append(places, e.Location)
		return nil
	})
	return places, err
}

// TestZeroAhead fills several files that are lengthened ahead, and opens them
// again: zeros are behind the last record only, and nothing takes them for one.
func TestZeroAhead(t *testing.T) {
	const ahead = 10_000
	dir := t.TempDir()
	var said bytes.Buffer
	o := Options{SegmentBytes: 50_000, ZeroAhead: ahead, Ordered: true, Log: slog.New(slog.NewTextHandler(&said, nil))}
	l := open(t, dir, o, nil)
	places := map[ID][]Location{}
	data := map[Location][]byte{}
	lengths := map[int64]bool{}
	for range 30 {
		b := blocktest.BlockOf(blocktest.Random(4000))
		at := add(t, l, b)
		places[at.Segment], data[at] = append(places[at.Segment], at), b.Data
		n := size(t, dir, at.Segment)
		if lengths[n] = true; n < at.End() || n > max(at.End()+ahead, o.SegmentBytes) {
			t.Fatalf("a record ends at %d, its file at %d", at.End(), n)
		}
	}
	if len(lengths) > 24 {
		t.Errorf("30 records lengthened their files %d times", len(lengths))
	}
	if len(places) < 2 {
		t.Fatal("the log did not roll over")
	}
	verify := func(l *Log) {
		t.Helper()
		for _, s := range l.Segments() {
			got, err := scanned(l, s.ID)
			if err != nil || len(got) != len(places[s.ID]) {
				t.Fatalf("segment %d: %d of %d records, %v", s.ID, len(got), len(places[s.ID]), err)
			}
			last := got[len(got)-1]
			if s.End != last.End() {
				t.Errorf("segment %d ends at %d, its last record at %d", s.ID, s.End, last.End())
			}
			if n := size(t, dir, s.ID); s.ID != l.active[0].id && n != last.End() {
				t.Errorf("the full file %d kept %d bytes of zeros", s.ID, n-last.End())
			}
			for _, at := range got {
				check(t, l, at, data[at])
			}
		}
	}
	verify(l)
	last := l.active[0].id
	l.Close()
	l = open(t, dir, o, nil)
	verify(l)
	if said.Len() > 0 {
		t.Errorf("zeros were taken for damage: %s", said.String())
	}
	b := blocktest.BlockOf([]byte("more"))
	at := add(t, l, b)
	if want := places[last][len(places[last])-1].End() + recordHeader; at.Segment != last || at.Offset != want {
		t.Errorf("the log went on at %+v, want offset %d of segment %d", at, want, last)
	}
	check(t, l, at, b.Data)
}

// TestZerosAreNotDamage puts into a full file what a power loss may bring back
// behind its records, and what it may not.
func TestZerosAreNotDamage(t *testing.T) {
	for name, test := range map[string]struct {
		tail    []byte
		ahead   int64
		corrupt bool
	}{
		"zeros":                       {make([]byte, 9000), 10_000, false},
		"fewer than a header":         {make([]byte, 3), 10_000, false},
		"zeros and something else":    {append(make([]byte, 8000), 1), 10_000, true},
		"zeros where none were asked": {make([]byte, 9000), 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			o := Options{SegmentBytes: 5000, ZeroAhead: test.ahead, Ordered: true}
			l := open(t, dir, o, nil)
			at := add(t, l, blocktest.BlockOf(blocktest.Random(4000)))
			add(t, l, blocktest.BlockOf(blocktest.Random(4000)))
			l.Close()
			f, err := os.OpenFile(filepath.Join(dir, at.Segment.name()), os.O_WRONLY|os.O_APPEND, 0)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.Write(test.tail); err != nil {
				t.Fatal(err)
			}
			f.Close()
			l = open(t, dir, o, nil)
			got, err := scanned(l, at.Segment)
			if fault.Is(err, fault.Corrupt) != test.corrupt || len(got) != 1 || got[0] != at {
				t.Errorf("%d records, %v; want one, corrupt: %t", len(got), err, test.corrupt)
			}
		})
	}
}

// TestTornAmidZeros takes pieces of the last record away, as a power loss may
// that brings zeros back: it is cut whole, and the one before it stays.
func TestTornAmidZeros(t *testing.T) {
	first, second := blocktest.BlockOf(blocktest.Random(1000)), blocktest.BlockOf(blocktest.Random(9000))
	for name, lost := range map[string][2]int64{
		"header": {0, recordHeader}, "a piece of the header": {10, 20}, "first page": {0, 4096}, "middle": {5000, 6000}, "end": {9000, 9060}, "all": {0, 9060},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			o := Options{ZeroAhead: 50_000, Ordered: true}
			l := open(t, dir, o, nil)
			a, b := add(t, l, first), add(t, l, second)
			path := filepath.Join(dir, a.Segment.name())
			l.Close()
			whole, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			start := b.Offset - recordHeader
			clear(whole[start+lost[0] : start+lost[1]])
			if err := os.WriteFile(path, whole, 0o600); err != nil {
				t.Fatal(err)
			}
			l = open(t, dir, o, map[ID]int64{a.Segment: a.End()})
			check(t, l, a, first.Data)
			if got, err := scanned(l, a.Segment); err != nil || len(got) != 1 {
				t.Fatalf("%d records are left, %v", len(got), err)
			}
			c := add(t, l, first)
			if c.Offset != b.Offset {
				t.Errorf("the log went on at %+v, want %+v", c, b)
			}
			check(t, l, c, first.Data)
		})
	}
}

// TestNoRoomForZeros fills the disk: records are taken as long as they fit.
func TestNoRoomForZeros(t *testing.T) {
	var room atomic.Int64
	var never atomic.Bool
	o := Options{ZeroAhead: 100_000, Ordered: true, OpenFile: func(path string, create bool) (File, error) {
		f, err := openOS(path, create, false, false)
		return faulty{f, &room, &never, &never}, err
	}}
	room.Store(30_000)
	l := open(t, t.TempDir(), o, nil)
	places := map[Location]blockapi.Block{}
	for range 3 {
		b := blocktest.BlockOf(blocktest.Random(5000))
		at, err := l.Append(b)
		if err != nil {
			// The zeros took the last of the room: that is a full disk like any.
			if !fault.Is(err, fault.StorageFull) {
				t.Fatal(err)
			}
			room.Store(30_000)
			continue
		}
		if err := l.Sync(at); err != nil {
			t.Fatal(err)
		}
		places[at] = b
	}
	if len(places) < 2 {
		t.Fatalf("only %d records were taken", len(places))
	}
	for at, b := range places {
		check(t, l, at, b.Data)
	}
	if got, err := scanned(l, 1); err != nil || len(got) != len(places) {
		t.Errorf("%d of %d records are found, %v", len(got), len(places), err)
	}
}
