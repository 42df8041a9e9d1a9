package catalog

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/setting"
)

// RuleTag pairs a tag in the filter of a lifecycle rule with the encrypted form that the tag has in
// the bucket's objects. The pair lets metadata nodes apply the rule without an encryption key.
type RuleTag struct {
	Tag    setting.Tag `json:"tag"`
	Sealed []byte      `json:"sealed"`
}

// RuleTagOf returns the plaintext of an encrypted tag, if a lifecycle rule of the bucket filters on
// that tag.
func (b *Bucket) RuleTagOf(sealed string) (setting.Tag, bool) {
	for _, t := range b.RuleTags {
		if string(t.Sealed) == sealed {
			return t.Tag, true
		}
	}
	return setting.Tag{}, false
}

// SealRuleTags updates RuleTags to match the lifecycle rules, using each tag encryption key that is
// available in the given keyring. A missing RuleTags entry is safe: the lifecycle rule with that
// tag merely deletes no objects.
func (b *Bucket) SealRuleTags(ring *sealkey.Ring) (changed bool) {
	asked := map[setting.Tag]bool{}
	var tags []setting.Tag
	for _, rule := range b.Lifecycle {
		for _, t := range rule.Tags {
			if !asked[t] {
				asked[t] = true
				tags = append(tags, t)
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
				all = append(all, RuleTag{t, sealed})
				changed = true
			}
		}
	}
	b.RuleTags = all
	return changed
}
