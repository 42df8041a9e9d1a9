package machines

import (
	"errors"

	"hangar.example/hangar.git/shared/domain/object"
)

// HostNames returns the names of the hosts of the control state, according to a data directory.
func HostNames(dir string) []string {
	s, err := readState(dir)
	if s == nil || err != nil {
		return nil
	}
	return s.hostNames()
}

// OtherHostNodes returns the storage nodes of the machines that TakeOver would lock out.
func OtherHostNodes(dir string) (nodes []object.NodeID, err error) {
	s, err := readState(dir)
	if s == nil || err != nil {
		return nil, err
	}
	self, _, err := tlsConfig(s.Key)
	for _, id := range s.Control.Hosts {
		if m := s.find(id); m != nil && id != self {
			nodes = append(nodes, m.NodeIDs()...)
		}
	}
	return nodes, err
}

// TakeOver makes a stopped machine the only host of the control state, and marks the previous hosts
// as removed. The callback must create the NATS directory of the new control group. The change is
// written only after the callback has succeeded.
func TakeOver(dir string, fill func(Group) error) error {
	s, err := readState(dir)
	if err != nil {
		return err
	}
	if s == nil || s.Cluster == "" {
		return errors.New("this machine does not belong to a cluster")
	}

	id, _, err := tlsConfig(s.Key)
	if err != nil {
		return err
	}
	if s.selfRemoved() {
		return ErrRemoved
	}

	for _, lost := range s.Control.Hosts {
		if m := s.find(lost); m != nil && lost != id {
			m.markRemoved()
		}
	}

	s.Control = Group{Edition: s.Control.Edition + 1, Hosts: []ID{id}}
	if err := fill(s.Control); err != nil {
		return err
	}
	return s.write(dir)
}
