package objects

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// An encrypted object tag is stored with an empty tag key and with the ciphertext as the tag value.
// No plaintext tag has an empty key.

func isPlain(t Tag) bool { return t.Key != "" }

// packTags returns the stored form of tags. Each tag is encrypted if the cluster has a keyring.
// Errors: Invalid; seal.ErrNoKey.
func (s *sealer) packTags(b object.BucketID, tags []Tag) (record.Tags, error) {
	if len(tags) == 0 {
		return "", nil
	}
	if slices.ContainsFunc(tags, func(t Tag) bool { return !isPlain(t) }) {
		return "", invalid("a tag needs a key")
	}

	ring := s.cfg.Seals.Keys()
	if !ring.Begun() {
		return record.PackTags(tags)
	}

	sealed := make([]Tag, len(tags))
	for i, t := range tags {
		text, err := ring.SealTag(ring.Stored().Tags, b, t.Key, t.Value)
		if err != nil {
			return "", err
		}
		sealed[i].Value = string(text)
	}
	return record.PackTags(sealed)
}

// openTags is the inverse of packTags. Errors: seal.ErrNoKey; Corrupt.
func (s *sealer) openTags(b object.BucketID, packed record.Tags) (tags []Tag, err error) {
	tags = packed.List()
	for i, t := range tags {
		if isPlain(t) {
			continue
		}
		if tags[i].Key, tags[i].Value, err = s.cfg.Seals.Keys().UnsealTag(b, []byte(t.Value)); err != nil {
			return nil, err
		}
	}
	return tags, nil
}

// attributesOf decodes stored attributes. It returns the errors of openTags.
func (s *sealer) attributesOf(b object.BucketID, a record.Attributes) (Attributes, error) {
	tags, err := s.openTags(b, a.Tags)
	return Attributes{Tags: tags, Retention: a.Retention, Hold: a.Hold, Readers: a.Readers}, err
}

func hasPlainTags(a *record.Attributes) bool { return slices.ContainsFunc(a.Tags.List(), isPlain) }

// encodeAttributes returns the stored form of a new object's attributes. It fails if
// Config.Attributes reports that the cluster cannot store attributes yet.
func (s *sealer) encodeAttributes(b object.BucketID, a Attributes) (record.Attributes, error) {
	tags, err := s.packTags(b, a.Tags)
	r := record.Attributes{Tags: tags, Retention: a.Retention, Hold: a.Hold, Readers: a.Readers}
	return r, err
}
