package process

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestDataOfAnotherOwnerIsRefused: data of another node or cluster is refused and gets no owner file. A node accepts its
// own data if the data was written before owner files existed.
func TestDataOfAnotherOwnerIsRefused(t *testing.T) {
	node, other := object.NewNodeID(), object.NewNodeID()
	for _, c := range []struct {
		what    string
		owner   datadir.Owner // content of the owner file; zero for no file
		holds   string        // an existing file
		member  bool
		refused bool
	}{
		{what: "a new node"},
		{what: "a node that goes on", owner: datadir.Owner{Cluster: "ours", Node: node}, holds: "rows/MANIFEST"},
		{what: "another cluster's", owner: datadir.Owner{Cluster: "theirs", Node: node}, holds: "rows/MANIFEST", refused: true},
		{what: "another cluster's, of which only the mark is left", owner: datadir.Owner{Cluster: "theirs", Node: node}, refused: true},
		{what: "another node's rows", owner: datadir.Owner{Cluster: "ours", Node: other}, holds: "rows/MANIFEST", member: true, refused: true},
		{what: "a member from before there were marks", holds: "rows/MANIFEST", member: true},
		{what: "a member whose mark is damaged", holds: "rows/owner", member: true},
		{what: "somebody's from before there were marks", holds: "rows/MANIFEST", refused: true},
		{what: "bodies without rows", holds: "bodies/1.seg", refused: true},
	} {
		d := Data{Node: node, Dir: t.TempDir(), Marked: "rows", Further: []string{"bodies"}}
		if c.owner != (datadir.Owner{}) {
			if err := datadir.WriteOwner(filepath.Join(d.Dir, "rows"), c.owner); err != nil {
				t.Fatal(err)
			}
		}

		if c.holds != "" {
			file := filepath.Join(d.Dir, c.holds)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		v := &control.View{Cluster: catalog.Cluster{ID: "ours"}, Layout: &catalog.Layout{Meta: layout.Ring{Nodes: []object.NodeID{other}}}}
		if c.member {
			v.Layout.Meta.Nodes = append(v.Layout.Meta.Nodes, node)
		}

		err := d.Check(v)
		if fault.Is(err, fault.Invalid) != c.refused || !c.refused && err != nil {
			t.Errorf("%s: %v", c.what, err)
		}
		if err != nil {
			continue
		}
		if err := d.Mark(v); err != nil {
			t.Fatal(err)
		}

		v.Layout = nil
		if err := d.Check(v); err != nil {
			t.Errorf("%s, once it is marked: %v", c.what, err)
		}
	}
}
