package problems

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// healthyDisks returns a layout of one partition on up to three disks, and its nodes.
func healthyDisks(disks int) (*catalog.Layout, map[object.NodeID]ops.Node) {
	l, nodes := &catalog.Layout{}, map[object.NodeID]ops.Node{}
	for _, service := range catalog.StorageServices {
		ring := l.Ring(service)
		ring.Epoch, ring.Assign = 1, [][]uint16{[]uint16{0, 1, 2}[:disks]}
		for i := range disks {
			id, path := object.NodeID{service[0], byte(i)}, fmt.Sprint("/mnt/", i)
			ring.Nodes = append(ring.Nodes, id)
			l.Roles = append(l.Roles, catalog.Role{Node: id, Service: service, Zone: "box", Disk: path, CapacityBytes: 100})
			nodes[id] = ops.Node{Up: true, TotalBytes: 100, AvailableBytes: 100, FileSystem: path, Node: nodeapi.Node{Status: nodeapi.Status{Disk: &nodeapi.Disk{Devices: fmt.Sprint("box/sd", i)}}}}
		}
	}
	l.Blocks.LastIsWitness = disks == 3
	return l, nodes
}

func TestADiskMayFailOnlyWhileAllOthersAreInSync(t *testing.T) {
	blocks, meta := object.NodeID{'b'}, object.NodeID{'m'}
	for _, c := range []struct {
		disks          int
		node           object.NodeID
		change         func(*ops.Node)
		state, summary string
	}{
		{3, blocks, func(*ops.Node) {}, "ok", "Any one disk may fail"},
		{2, blocks, func(*ops.Node) {}, "ok", "loses no data"},
		{1, blocks, func(*ops.Node) {}, "ok", "stored once"},
		{2, blocks, func(n *ops.Node) { n.Up = false }, "offline", "/mnt/0 is offline"},
		{3, meta, func(n *ops.Node) { n.Up = false }, "offline", "/mnt/0 is offline"},
		{3, blocks, func(n *ops.Node) { n.Failing = "full" }, "unwritable", "/mnt/0 is unwritable"},
		{3, blocks, func(n *ops.Node) { n.PendingBlocks = 1 }, "syncing", "catching up"},
		{3, blocks, func(n *ops.Node) { n.Uncompared = true }, "syncing", "catching up"},
		{3, meta, func(n *ops.Node) { n.UnrestoredRows = true }, "ok", "/mnt/0 has corrupt metadata"},
		{3, blocks, func(n *ops.Node) { n.FileSystem = "/mnt/1" }, "ok", "same file system"},
		{3, blocks, func(n *ops.Node) { n.Devices = "box/sd0 box/sd2" }, "ok", "/mnt/0 and /mnt/2 are on the same disk (sd2)"},
	} {
		l, nodes := healthyDisks(c.disks)
		n := nodes[c.node]
		c.change(&n)
		nodes[c.node] = n
		var h Health
		h.checkStorage(l, nodes, nil)
		v, mayFail := h.Disks, c.summary == "Any one disk may fail"
		if len(v.Disks) != c.disks || v.Disks[0].State != c.state || !strings.Contains(v.Summary, c.summary) ||
			v.MayFail != mayFail || v.Redundant != (mayFail || c.summary == "loses no data") {
			t.Errorf("want %s and %q, got %+v", c.state, c.summary, v)
		}

		if shared := c.summary == "same file system"; shared && v.UsableBytes != 50 || !shared && v.UsableBytes != 100 {
			t.Errorf("%s: %d bytes are usable", c.summary, v.UsableBytes)
		}
		if !n.Up && h.Problems[0].Name != "disk-offline" {
			t.Errorf("an offline disk is reported as %+v", h.Problems)
		}
	}
}

func serverWithOfflineDisk(warning string, nodes ...object.NodeID) ops.Node {
	status := nodeapi.Status{Warnings: []string{warning}, WarningSources: []string{"disks"}, OfflineNodes: nodes}
	return ops.Node{Up: true, Node: nodeapi.Node{Service: "admin", Hostname: "backup-nas", Status: status}}
}

