package versions

import (
	"slices"

	"hangar.example/hangar.git/shared/rows/record"
)

// GapMerges maps a merged gap of one object to the gaps that it has replaced, which may be merged
// gaps themselves.
type GapMerges map[record.Gap][]record.Gap

// Merges returns the gaps that the change has merged to make room in the object's row.
func (c *Change) Merges() GapMerges { return c.merges }

func (c *Change) addGap(g record.Gap) {
	all := append(slices.Clone(c.object.Gaps), g)
	c.object.AddGap(g)
	if len(c.object.Gaps) == len(all) {
		return
	}

	if c.merges == nil {
		c.merges = GapMerges{}
	}
	kept := func(g record.Gap) bool { return slices.Contains(c.object.Gaps, g) }
	c.merges[c.object.Gaps[0]] = slices.DeleteFunc(all, kept)
}

// hasGap reports whether a deleted version may have been the latest at the given time, instead of the
// version found. A merged gap counts as a whole unless Store.Merges has its parts.
func (c *Change) hasGap(micros uint64, found *record.ObjectHead) bool {
	gaps := slices.Clone(c.object.Gaps)
	for len(gaps) > 0 {
		g := gaps[0]
		gaps = gaps[1:]
		if !g.Hides(micros, found) {
			continue
		}

		parts := c.s.Merges[g]
		if len(parts) == 0 {
			return true
		}
		gaps = append(gaps, parts...)
	}
	return false
}
