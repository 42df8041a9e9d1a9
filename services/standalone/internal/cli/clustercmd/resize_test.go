package clustercmd

import (
	"fmt"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestResizePlan(t *testing.T) {
	node := func(host string, capacity int64, duty adminv2.Duty) adminv2.NodeStatus {
		service, _, _ := strings.Cut(host, "-")
		n := adminv2.NodeStatus{ID: host, Hostname: &host, Service: service, Zone: "zone", IsUp: true, Duty: duty}
		if capacity > 0 {
			n.Role = &adminv2.AssignedRole{Capacity: &capacity}
		}
		return n
	}

	const serving = adminv2.DutyServing
	nameless := node("meta-4", 5, serving)
	nameless.IsUp, nameless.Hostname = false, nil
	add, remove := resize{add: []string{"meta-4"}}, resize{remove: []string{"meta-4"}}
	for name, c := range map[string]struct {
		resize resize
		fourth adminv2.NodeStatus
		want   string
	}{
		"a new node gets the median capacity": {add, node("meta-4", 0, adminv2.DutyNone), "assign meta-4 20"},
		"an existing role is kept":            {add, node("meta-4", 5, serving), "done"},
		"a role is removed":                   {remove, node("meta-4", 5, serving), "remove meta-4"},
		"a leaving node is awaited":           {remove, node("meta-4", 0, adminv2.DutyLeaving), "wait"},
		"a drained node can be switched off":  {remove, node("meta-4", 0, adminv2.DutyNone), "done"},
		"an unidentified node is refused":     {remove, nameless, "is down"},
		"an unknown host is not added":        {add, node("meta-5", 0, adminv2.DutyNone), "no storage node"},
		"an unknown host is not removed":      {remove, node("meta-5", 5, serving), "no storage node"},
	} {
		changes, draining, err := c.resize.plan([]adminv2.NodeStatus{
			node("meta-1", 90, serving), node("meta-2", 10, serving), node("meta-3", 20, serving),
			node("blocks-1", 1, serving), node("blocks-4", 0, adminv2.DutyNone), c.fourth,
		})
		got := "done"

		switch {
		case err != nil:
			got = err.Error()
		case len(changes) > 1:
			got = "several changes"
		case len(changes) == 1 && changes[0].Remove != nil:
			got = "remove " + changes[0].ID
		case len(changes) == 1:
			got = fmt.Sprint("assign ", changes[0].ID, " ", *changes[0].Capacity)
		case draining:
			got = "wait"
		}

		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
