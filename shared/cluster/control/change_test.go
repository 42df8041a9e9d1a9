package control

import (
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

func nodeID(b byte) (n object.NodeID) { n[0] = b; return n }

func role(service string, b byte) catalog.Role {
	return catalog.Role{Node: nodeID(b), Service: service, Zone: "z", CapacityBytes: 1 << 30}
}

// placement puts two partitions of each service on one node each.
func placement(meta, blocks [2]byte) catalog.Placement {
	a := func(on [2]byte) layout.Assignment {
		return layout.Assignment{Nodes: []object.NodeID{nodeID(on[0]), nodeID(on[1])}, Assign: [][]uint16{{0}, {1}}}
	}
	p := catalog.Placement{Bits: 1, Meta: a(meta), Blocks: a(blocks)}
	for _, b := range meta {
		p.Roles = append(p.Roles, role(catalog.ServiceMeta, b))
	}
	for _, b := range blocks {
		p.Roles = append(p.Roles, role(catalog.ServiceBlocks, b))
	}
	catalog.SortRoles(p.Roles)
	return p
}

func begin(t *testing.T, l catalog.Layout, p catalog.Placement) catalog.Layout {
	t.Helper()
	return require.Value(l.Begin(p, time.Unix(1, 0)))(t)
}

var bothLows = map[layout.Partition]register.Tag{0: {Time: 7}, 1: {}}

func TestBegin(t *testing.T) {
	born := begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4}))
	if born.Version != 1 || born.Joint() || born.Change != nil || born.Meta.Epoch != 1 || born.Blocks.Epoch != 1 {
		t.Errorf("first layout %+v", born)
	}
	same := begin(t, born, placement([2]byte{1, 2}, [2]byte{3, 4}))
	if same.Version != 2 || same.Joint() || same.Change != nil || same.Meta.Epoch != 1 {
		t.Errorf("same assignment %+v", same)
	}
	moved := begin(t, born, placement([2]byte{1, 5}, [2]byte{3, 4}))
	if !moved.Meta.Joint() || moved.Meta.Epoch != 2 || moved.Blocks.Joint() || moved.Blocks.Epoch != 1 {
		t.Errorf("moved assignment %+v", moved)
	}
	if moved.Change == nil || len(moved.Change.RolesBefore) != 4 || born.Meta.Joint() {
		t.Errorf("change %+v, before %+v", moved.Change, born)
	}
	if _, err := moved.Begin(placement([2]byte{1, 2}, [2]byte{3, 4}), time.Now()); !fault.Is(err, fault.Conflict) {
		t.Errorf("a change on top of one: %v", err)
	}
	other := placement([2]byte{1, 2}, [2]byte{3, 4})
	other.Meta.Assign = other.Meta.Assign[:1]
	if _, err := born.Begin(other, time.Now()); !fault.Is(err, fault.Invalid) {
		t.Errorf("another number of partitions: %v", err)
	}
}

// TestSplitPartitions: more partitions make a change even where nothing moves, low marks go
// to all parts, and there is no way back.
func TestSplitPartitions(t *testing.T) {
	l := begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4}))
	l.MetaLows = map[layout.Partition]register.Tag{1: {Time: 5}}
	more := placement([2]byte{1, 2}, [2]byte{3, 4})
	more.Meta.Assign = [][]uint16{{0}, {0}, {1}, {1}}
	l = begin(t, l, more)
	if !l.Meta.Joint() || l.Meta.Moves() != 0 || l.Meta.Bits != 2 || l.Meta.Born != 1 || l.Blocks.Joint() {
		t.Errorf("%+v", l)
	}
	if d := cmp.Diff(map[layout.Partition]register.Tag{2: {Time: 5}, 3: {Time: 5}}, l.MetaLows); d != "" {
		t.Errorf("low marks (-want +got):\n%s", d)
	}
	if err := l.Abort(l.Version); err != nil || l.Meta.Bits != 2 || len(l.Meta.Assign) != 4 {
		t.Errorf("aborted: %v, %+v", err, l.Meta)
	}
	if _, err := l.Begin(placement([2]byte{1, 2}, [2]byte{3, 4}), time.Now()); !fault.Is(err, fault.Invalid) {
		t.Errorf("the old number of partitions: %v", err)
	}
}

// TestReplace: one node goes where another was, and nothing else moves.
func TestReplace(t *testing.T) {
	l := begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4}))
	next := require.Value(l.Replace(nodeID(2), nodeID(5), time.Unix(1, 0)))(t)
	want := begin(t, l, placement([2]byte{1, 5}, [2]byte{3, 4}))
	if d := cmp.Diff(want, next); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if _, err := l.Replace(nodeID(5), nodeID(6), time.Unix(1, 0)); !fault.Is(err, fault.NotFound) {
		t.Errorf("a node without a role: %v", err)
	}
}

