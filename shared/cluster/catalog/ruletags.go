package catalog

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/setting"
)

// RuleTag is a tag that a lifecycle rule asks for, and how objects of the bucket have the tag
// sealed. By RuleTags metadata nodes apply the rule without a key.
type RuleTag struct {
	Tag    setting.Tag `json:"tag"`
	Sealed []byte      `json:"sealed"`
}

// RuleTagOf returns the tag that a sealed tag stands for, if a rule of the bucket asks for the tag.
func (b *Bucket) RuleTagOf(sealed string) (setting.Tag, bool) {
	for _, t := range b.RuleTags {
		if string(t.Sealed) == sealed {
			return t.Tag, true
		}
	}
	return setting.Tag{}, false
}

// SealRuleTags brings RuleTags up to the rules, as far as the ring has keys of tags. A tag that is
// missing there only keeps its rule from deleting.
func (b *Bucket) SealRuleTags(ring *sealkey.Ring) (changed bool) {
	asked := map[setting.Tag]bool{}
	var tags []setting.Tag
	for _, rule := range b.Lifecycle {
		for _, t := range rule.Tags {
			if !asked[t] {
				asked[t], tags = true, append(tags, t)
			}
		}
	}
	all := slices.DeleteFunc(slices.Clone(b.RuleTags), func(t RuleTag) bool { return !asked[t.Tag] })
	changed = len(all) < len(b.RuleTags)
	for _, e := range ring.Stored().Keys {
		if e.Use != sealkey.Tags {
			continue
		}
		for _, t := range tags {
			sealed, err := ring.SealTag(e.ID, b.ID, t.Key, t.Value)
			if err == nil && !slices.ContainsFunc(all, func(have RuleTag) bool { return bytes.Equal(have.Sealed, sealed) }) {
				all, changed = append(all, RuleTag{t, sealed}), true
			}
		}
	}
	b.RuleTags = all
	return changed
}