func TestOfflineDiskIsNotConfusedWithTheSamePathOnAnotherHost(t *testing.T) {
	l, nodes := healthyDisks(3)
	for id, n := range nodes {
		n.Hostname = "nas"
		nodes[id] = n
	}

	var h Health
	h.checkProcess(serverWithOfflineDisk("/mnt/1: the disk does not respond", object.NodeID{'x'}), 0, nil)
	h.checkStorage(l, nodes, nil)
	if got := h.Disks.Disks[1].State; got != "ok" {
		t.Errorf("/mnt/1 on nas: got the state %s, want ok", got)
	}
}

func TestADiskThatItsServerHasStoppedIsOneProblem(t *testing.T) {
	l, nodes := healthyDisks(3)
	var h Health
	h.checkProcess(serverWithOfflineDisk("any wording", object.NodeID{'b', 1}, object.NodeID{'m', 1}), 0, nil)
	h.checkStorage(l, nodes, nil)
	if len(h.Problems) != 1 || h.Disks.MayFail || h.Disks.Disks[1].State != "offline" {
		t.Errorf("got %+v and %+v", h.Problems, h.Disks)
	}
}

func TestAReplacedDiskIsRebuiltAndNotExpectedBack(t *testing.T) {
	l, nodes := healthyDisks(3)
	lost, fresh := object.NodeID{'b'}, object.NodeID{'n'}
	next, err := l.Replace(lost, fresh, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	next.Change.Skip, nodes[fresh], nodes[lost] = []object.NodeID{lost}, nodes[lost], ops.Node{}
	*nodes[fresh].Disk = nodeapi.Disk{Unfilled: 1, FillPercent: 40}
	var h Health
	h.checkStorage(&next, nodes, nil)
	if len(h.Problems) != 1 || !strings.Contains(h.Problems[0].Message, "rebuilt") || h.Disks.Redundant || h.Disks.Disks[0].Detail != "40 %" {
		t.Errorf("got %+v and %+v", h.Problems, h.Disks)
	}
}

func TestUnknownDeviceQualifiesTheSummary(t *testing.T) {
	l, nodes := healthyDisks(3)
	nodes[object.NodeID{'b'}].Devices = ""

	var h Health
	h.checkStorage(l, nodes, nil)
	if want := "unknown, because /mnt/0"; !strings.Contains(h.Disks.Summary, want) {
		t.Errorf("got the summary %q, want %q in it", h.Disks.Summary, want)
	}
}

func TestZonesOnOneDeviceAreReportedWithoutAProblem(t *testing.T) {
	for device, want := range map[string]bool{"box/sd0": false, "other/sd1": false, "box/sd1": true} {
		l, nodes := healthyDisks(3)
		for i := range l.Roles {
			l.Roles[i].Disk = ""
		}
		nodes[object.NodeID{'b'}].Devices = device

		var h Health
		h.checkStorage(l, nodes, nil)
		if (h.SharedStorage != "") != want || len(h.Problems) > 0 {
			t.Errorf("%s: got %q and the problems %v, want shared=%v and no problem", device, h.SharedStorage, h.Problems, want)
		}
	}
}

func TestDiskShowsTheErrorsOfBothNodes(t *testing.T) {
	l, nodes := healthyDisks(3)
	nodes[object.NodeID{'m'}].Errors.Read = 1
	n := nodes[object.NodeID{'b'}]
	n.Errors.Checksum = 30
	n.WarningSources = []string{"disk errors"}
	nodes[object.NodeID{'b'}] = n

	var h Health
	h.checkStorage(l, nodes, nil)
	want := "1 read, 0 write and 30 checksum errors"
	if d := h.Disks.Disks; d[0].State != "failing" || d[0].Detail != want || d[1].State != "ok" || d[1].Detail != "" {
		t.Errorf("got %+v, want only the first disk failing with %s", d, want)
	}
}

func TestFullestDiskLimitsTheFreeSpace(t *testing.T) {
	l, nodes := healthyDisks(3)
	nodes[object.NodeID{'b'}].ReserveBytes = 70
	if got := *freeForObjects(l, nodes); got != 30 {
		t.Errorf("got %d free bytes, want 30", got)
	}
}