func TestLows(t *testing.T) {
	l := begin(t, begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4})), placement([2]byte{1, 5}, [2]byte{3, 4}))
	l.MetaLows = map[layout.Partition]register.Tag{0: {Time: 3}, 1: {Time: 5}}
	if err := l.TakeLows(2, map[layout.Partition]register.Tag{0: {Time: 7}}); !fault.Is(err, fault.Invalid) {
		t.Errorf("with a partition missing: %v", err)
	}
	if err := l.TakeLows(1, bothLows); err != catalog.ErrUnchanged { //nolint:errorlint // the very value
		t.Errorf("of an epoch that is over: %v", err)
	}
	if err := l.TakeLows(2, bothLows); err != nil {
		t.Fatal(err)
	}
	want := map[layout.Partition]register.Tag{0: {Time: 7}, 1: {Time: 5}}
	if d := cmp.Diff(want, l.MetaLows); d != "" || l.MetaLowsEpoch != 2 {
		t.Errorf("epoch %d, lows (-want +got):\n%s", l.MetaLowsEpoch, d)
	}
	higher := map[layout.Partition]register.Tag{0: {Time: 9}, 1: {Time: 9}}
	if err := l.TakeLows(2, higher); err != catalog.ErrUnchanged { //nolint:errorlint // the very value
		t.Errorf("a second time: %v", err)
	}
}

func TestEndRing(t *testing.T) {
	l := begin(t, begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4})), placement([2]byte{1, 5}, [2]byte{6, 4}))
	if err := l.EndRing(catalog.ServiceMeta, 2); !fault.Is(err, fault.Conflict) {
		t.Errorf("without low marks: %v", err)
	}
	if err := l.TakeLows(2, bothLows); err != nil {
		t.Fatal(err)
	}
	if err := l.EndRing(catalog.ServiceMeta, 1); err != catalog.ErrUnchanged { //nolint:errorlint // the very value
		t.Errorf("of another epoch: %v", err)
	}
	if err := l.EndRing(catalog.ServiceMeta, 2); err != nil || l.Meta.Joint() || l.Change == nil {
		t.Fatalf("one of two: %v, %+v", err, l)
	}
	if err := l.EndRing(catalog.ServiceMeta, 3); err != catalog.ErrUnchanged { //nolint:errorlint // the very value
		t.Errorf("at rest: %v", err)
	}
	if err := l.EndRing(catalog.ServiceBlocks, 2); err != nil || l.Joint() || l.Change != nil || l.Blocks.Epoch != 3 {
		t.Fatalf("the last: %v, %+v", err, l)
	}
}

func TestAbort(t *testing.T) {
	born := begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4}))
	to := placement([2]byte{1, 5}, [2]byte{6, 4})
	to.ZoneRedundancy = 2
	l := begin(t, born, to)
	for _, v := range []uint64{1, 3} {
		if err := l.Abort(v); !fault.Is(err, fault.Conflict) {
			t.Errorf("abort of version %d: %v", v, err)
		}
	}
	whole := l
	if err := whole.Abort(2); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(born.Roles, whole.Roles); d != "" || whole.ZoneRedundancy != 0 || whole.Joint() || whole.Change != nil {
		t.Errorf("%+v, roles (-want +got):\n%s", whole, d)
	}
	if whole.Version != 3 || whole.AbortedVersion != 2 || whole.Meta.Epoch != 3 || whole.Blocks.Epoch != 3 {
		t.Errorf("%+v", whole)
	}
	if err := whole.Abort(3); !fault.Is(err, fault.Conflict) {
		t.Errorf("at rest: %v", err)
	}
	// What has ended stays.
	if err := l.TakeLows(2, bothLows); err != nil {
		t.Fatal(err)
	}
	if err := l.EndRing(catalog.ServiceMeta, 2); err != nil {
		t.Fatal(err)
	}
	ended := l.Meta
	if err := l.Abort(2); err != nil {
		t.Fatal(err)
	}
	want := placement([2]byte{1, 5}, [2]byte{3, 4}).Roles
	if d := cmp.Diff(want, l.Roles); d != "" {
		t.Errorf("roles (-want +got):\n%s", d)
	}
	if d := cmp.Diff(ended, l.Meta); d != "" {
		t.Errorf("the ring that had ended (-want +got):\n%s", d)
	}
}

