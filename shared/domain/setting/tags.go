package setting

import (
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Tag is a tag of a bucket or an object.
type Tag struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Tags are the tags of a bucket, in the order in which they were given.
type Tags []Tag

// Limits of tags, in characters.
const (
	maxTagKey     = 128
	maxTagValue   = 256
	maxBucketTags = 50
)

// ErrTooManyTags means that the limit on the number of tags is exceeded. S3 has no specific error
// code for too many tags.
var ErrTooManyTags = errors.New("too many tags")

// TagError is an error that identifies the invalid tag, as S3's error document does.
type TagError struct {
	Err error
	Key string
	// Value is set only if the tag's value is invalid.
	Value *string
}

func (e *TagError) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *TagError) Unwrap() error { return e.Err }

// ValidTags rejects the tag keys and values that S3 rejects, and duplicate keys. The parameter
// `reserved` is the error message for keys with the prefix "aws:". Errors: a TagError of kind
// Invalid, with ErrTag.
func ValidTags(tags []Tag, reserved string) error {
	seen := make(map[string]bool, len(tags))
	for _, t := range tags {
		wrong, e := "", &TagError{Key: t.Key}
		switch {
		case strings.HasPrefix(strings.ToLower(t.Key), "aws:"):
			wrong = reserved
		case t.Key == "" || !tagText(t.Key, maxTagKey):
			wrong = "The TagKey you have provided is invalid"
		case !tagText(t.Value, maxTagValue):
			wrong, e.Value = "The TagValue you have provided is invalid", &t.Value
		case seen[t.Key]:
			wrong = "Cannot provide multiple Tags with the same key"
		}
		if wrong != "" {
			e.Err = fault.Wrap(fault.Invalid, ErrTag, "%s", wrong)
			return e
		}
		seen[t.Key] = true
	}
	return nil
}

// tagText reports whether s is a valid tag key or value within the given length in characters.
// Letters, digits and spaces of any script are valid, and so is some punctuation.
func tagText(s string, most int) bool {
	return utf8.ValidString(s) && utf8.RuneCountInString(s) <= most && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r) && !unicode.In(r, unicode.Zs) && !strings.ContainsRune("_.:/=+-@", r)
	})
}

// TagDocument is S3's Tagging document.
type TagDocument struct {
	TagSet *TagSet `xml:"TagSet"`
}

// TagSet is the TagSet element of a document.
type TagSet struct {
	Tags []tagElement `xml:"Tag"`
}

type tagElement struct {
	Key   *string `xml:"Key"`
	Value *string `xml:"Value"`
}

// Read returns the tags of a document; without a TagSet there are none, as in S3. Errors:
// Invalid, with ErrMalformed.
func (d *TagDocument) Read() (tags []Tag, err error) {
	if d.TagSet == nil {
		return nil, nil
	}
	return d.TagSet.Read()
}

// Read returns the tags. Errors: Invalid, with ErrMalformed.
func (s *TagSet) Read() ([]Tag, error) { return readTags(s.Tags) }

func readTags(elements []tagElement) (tags []Tag, err error) {
	for _, t := range elements {
		if t.Key == nil || t.Value == nil {
			return nil, malformed("a tag requires a Key and a Value")
		}
		tags = append(tags, Tag{*t.Key, *t.Value})
	}
	return tags, nil
}

// WriteTags returns the document for tags.
func WriteTags(tags []Tag) *TagDocument {
	return &TagDocument{&TagSet{writeTags(tags)}}
}

func writeTags(tags []Tag) (elements []tagElement) {
	for _, t := range tags {
		elements = append(elements, tagElement{&t.Key, &t.Value})
	}
	return elements
}

var tags = &definition[Tags, TagDocument]{
	about: About{Name: "tags", S3: S3{
		Query: "tagging", Root: "Tagging", Get: "GetBucketTagging", Put: "PutBucketTagging", Delete: "DeleteBucketTagging", Status: 204,
	}},
	field: func(s *Settings) *Tags { return &s.Tags },
	valid: func(t Tags) error {
		if len(t) > maxBucketTags {
			return fault.Wrap(fault.Invalid, ErrTooManyTags, "Bucket tag count cannot be greater than %d", maxBucketTags)
		}
		return ValidTags(t, "System tags cannot be added/updated by requester")
	},
	read:  func(d *TagDocument) (Tags, error) { return d.Read() },
	write: func(t Tags) *TagDocument { return WriteTags(t) },
}
