package machines

import (
	"reflect"
	"testing"
)

// TestGuestIsTrustedOnlyAboutItsNodes: a machine that has joined a cluster of separate processes
// cannot add or remove machines, or give itself more services.
func TestGuestIsTrustedOnlyAboutItsNodes(t *testing.T) {
	joinServer, guest := Machine{ID: ID{1}, JoinServer: true, Edition: 1}, Machine{ID: ID{2}, Name: "attic", Services: []string{Blocks, Gateway}, Edition: 1}
	s := &state{Machines: []Machine{joinServer, guest}}
	said := message{Control: Group{Edition: 9, Hosts: []ID{guest.ID}}, Machines: []Machine{
		{ID: joinServer.ID, Removed: true, Edition: 9},
		{ID: guest.ID, Name: "cellar", JoinServer: true, Services: []string{Meta}, Addrs: []string{"example.org:1"}, Nodes: []string{"a"}, Edition: 2},
		{ID: ID{3}, Name: "friend", Services: []string{Meta}, Edition: 1},
	}}

	guest.Nodes, guest.Edition = []string{"a"}, 2
	want := &state{Machines: []Machine{joinServer, guest}}
	if !s.mergeFrom(guest.ID, said) || !reflect.DeepEqual(s, want) {
		t.Errorf("the door knows %+v, want %+v", s, want)
	}

	said.Machines[1].Nodes, said.Machines[1].Edition = []string{"a", "b"}, 3
	if s.mergeFrom(guest.ID, said) || s.mergeFrom(ID{3}, said) {
		t.Errorf("more nodes than services, or a stranger, were believed: %+v", s)
	}
}

// TestJoinServerValidatesRequests: a refused join request does not use up the invitation.
func TestJoinServerValidatesRequests(t *testing.T) {
	o := options(t.TempDir(), "nats-1")
	o.JoinServer = true
	d := start(t, o)
	line, err := ParseLine(d.invite(t))
	if err != nil {
		t.Fatal(err)
	}

	for i, c := range []struct {
		what string
		joinRequest
		in bool
	}{
		{"a wrong secret", joinRequest{Secret: make([]byte, secretBytes), Services: []string{Meta}}, false},
		{"an earlier version", joinRequest{Secret: line.Secret}, false},
		{"the admin service", joinRequest{Secret: line.Secret, Services: []string{Meta, "admin"}}, false},
		{"a guest of another cluster", joinRequest{Secret: line.Secret, Services: []string{Meta}, Cluster: "other"}, false},
		{"a metadata node", joinRequest{Secret: line.Secret, Services: []string{Meta}}, true},
	} {
		id := ID{byte(i)}
		if r := d.admit(t.Context(), id, c.joinRequest); (r.Joined != nil) != c.in || d.Lookup(id).Guest() != c.in {
			t.Errorf("%s: %+v", c.what, r)
		}
	}
}