func TestSkip(t *testing.T) {
	l := begin(t, begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4})), placement([2]byte{1, 2}, [2]byte{6, 4}))
	if err := l.Skip(1, []object.NodeID{nodeID(6)}); !fault.Is(err, fault.Conflict) {
		t.Errorf("for another version: %v", err)
	}
	if err := l.Skip(2, []object.NodeID{nodeID(6), nodeID(2), nodeID(6)}); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]object.NodeID{nodeID(2), nodeID(6)}, l.Change.Skip); d != "" {
		t.Errorf("skipped (-want +got):\n%s", d)
	}
	if err := l.Skip(2, []object.NodeID{nodeID(6)}); err != catalog.ErrUnchanged { //nolint:errorlint // the very value
		t.Errorf("again: %v", err)
	}
}

func TestLeaseOverNATS(t *testing.T) {
	b := startBroker(t)
	s := b.store()
	first, second := &catalog.Candidate{Holder: "1", Node: nodeID(1)}, &catalog.Candidate{Holder: "2", Node: nodeID(2)}
	for _, c := range []struct {
		who  *catalog.Candidate
		want bool
	}{{first, true}, {second, false}, {first, true}, {second, false}} {
		if held := require.Value(s.TryLease(ctx(t), c.who))(t); held != c.want {
			t.Fatalf("candidate %s holds it: %v", c.who.Holder, held)
		}
	}
	for _, c := range []*catalog.Candidate{second, first} { // what is not held is not given up
		if err := s.ReleaseLease(ctx(t), c); err != nil {
			t.Fatal(err)
		}
		if held := require.Value(s.TryLease(ctx(t), second))(t); held != (c == first) {
			t.Fatalf("after %s gave it up, 2 holds it: %v", c.Holder, held)
		}
	}
}

// TestTwoDriversAtOnce lets several processes write every step of a change at
// the same time: it happens once.
func TestTwoDriversAtOnce(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	born := begin(t, catalog.Layout{}, placement([2]byte{1, 2}, [2]byte{3, 4}))
	rev := require.Value(s.ApplyLayout(ctx(t), born, 0, 0))(t)
	if _, _, err := s.AbortChange(ctx(t), 1); !fault.Is(err, fault.Conflict) {
		t.Errorf("abort at rest: %v", err)
	}
	_, rev, err := s.Layout(ctx(t))
	if err != nil {
		t.Fatal(err)
	}
	next := begin(t, born, placement([2]byte{1, 5}, [2]byte{6, 4}))
	var applied sync.Map
	together(t, 4, func(i int) error {
		_, staged, err := b.stores[i].Staged(ctx(t))
		if err != nil {
			return err
		}
		_, err = b.stores[i].ApplyLayout(ctx(t), next, rev, staged)
		if err == nil {
			applied.Store(i, true)
		} else if !fault.Is(err, fault.Conflict) {
			return err
		}
		return nil
	}, b)
	count := 0
	applied.Range(func(any, any) bool { count++; return true })
	if count != 1 {
		t.Fatalf("applied %d times", count)
	}
	together(t, 4, func(i int) error {
		s := b.stores[i]
		if _, _, err := s.TakeMetaLows(ctx(t), 2, map[layout.Partition]register.Tag{0: {Time: int64(i + 1)}, 1: {}}); err != nil {
			return err
		}
		if _, _, err := s.SkipNodes(ctx(t), 2, []object.NodeID{nodeID(6)}, nil); err != nil && !fault.Is(err, fault.Conflict) {
			return err
		}
		for _, service := range catalog.StorageServices {
			if _, _, err := s.EndRing(ctx(t), service, 2); err != nil {
				return err
			}
		}
		l, _, err := s.Layout(ctx(t))
		if err != nil {
			return err
		}
		_, err = s.NoteLayout(ctx(t), l, time.Now())
		return err
	}, b)
	v := b.sync(s, m)
	if l := v.Layout; l.Change != nil || l.Meta.Epoch != 3 || l.Blocks.Epoch != 3 || l.MetaLowsEpoch != 2 || l.MetaLows[0].IsZero() {
		t.Errorf("layout %+v", l)
	}
	if h := v.History; h == nil || len(h.Layouts) != 1 || h.Layouts[0].Status != catalog.LayoutCurrent {
		t.Errorf("history %+v", h)
	}
}

// together runs do n times at once, each with a store of its own.
func together(t *testing.T, n int, do func(i int) error, b *broker) {
	t.Helper()
	for len(b.stores) < n {
		b.stores = append(b.stores, b.store())
	}
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			if err := do(i); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}
