package wire

import (
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// DescribeMachine writes a machine.
func DescribeMachine(m ops.MachineUse) adminv2.Machine {
	nodes := make([]string, 0, len(m.Nodes))
	for _, n := range m.Nodes {
		nodes = append(nodes, n.Long())
	}
	return adminv2.Machine{
		ID: m.ID, Name: m.Name, Zone: m.Zone, Addresses: NonNil(m.Addrs), Here: m.Here, Up: m.Up, Control: m.Control, Nodes: nodes,
		Needed: m.Needed, Witness: m.Witness, Partitions: m.Partitions, OnlyCopies: m.Alone,
	}
}
