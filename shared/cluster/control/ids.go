package control

import (
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// generatedKeyID matches the ids that catalog.NewKeyID generates. Imported access key ids may be
// ordinary words, so a key name may legitimately be a prefix of an imported id.
var generatedKeyID = regexp.MustCompile(`^GK[0-9a-f]{24}$`)

// byID parses the given name as a bucket id, and returns the bucket with that id, or nil.
func (v *View) byID(name string) *catalog.Bucket {
	if len(name) < 2*len(object.BucketID{}) {
		return nil // fast path for most names, which avoids allocating a parse error per request
	}
	if id, err := object.ParseBucketID(name); err == nil {
		return v.Bucket(id)
	}
	return nil
}

// listedName returns the name under which a bucket with the given alias is listed. The listed name
// is normally the alias. If the alias is the id of another bucket, the bucket is listed under its
// own id.
func (v *View) listedName(b object.BucketID, alias string) string {
	if other, err := object.ParseBucketID(alias); err == nil && other != b && v.has(other) {
		return b.String()
	}
	return alias
}

// isIDPrefix reports whether the given name is a prefix of the id of any record of one kind. The
// parameter `prefix` selects the kind of record, and `except` is an id to ignore.
func (v *View) isIDPrefix(prefix, name, except string) bool {
	if len(name) < catalog.LeastOfID {
		return false
	}
	for s := range under(v.records, prefix+name) {
		if s.exists() && s.key()[len(prefix):] != except {
			return true
		}
	}
	return false
}

// NewBucketName returns an error if a name is not allowed as a new alias of a bucket. It returns
// nil for a name that is already in use, because the write of the alias reports that conflict. k is
// the access key for a local alias, or nil for a global alias. Errors: Invalid.
func (v *View) NewBucketName(k *catalog.Key, name string) error {
	if err := catalog.ValidBucketName(name); err != nil {
		return err
	}
	if v.Alias(name) != nil {
		return nil
	}
	if k != nil {
		if id, ok := k.Aliases[name]; ok && v.has(id) {
			return nil
		}
	}

	// A name that merely has the form of a bucket id is harmless: ids are random, so no later bucket
	// gets that id.
	if _, known := get(v.records, prefixBkt, name); known {
		return fault.Wrap(fault.Invalid, catalog.ErrInvalidBucketName, "%q is the id of a bucket: choose another name", name)
	}
	if v.isIDPrefix(prefixBkt, name, "") { // bucket names and ids are both in lower case
		return fault.Wrap(fault.Invalid, catalog.ErrInvalidBucketName, "%q is a prefix of another bucket's id: choose a longer name", name)
	}
	return nil
}

// NewKeyName returns an error if a name is not allowed for the access key with the given id. The id
// may be empty for a key that is about to be created. Errors: Invalid.
func (v *View) NewKeyName(id, name string) error {
	taken := name != id && v.Key(name) != nil
	if hex, ok := strings.CutPrefix(strings.ToLower(name), "gk"); ok && len(name) >= catalog.LeastOfID {
		for s := range under(v.records, prefixKey+"GK"+hex) {
			other := s.key()[len(prefixKey):]
			taken = taken || s.exists() && other != id && generatedKeyID.MatchString(other)
		}
	}
	if taken {
		return fault.New(fault.Invalid, "%q is the id of another access key, or a prefix of it: choose another name", name)
	}
	return nil
}

// NewTokenName is NewKeyName for admin tokens.
func (v *View) NewTokenName(id, name string) error {
	if v.isIDPrefix(prefixTok, strings.ToLower(name), id) { // token ids are in lower case
		return fault.New(fault.Invalid, "%q is the id of another admin token, or a prefix of it: choose another name", name)
	}
	return nil
}

// NamedLikeIDs returns the sorted bucket aliases that are the id of another bucket, or a prefix of
// such an id. Only earlier versions of Hangar allowed aliases that look like bucket ids.
func (v *View) NamedLikeIDs() (names []string) {
	add := func(name string, of object.BucketID) {
		if strings.Trim(name, "0123456789abcdef") != "" || !v.has(of) {
			return
		}
		if v.isIDPrefix(prefixBkt, name, of.String()) {
			names = append(names, name)
		}
	}

	for l := range scanIndex(v.index, indexAlias) {
		add(l[bucketIDBytes:], object.BucketID([]byte(l[:bucketIDBytes])))
	}
	for l := range scanIndex(v.index, indexLocalAlias) {
		_, name, _ := strings.Cut(l[bucketIDBytes:], indexSeparator)
		add(name, object.BucketID([]byte(l[:bucketIDBytes])))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
