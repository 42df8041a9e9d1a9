package control

import (
	"context"
	"fmt"
	"maps"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

const keyLineage = "lineage"

// lineageRecord is written by each restore and each merge of the control state.
type lineageRecord struct {
	// ID is random, because two sides of a split can restore into the same generation.
	ID string `json:"id,omitempty"`
	// Includes has the last revision of each other branch that was restored, merged or discarded.
	Includes map[string]catalog.Revision `json:"includes,omitempty"`
}

// Lineage is a version vector of the keys, buckets and other portable records. Each restore starts a
// new branch of their history. The Lineage tells an outdated copy from one with changes that a restore
// has missed.
type Lineage struct {
	Branch string
	// Revisions has the last included revision of each branch, Branch among them.
	Revisions map[string]catalog.Revision
}

// lineageAt returns the lineage of a state with this record, at a revision of the given generation.
func (r lineageRecord) lineageAt(generation uint64, revision catalog.Revision) Lineage {
	l := Lineage{Branch: fmt.Sprint(generation)}
	if r.ID != "" {
		l.Branch += "-" + r.ID
	}
	l.Revisions = unite(r.Includes, map[string]catalog.Revision{l.Branch: revision})
	return l
}

// Revision returns the revision on the lineage's own branch.
func (l Lineage) Revision() catalog.Revision { return l.Revisions[l.Branch] }

// Reaches reports whether l includes a revision of a branch.
func (l Lineage) Reaches(branch string, revision catalog.Revision) bool {
	return l.Revisions[branch] >= revision
}

// Includes reports whether other has no change that l has not seen.
func (l Lineage) Includes(other Lineage) bool { return l.Reaches(other.Branch, other.Revision()) }

// IsBaseOf reports whether l has exactly the changes that a and b have in common.
func (l Lineage) IsBaseOf(a, b Lineage) bool {
	for branch, revision := range a.Revisions {
		if !l.Reaches(branch, min(revision, b.Revisions[branch])) {
			return false
		}
	}
	return a.Includes(l) && b.Includes(l)
}

func unite(vectors ...map[string]catalog.Revision) map[string]catalog.Revision {
	all := map[string]catalog.Revision{}
	for _, vector := range vectors {
		for branch, revision := range vector {
			all[branch] = max(all[branch], revision)
		}
	}
	return all
}

// Lineage returns the lineage of the View.
func (v *View) Lineage() Lineage {
	return valueOf(recordByKey[lineageRecord](v, keyLineage)).lineageAt(generation(v.Revision), v.Revision)
}

// WasRestored reports whether the control state was ever restored.
func (v *View) WasRestored() bool { return generation(v.Revision) > 0 }

// Lineage returns the lineage of the copy.
func (c *Copy) Lineage() Lineage { return c.state.lineage() }

// lineage ends at the last change of a portable record, so that leases and ages make no copy differ.
func (s *state) lineage() Lineage {
	var last catalog.Revision
	for _, kind := range portable {
		for r := range under(s.records, kind) {
			last = max(last, r.rev())
		}
	}
	return valueOf(recordByKey[lineageRecord](&View{records: s.records}, keyLineage)).lineageAt(generation(s.revision), last)
}

// startBranch adds the lineage record of a new branch to the records of a restore.
func startBranch(records map[string][]byte, included []Lineage) (err error) {
	if records[keyCluster] == nil {
		return nil
	}

	next := lineageRecord{ID: catalog.RandomHex(4)}
	for _, l := range included {
		next.Includes = unite(next.Includes, l.Revisions)
	}
	records[keyLineage], err = encodeRecord(next)
	return err
}

// streamLineage returns the lineage of the state that the stream holds.
func (s *Store) streamLineage(ctx context.Context) (Lineage, error) {
	record, _, err := load[lineageRecord](ctx, s, keyLineage)
	if err != nil {
		return Lineage{}, err
	}
	info, err := s.stream.Info(ctx)
	if err != nil {
		return Lineage{}, unavailable(err)
	}
	return valueOf(record).lineageAt(generation(info.State.LastSeq), info.State.LastSeq), nil
}

// MarkMerged records that the control state needs no further change from a copy with this lineage.
func (s *Store) MarkMerged(ctx context.Context, merged Lineage) (catalog.Revision, error) {
	return upsert(ctx, s, keyLineage, func(r *lineageRecord) error {
		next := unite(r.Includes, merged.Revisions)
		if maps.Equal(next, r.Includes) {
			return catalog.ErrUnchanged
		}
		r.Includes = next
		return nil
	})
}
