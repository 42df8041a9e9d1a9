package remote

import "maps"

// Traits records which features a store was seen to have or to lack. A feature without an entry is
// untested. Bucket replication persists Traits, so the feature names are part of a stored format.
type Traits = map[string]bool

// The names of the features in Traits.
const (
	// Tags means that the store preserves object tags.
	Tags = "tags"
	// Locks means that the store keeps and enforces retention and legal holds.
	Locks = "locks"
	// Checksums means that the store keeps additional checksums.
	Checksums = "checksums"
	// Digests means that the store verifies Content-MD5.
	Digests = "digests"
	// Versioning means that the access key can read the bucket's versioning state and list its
	// versions.
	Versioning = "versioning"
	// UnequalParts means that the parts of a multipart upload may differ in size.
	UnequalParts = "unequal-parts"
	// QuickWrites means that the store accepts several writes to one key within a second, and keeps
	// their order.
	QuickWrites = "quick-writes"

	// The store accepts these headers in an upload.
	tagHeader, lockHeader, checksumHeader, conditionHeader = "tag-header", "lock-header", "checksum-header", "condition-header"
	// The store treats keys of these forms as different from their normalized forms.
	leadingSlash, doubleSlash, dotSegments, backslash, unicodeForms = "leading-slash", "double-slash", "dot-segments", "backslash", "unicode-forms"
	letterCase                                                      = "letter-case"
)

// Traits returns the known features of the store. The caller must not modify the map.
func (b *Bucket) Traits() Traits {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.traits
}

// SetTraits replaces the known traits, for example with the traits of an earlier connection.
func (b *Bucket) SetTraits(t Traits) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.traits = t
}

// Lacks reports whether the store is known to lack a feature.
func (b *Bucket) Lacks(feature string) bool { return Lacks(b.Traits(), feature) }

// Lacks reports whether traits show that a feature is missing.
func Lacks(t Traits, feature string) bool {
	has, known := t[feature]
	return known && !has
}

func (b *Bucket) learn(feature string, has bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if was, known := b.traits[feature]; !known || was != has {
		next := Traits{}
		maps.Copy(next, b.traits)
		next[feature] = has
		b.traits = next
	}
}

var limitations = []struct{ feature, text string }{
	{Versioning, "Old versions are not copied: the key cannot read the target's versioning or list its versions"},
	{Tags, "Tags are not copied: the target keeps none"},
	{Locks, "Retention and legal holds are not copied: the target has no Object Lock, or the key cannot use it"},
	{Checksums, "Additional checksums are not copied: the target keeps none"},
	{Digests, "The target does not verify Content-MD5: its ETags are compared instead"},
	{UnequalParts, "Multipart objects with unequal parts get another ETag: the target needs equal parts"},
	{leadingSlash, `Keys that begin with "/" are not copied: the target would rename them`},
	{doubleSlash, `Keys that contain "//" are not copied: the target would rename them`},
	{dotSegments, `Keys with a segment "." or ".." are not copied: the target would rename them`},
	{backslash, `Keys that contain "\" are not copied: the target would rename them`},
	{letterCase, "Keys with upper-case letters are not copied: the target ignores case, so Photo.jpg would overwrite photo.jpg"},
	{unicodeForms, "Of keys that differ only in Unicode normalization, one is copied: the target takes them for the same"},
}

// Limitations returns sentences for an operator, which say what is lost when a bucket is copied to
// a store with the given features.
func Limitations(t Traits) (sentences []string) {
	for _, l := range limitations {
		if Lacks(t, l.feature) {
			sentences = append(sentences, l.text)
		}
	}
	return sentences
}
