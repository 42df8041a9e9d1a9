package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// printMachines prints the status of joined machines, with a row for each machine instead of each
// node.
func printMachines(p *terminal.Page, s adminv2.ClusterStatus) {
	t := terminal.NewTable("MACHINE", "ZONE", "STATE", ">FREE", "STORES")
	for _, m := range s.Overview.Machines {
		state := machineState(m)
		free := terminal.Cell{}
		disks := map[string]adminv2.FreeSpace{} // of the block nodes, by file system
		for _, n := range s.Nodes {
			if !m.Up || !n.IsUp || !slices.Contains(m.Nodes, n.ID) {
				continue
			}
			if n.Failing != "" {
				state = nodeState(p, n)
			}
			if n.Service == "blocks" && n.DataPartition != nil {
				disks[cmp.Or(n.DataPartition.FileSystem, n.ID)] = *n.DataPartition
				n.DataPartition = totalSpace(disks)
			}
			if n.Service == "blocks" || free == (terminal.Cell{}) {
				free = freeSpace(n, map[string]string{})
			}
		}
		t.Row(m.Name, m.Zone, state, free, machineDuties(m))
	}

	p.Table(t)
	p.Line()
	printOverview(p, s.Overview)
	printFailing(p, s)
	printNotes(p, s)
}

func totalSpace(disks map[string]adminv2.FreeSpace) *adminv2.FreeSpace {
	var sum adminv2.FreeSpace
	for _, d := range disks {
		sum.Available += d.Available
		sum.Total += d.Total
	}
	return &sum
}

// printOverview prints the cluster's fault tolerance and the recommended next steps.
func printOverview(p *terminal.Page, o *adminv2.Overview) {
	if o.Serves {
		p.Line(o.Summary)
	} else {
		p.Line(terminal.Bad(o.Summary))
	}
	if o.Pending != "" {
		p.Line(o.Pending)
	}
	for _, advice := range o.Advice {
		p.Line(terminal.Warn(advice))
	}
}

// controlWait bounds the wait for the control state to be replicated to three machines, which
// normally takes seconds.
const controlWait = 3 * time.Minute

var errControlPending = errors.New("the data is in place, but buckets, keys and layout are not on three machines yet")

// awaitControlHosts waits until the control state of joined machines can survive the failure of one
// machine, if the cluster has enough machines. The result is the cluster's overview, or nil if the
// cluster does not consist of joined machines.
func awaitControlHosts(c *command.CLI, cmd *cobra.Command) (*adminv2.Overview, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), controlWait)
	defer cancel()

	for said := false; ; said = true {
		s, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
		if e, ok := errors.AsType[*adminclient.Error](err); ok && e.Refused() {
			return nil, nil // the token may be limited to layout operations
		}
		if err != nil || s.Overview == nil || s.Overview.Pending == "" {
			return s.Overview, err
		}
		if !said {
			fmt.Fprintln(cmd.ErrOrStderr(), s.Overview.Pending)
		}

		if patience.Sleep(ctx, time.Second/2) != nil {
			return nil, cmp.Or(cmd.Context().Err(), fmt.Errorf("%w. %s See hangar status", errControlPending, s.Overview.Summary))
		}
	}
}

// maxNodesWithTransports is the largest cluster for which the status lists the direct connections.
const maxNodesWithTransports = 24

// printTransports prints whether each process reaches the storage nodes directly or over NATS.
// Nodes of one service that a process reaches in the same way share a line. For a large cluster, it
// prints only the fallbacks to NATS.
func printTransports(p *terminal.Page, nodes []adminv2.NodeStatus) {
	type transport struct{ payload, why string }
	payloads := map[adminv2.NodeID]string{}
	for _, n := range nodes {
		payloads[adminv2.NodeID(n.ID)] = map[string]string{"meta": "Rows", "blocks": "Blocks"}[n.Service]
	}

	for _, n := range nodes {
		if !n.IsUp {
			continue
		}

		to, order := map[transport][]string{}, []transport{}
		for _, w := range n.Ways {
			if w.Why == "" && len(nodes) > maxNodesWithTransports {
				continue
			}
			t := transport{cmp.Or(payloads[w.To], "Requests"), w.Why}
			if to[t] == nil {
				order = append(order, t)
			}
			to[t] = append(to[t], command.ShortID(w.To))
		}

		for _, t := range order {
			from := n.Service + " " + command.ShortID(n.ID)
			names := strings.Join(to[t], ", ")
			if t.why == "" {
				p.Line(t.payload, " travel directly from ", from, " to ", names)
			} else {
				p.Line(t.payload, " travel over NATS from ", from, " to ", names, ": ", t.why)
			}
		}
	}
}

// printDisks prints the disks of servers with --disks, and whether one may fail.
func printDisks(p *terminal.Page, v *adminv2.DiskOverview) {
	t := terminal.NewTable("DISK", "ZONE", "STATE", ">USED", ">SIZE", "")
	for _, d := range v.Disks {
		state := terminal.Warn(d.State)
		used := terminal.Bytes(d.UsedBytes)
		size := terminal.Bytes(d.TotalBytes)
		switch d.State {
		case "ok":
			state = terminal.Good(d.State)
		case "offline":
			state = terminal.Bad(d.State)
			used = ""
			size = ""
		}
		t.Row(d.Path, d.Zone, state, used, size, terminal.Faint(d.Detail))
	}

	p.Table(t)
	p.Line()
	p.Line("Usable space: ", terminal.Bytes(v.UsableBytes), ", with each object on ", terminal.Plural(int64(v.Copies), "disk"), ".")
	if v.FreeBytes != nil {
		p.Line("Free for new objects: ", terminal.Bytes(*v.FreeBytes), ", until the first disk is full.")
	}
	p.Line(terminal.Strong(v.Summary))
}
