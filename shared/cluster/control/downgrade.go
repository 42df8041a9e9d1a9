package control

import (
	"encoding/json"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Level returns the feature level that a cluster needs to import the record.
func (r Record) Level() feature.Level {
	if e, ok := plainEnvelope(r.Value); ok {
		return e.Format
	}
	return levelOf(r.Value)
}

// ForBackup raises the level of a bucket's record if an older release would restore it with a weaker
// Deny. The stored record keeps its level, because an older process may have written it.
func (r Record) ForBackup() (Record, error) {
	if !IsBucket(r.Key) {
		return r, nil
	}
	b, err := DecodeBucket(r)
	if err != nil || !extendsDeny(b) {
		return r, err
	}

	var e envelope
	if err := json.Unmarshal(r.Value, &e); err != nil {
		return r, err
	}
	e.Format = max(e.Format, feature.Choices)
	r.Value, err = json.Marshal(e)
	return r, err
}

// DowngradeBucket returns the record of a bucket without the settings that need more than the given
// feature level, and the names of these settings.
func DowngradeBucket(r Record, level feature.Level) (_ Record, removed []string, err error) {
	b, err := DecodeBucket(r)
	if err != nil {
		return r, nil, err
	}

	var changes []setting.Change
	for _, kind := range setting.Kinds() {
		change, err := setting.Of(kind.About().Name, kind.Value(&b.Settings))
		if err == nil {
			change, err = change.Canonical()
		}
		if err != nil {
			return r, nil, err
		}
		if kind.Value(&b.Settings) == nil {
			continue
		}

		if needs, _, err := change.Needs(); err != nil || needs > level {
			removed = append(removed, change.Name)
		} else {
			changes = append(changes, change)
		}
	}

	hadPolicy := b.Policy != nil
	b.Settings = setting.Settings{}
	if err := b.Apply(changes...); err != nil {
		return r, nil, err
	}
	losesScope := level < feature.Choices && extendsDeny(b)
	if losesScope {
		b.DenyScope = ""
		removed = append(removed, "denyScope")
	}
	if losesScope || hadPolicy && b.Policy == nil { // the Deny statements no longer limit the keys
		b.Keys = nil
		removed = append(removed, "permissions of keys")
	}
	if level < feature.ProtectedHistory {
		if slices.ContainsFunc(b.Sources, func(s catalog.CloneSource) bool { return s.Policy != nil }) {
			removed = append(removed, "the denials of the clone's source")
		}
		b.Sources = nil
		b.MergeHistoryPrefixes()
	}
	if level < feature.Choices {
		for i := range b.Sources {
			b.Sources[i].DenialsOnly = false // the rule of level 19 admits no further reader
			b.Sources[i].DenyScope = ""
		}
	}

	r.Value, err = encodeRecord(b)
	return r, removed, err
}

// extendsDeny reports whether a Deny of the bucket, or of a clone's source, restricts users only
// because of its recorded scope.
func extendsDeny(b *catalog.Bucket) bool {
	inSource := func(s catalog.CloneSource) bool { return s.DenyScope.Extends(s.Policy) }
	return b.DenyScope.Extends(b.Policy) || slices.ContainsFunc(b.Sources, inSource)
}
