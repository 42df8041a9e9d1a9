package age

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestRolledBackNodeRefusesToStart checks that a node refuses to start only if it is in the layout and the age counter in
// the control state proves that its rows were rolled back.
func TestRolledBackNodeRefusesToStart(t *testing.T) {
	t.Parallel()
	node, other := object.NewNodeID(), object.NewNodeID()
	for _, c := range []struct {
		what                       string
		known                      nodeapi.Age // age counter recorded in the control state
		member                     bool
		rows                       bool
		age                        nodeapi.Age
		restored, refused, damaged bool
	}{
		{what: "a new node"},
		{what: "one from before there were ages", member: true, rows: true},
		{what: "one that was killed", known: run(7), member: true, rows: true, age: run(7)},
		{what: "one that ran on while nobody noted it", known: run(7), member: true, rows: true, age: run(9)},
		{what: "one whose control state is old", member: true, rows: true, age: run(9)},
		{what: "an old copy", known: run(7), member: true, rows: true, age: run(6), refused: true},
		{what: "a copy from before there were ages", known: run(7), member: true, rows: true, refused: true},
		{what: "an old copy that is the newest there is", known: run(7), member: true, rows: true, restored: true},
		{what: "rows whose age is damaged", known: run(7), member: true, rows: true, damaged: true},
		{what: "an old copy of who has left", known: run(7), rows: true, age: run(6)},
		{what: "rows that are gone", known: run(1), member: true, refused: true},
		{what: "a member that has yet to begin", member: true},
	} {
		folder := filepath.Join(t.TempDir(), "rows")
		if c.rows {
			if err := os.Mkdir(folder, 0o700); err != nil {
				t.Fatal(err)
			}

			err := error(nil)
			if c.damaged {
				err = os.WriteFile(datadir.AgeFileIn(folder), []byte("?"), 0o600)
			} else if c.restored {
				err = datadir.WriteRestored(folder)
			} else if c.age > 0 {
				err = datadir.WriteAge(folder, uint64(c.age))
			}
			if err != nil {
				t.Fatal(err)
			}
		}

		v := &control.View{Layout: &catalog.Layout{Meta: layout.Ring{Nodes: []object.NodeID{other}}}, Ages: &catalog.Ages{Nodes: map[string]nodeapi.Age{}}}
		if c.member {
			v.Layout.Meta.Nodes = append(v.Layout.Meta.Nodes, node)
		}
		if c.known > 0 {
			v.Ages.Nodes[node.String()] = c.known
		}

		p, err := Open(v, node, folder, time.Now())
		if refused := fault.Is(err, fault.Precondition); refused != c.refused || !refused && err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
		if err != nil {
			continue
		}
		if p.startAge.Before(c.known) || p.startAge.Before(c.age) {
			t.Errorf("%s: it begins with %d", c.what, p.startAge)
		}
	}
}

// TestAgeFollowsChanges checks that a node's age counter stays constant while its rows do not
// change, and that the next row change advances the counter by all skipped steps.
func TestAgeFollowsChanges(t *testing.T) {
	t.Parallel()
	changes, folder := uint64(7), t.TempDir()
	p := &Tracker{folder: folder, startAge: run(3), memory: rollback.New(object.NewNodeID(), run(3), nil), changes: func() uint64 { return changes }}
	for i, c := range []struct {
		what    string
		changes uint64
		removed bool
		grown   int // steps by which the age counter has grown since startup
	}{
		{what: "a start", grown: 1},
		{what: "what the start changed", grown: 2},
		{what: "nothing", grown: 2},
		{what: "nothing for longer", grown: 2},
		{what: "a change", changes: 1, grown: 5},
		{what: "another", changes: 2, grown: 6},
		{what: "nothing again", grown: 6},
		{what: "the file is removed", removed: true, grown: 8},
		{what: "nothing after that", grown: 8},
	} {
		changes += c.changes
		if c.removed {
			if err := os.Remove(datadir.AgeFileIn(folder)); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.step(); err != nil {
			t.Fatal(err)
		}

		kept, _, err := datadir.ReadAge(folder)
		if is := nodeapi.Age(p.age.Load()); err != nil || nodeapi.Age(kept) != is || is>>16 != run(3+c.grown)>>16 {
			t.Errorf("step %d, %s: it has grown by %d, and %d is kept, %v", i, c.what, is>>16-run(3)>>16, kept>>16, err)
		}
	}
}

// run returns the age counter that a node has after the given number of steps.
func run(steps int) nodeapi.Age {
	a := nodeapi.Age(5)
	for range steps {
		a = a.Grown(1)
	}
	return a
}

// TestRollbackDetectedAfterStart starts a node with rows and a control state that were rolled back
// together. The node must exit as soon as it learns of a higher age counter, but not when it
// receives its current or its initial counter.
func TestRollbackDetectedAfterStart(t *testing.T) {
	t.Parallel()
	p := &Tracker{folder: t.TempDir(), startAge: run(3), memory: rollback.New(object.NewNodeID(), run(3), nil)}
	for _, c := range []struct {
		what  string
		heard func(now nodeapi.Age) nodeapi.Age
		ends  bool
	}{
		{"nothing", func(nodeapi.Age) nodeapi.Age { return 0 }, false},
		{"its last run", func(nodeapi.Age) nodeapi.Age { return run(3) }, false},
		{"itself", func(now nodeapi.Age) nodeapi.Age { return now }, false},
		{"more of its last run", func(nodeapi.Age) nodeapi.Age { return run(4) }, true},
		{"another run", func(now nodeapi.Age) nodeapi.Age { return now ^ 1 }, true},
	} {
		if err := p.setAge(p.startAge.Begun()); err != nil {
			t.Fatal(err)
		}
		if ends := p.check(c.heard(nodeapi.Age(p.age.Load()))) != nil; ends != c.ends {
			t.Errorf("it hears of %s: ends %v", c.what, ends)
		}
	}
}
