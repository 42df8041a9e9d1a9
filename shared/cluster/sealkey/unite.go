package sealkey

import "slices"

// Unite adds the keys of another branch of the cluster's history. Unlike Merge, it repeats that
// branch's rotations and retirements of named keys. The retirement of a root key needs RetireRoot.
// Errors: ErrUnchanged.
func (d *Draft) Unite(other *Keyring) error {
	known := len(d.next.Keys)
	unchanged := d.Merge(other)
	added := len(d.next.Keys) - known

	// The last version of a name encrypts new data. Merge has put the other branch's keys first.
	d.next.Keys = slices.Concat(d.next.Keys[added:], d.next.Keys[:added])
	branch := Open(nil, other)
	for i := known; i < len(d.next.Keys); i++ { // a rotation must not undo a retirement that it has not seen
		e := &d.next.Keys[i]
		if current := d.ring.names[e.Name]; current != nil && current.Retired && !branch.isRetired(current.ID) {
			e.Retired = true
		}
	}

	for _, theirs := range other.Keys {
		if e := d.find(theirs.ID); theirs.Retired && e.Use == Named && !e.Retired {
			e.Retired = true
			unchanged = nil
		}
	}
	return unchanged
}

func (r *Ring) isRetired(id ID) bool { return r.entries[id] != nil && r.entries[id].Retired }

// RetiredIn returns the root keys that are in use in r, and that another keyring provably has retired.
func (r *Ring) RetiredIn(other *Keyring) []ID {
	theirs := Ring{entries: Open(nil, other).entries, keys: r.keys}
	return slices.DeleteFunc(r.Roots(), func(id ID) bool { return !theirs.provenRetired(id) })
}
