package controlmerge

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// formerCopy is a copy of the control state from before a restore, or from the other side of a split.
type formerCopy struct {
	salvage.ControlFile
	// host offers the file, and is nil for a file of this process.
	host *nodeapi.Node

	// These are set once the file is read.
	*control.Copy
	lineage control.Lineage
	digest  [sha256.Size]byte
}

func (c *formerCopy) String() string {
	if c.host == nil {
		return c.Path
	}
	return c.Path + " on " + c.host.Hostname
}

// listCopies returns the files of this process and of all running storage nodes.
func (o *Ops) listCopies(ctx context.Context) (all []*formerCopy, err error) {
	own, err := o.Mirror.ForkCopies()
	if err != nil {
		return nil, err
	}
	for _, fork := range own {
		all = append(all, &formerCopy{ControlFile: salvage.ControlFile{ForkCopy: fork}})
	}

	alive, err := o.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return nil, err
	}
	for _, host := range alive.Nodes() {
		if !slices.Contains(ops.StorageServices, host.Service) {
			continue
		}
		files, err := salvage.ListControl(ctx, o.Caller, host)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			all = append(all, &formerCopy{ControlFile: file, host: &host})
		}
	}
	return all, nil
}

// read fetches and verifies the file. Errors: Corrupt, NotImplemented, Invalid; those of the transfer.
func (o *Ops) read(ctx context.Context, c *formerCopy, cluster string) (err error) {
	var export []byte
	if c.host == nil {
		export, err = os.ReadFile(c.Path)
	} else {
		export, err = salvage.ReadControl(ctx, o.Caller, *c.host, c.Path)
	}
	if err != nil {
		return err
	}

	if c.Copy, err = control.DecodeCopy(bytes.NewReader(export)); err != nil {
		return err
	}
	if c.Cluster != cluster {
		return fault.New(fault.Invalid, "it belongs to another cluster")
	}

	c.lineage = c.Lineage()
	if c.lineage.Branch != c.Branch { // the node knows that this name of a branch is ambiguous
		c.lineage = control.Lineage{Branch: c.Branch, Revisions: map[string]uint64{c.Branch: c.ControlFile.Revision}}
	}
	c.digest = sha256.Sum256(export)
	return nil
}

// findCopies reads one intact file of each former state, in a stable order. It reads nothing if the
// store includes them all. The changes name the files that are needed and cannot be read.
func (o *Ops) findCopies(ctx context.Context, v *control.View) (copies []*formerCopy, unreadable []adminv2.ControlChange, err error) {
	listed, err := o.listCopies(ctx)
	ours := v.Lineage()
	missed := func(c *formerCopy) bool { return c.Error != "" || !ours.Reaches(c.Branch, c.ControlFile.Revision) }
	if err != nil || !slices.ContainsFunc(listed, missed) {
		return nil, nil, err
	}

	slices.SortFunc(listed, func(a, b *formerCopy) int {
		return cmp.Or(cmp.Compare(a.Branch, b.Branch), cmp.Compare(a.ControlFile.Revision, b.ControlFile.Revision), cmp.Compare(a.String(), b.String()))
	})
	for _, c := range listed {
		twin := func(other *formerCopy) bool {
			return other.Branch == c.Branch && other.ControlFile.Revision == c.ControlFile.Revision
		}
		if c.Error != "" || slices.ContainsFunc(copies, twin) {
			continue
		}

		switch err := o.read(ctx, c, v.Cluster.ID); {
		case fault.Is(err, fault.Corrupt), fault.Is(err, fault.NotImplemented), fault.Is(err, fault.Invalid):
			c.Error = control.Reason(err)
		case err != nil:
			return nil, nil, err
		default:
			copies = append(copies, c)
		}
	}

	for _, c := range listed {
		covered := func(other *formerCopy) bool { return other.lineage.Reaches(c.Branch, c.ControlFile.Revision) }
		needed := c.Branch == "" || !ours.Reaches(c.Branch, c.ControlFile.Revision) && !slices.ContainsFunc(copies, covered)
		if c.Error != "" && needed {
			text := fmt.Sprintf("repeat the changes in this file, and delete it (it cannot be read: %s)", c.Error)
			unreadable = append(unreadable, adminv2.ControlChange{Action: adminv2.ControlManual, Record: c.String(), Text: text})
		}
	}
	return copies, unreadable, nil
}

// unmerged returns the copies with changes that neither the store nor another copy includes.
func unmerged(copies []*formerCopy, ours control.Lineage) []*formerCopy {
	return slices.DeleteFunc(slices.Clone(copies), func(c *formerCopy) bool {
		successor := func(other *formerCopy) bool { return other != c && other.lineage.Includes(c.lineage) }
		return ours.Includes(c.lineage) || slices.ContainsFunc(copies, successor)
	})
}
