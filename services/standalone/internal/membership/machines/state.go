package machines

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/domain/object"
)

// File is the file in the data directory that holds the machine's key and the machine list: see
// docs/format/machines.md.
const File = "machine.json"

// Machine is an entry of the machine list, which is replicated to all machines.
type Machine struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	Zone string `json:"zone"`
	// Addrs are the addresses (host:port) that the machine has published. Edition is the version
	// number of this machine list entry: in a merge, the entry with the higher number wins.
	Addrs   []string `json:"addrs,omitempty"`
	Edition uint64   `json:"edition"`
	// Nodes are the ids of the storage nodes that the machine has published.
	Nodes []string `json:"nodes,omitempty"`
	// JoinServer marks a NATS server of a cluster of separate processes. Services is set only for a
	// machine that has joined a cluster of separate processes, and lists the services that the
	// machine was admitted for. See guest.go.
	JoinServer bool     `json:"door,omitempty"`
	Services   []string `json:"services,omitempty"`
	// Removed marks the entry as a permanent tombstone, which was set at RemovedAt.
	Removed   bool      `json:"gone,omitempty"`
	RemovedAt time.Time `json:"removed,omitzero"`
}

// NodeIDs returns the valid ids in Nodes.
func (m *Machine) NodeIDs() (ids []object.NodeID) {
	for _, text := range m.Nodes {
		if id, err := object.ParseNodeID(text); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// Unpublished reports whether the entry is still the one that the inviter wrote at the admission. The
// machine replaces it over its first link.
func (m *Machine) Unpublished() bool { return m.Edition == 1 }

// markRemoved turns the entry into a tombstone, unless it is a tombstone already.
func (m *Machine) markRemoved() {
	if !m.Removed {
		m.Removed = true
		m.RemovedAt = time.Now().UTC().Truncate(time.Second)
		m.Edition++
	}
}

// Group is the control group: the machines that host the control state. The Group is replicated
// with the machine list, and the Group with the highest version number (Edition) wins.
type Group struct {
	Edition uint64 `json:"edition"`
	Hosts   []ID   `json:"on"`
	// FirstEdition is the version number that the group had when its NATS cluster was created, if
	// hosts were replaced since. FirstEdition is 0 if the NATS cluster was created for the current
	// version of the group.
	FirstEdition uint64 `json:"servers,omitempty"`
}

// Generation returns the version number that the control group had when its NATS servers were
// created.
func (s Group) Generation() uint64 { return cmp.Or(s.FirstEdition, s.Edition) }

// Unclustered reports whether the group has a single NATS server that was never part of a cluster.
func (s Group) Unclustered() bool { return len(s.Hosts) == 1 && s.FirstEdition == 0 }

// supersedes reports whether s wins over o in a merge. Two machines may concurrently choose the
// same version number for different control groups. The ids of the hosts then break the tie, in the
// same way on all machines.
func (s Group) supersedes(o Group) bool {
	byID := func(a, b ID) int { return bytes.Compare(a[:], b[:]) }
	return cmp.Or(cmp.Compare(s.Edition, o.Edition), slices.CompareFunc(s.Hosts, o.Hosts, byID)) > 0
}

// Has reports whether a machine is a host of the group.
func (s Group) Has(id ID) bool { return slices.Contains(s.Hosts, id) }

// state is the content of File.
type state struct {
	Version int    `json:"version"`
	Key     []byte `json:"key"` // the seed of an Ed25519 key
	// Cluster is the id of the cluster, or empty until the machine is admitted.
	Cluster string `json:"cluster,omitempty"`
	Control Group  `json:"control"`
	// Machines lists all current and removed members, including this machine.
	Machines    []Machine    `json:"machines,omitempty"`
	Invitations []invitation `json:"invitations,omitempty"`
	// Public holds the extra addresses that were most recently passed to Network.Invite.
	Public []string `json:"public,omitempty"`
	// Part is the set of services that the machine joined for. Unproposed is set until the machine's
	// layout roles are staged.
	Part       Part `json:"part,omitzero"`
	Unproposed bool `json:"unproposed,omitempty"`
}

// The format versions of File.
const (
	// firstVersion is read, and replaced by MarkMigrated.
	firstVersion = 1
	// joinServerVersion is written by join servers, and the machines that join through them.
	joinServerVersion = 2
	// stateVersion has the content of firstVersion. Release 1.0 refuses it, whereas it would hang on
	// an unknown feature level.
	stateVersion = 3
)

// MarkMigrated replaces firstVersion. Call it once the cluster has outgrown release 1.0.
func (n *Network) MarkMigrated() error {
	if s := n.snapshot(); s == nil || s.Version != firstVersion {
		return nil
	}
	return n.update(func(s *state) error { s.Version = stateVersion; return nil })
}

// readState reads File in a data directory. It returns nil if the file does not exist.
func readState(dir string) (*state, error) {
	path := filepath.Join(dir, File)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var s state
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	if s.Version < firstVersion || s.Version > stateVersion {
		return nil, fmt.Errorf("%s was written by a newer version of Hangar", path)
	}
	return &s, nil
}

func (s *state) write(dir string) error {
	if s.hasJoinServers() {
		s.Version = joinServerVersion
	}
	return datadir.Write(dir, File, s)
}

// clone returns a copy that can be modified while other goroutines read s.
func (s *state) clone() *state {
	c := *s
	c.Machines = slices.Clone(s.Machines)
	c.Invitations = slices.Clone(s.Invitations)
	return &c
}

// member returns the entry of a current member, or nil.
func (s *state) member(id ID) *Machine {
	if m := s.find(id); m != nil && !m.Removed {
		return m
	}
	return nil
}

// find returns the entry of a current or removed member, or nil.
func (s *state) find(id ID) *Machine {
	i := slices.IndexFunc(s.Machines, func(m Machine) bool { return m.ID == id })
	if i < 0 {
		return nil
	}
	return &s.Machines[i]
}

// hostNames returns the names of the machines in the control group.
func (s *state) hostNames() (names []string) {
	for _, id := range s.Control.Hosts {
		if m := s.find(id); m != nil {
			names = append(names, m.Name)
		}
	}
	return names
}

// merge applies another machine's list and control group to s, and reports whether s changed. For
// each machine, a tombstone wins, and otherwise the entry with the higher version number wins.
func (s *state) merge(others []Machine, control Group) (changed bool) {
	if control.supersedes(s.Control) {
		s.Control, changed = control, true
	}

	for _, o := range others {
		known := s.find(o.ID)
		switch {
		case known == nil:
			s.Machines = append(s.Machines, o)
			changed = true
		case known.Removed:
		case o.Removed || o.Edition > known.Edition:
			*known, changed = o, true
		}
	}
	slices.SortFunc(s.Machines, func(a, b Machine) int { return cmp.Compare(a.ID.String(), b.ID.String()) })
	return changed
}

// unusedZone returns the given zone name, with a number appended if a member already has that zone.
// By default each machine is in a separate zone.
func (s *state) unusedZone(like string) string {
	name := like
	for i := 2; slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.Zone == name && !m.Removed }); i++ {
		name = fmt.Sprintf("%s-%d", like, i)
	}
	return name
}

// HostedElsewhere reports whether the control state may have moved out of the original NATS
// directory of a data directory. The result is also true if File cannot be read.
func HostedElsewhere(dir string) bool {
	s, err := readState(dir)
	if s == nil || err != nil {
		return err != nil
	}
	id, _, err := tlsConfig(s.Key)
	return err != nil || s.Control.Edition > 1 || !s.Control.Has(id)
}
