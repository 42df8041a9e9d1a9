package s3xml

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"

	"hangar.example/hangar.git/internal/charset"
	"hangar.example/hangar.git/shared/domain/setting/s3document"
)

// Limits of a document that a client sends.
const (
	maxDepth = 16
	// MaxElements bounds the number of XML elements and attributes. A list of 10,000 parts with all
	// their fields fits within the limit. A parsed element is many times larger than its text.
	MaxElements = 100_000
	// MaxEqualSigns bounds the number of attributes in one XML tag, by counting equal signs: see
	// checkTags. An object key that consists only of equal signs is still within the limit.
	MaxEqualSigns = 4096
)

// Parse decodes a document into v, as xml.Unmarshal does. It rejects document type declarations,
// trailing content and documents that exceed the limits.
func Parse(raw []byte, v any) error {
	if err := checkTags(raw); err != nil {
		return err
	}
	tokens := &limitedTokens{d: xml.NewDecoder(bytes.NewReader(raw))}
	tokens.d.CharsetReader = tokens.transcode
	d := xml.NewTokenDecoder(tokens)
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errUnsupported
	}
	return nil
}

// Strict wraps v, a pointer to a struct with xml tags, so that Parse rejects unknown elements and
// any root element other than root. See package s3document.
func Strict(root string, v any) xml.Unmarshaler { return &strict{root, v} }

type strict struct {
	root string
	v    any
}

func (s *strict) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	return s3document.FromXML(d, start, s.root, s.v)
}

// checkTags refuses an XML tag with thousands of attributes. The decoder would allocate all the
// attributes, at fifty times the size of their text, before limitedTokens could count them. The
// check relies on the fact that a tag contains no '<'.
func checkTags(raw []byte) error {
	for tag := range bytes.SplitSeq(raw, []byte("<")) {
		if len(tag) > MaxEqualSigns && bytes.Count(tag, []byte("=")) > MaxEqualSigns {
			return errUnsupported
		}
	}
	return nil
}

// transcode converts the rest of a document from its declared encoding to UTF-8. Only one encoding
// declaration is accepted: each further one would convert the rest of the document again, and could
// double its size.
func (t *limitedTokens) transcode(encoding string, rest io.Reader) (io.Reader, error) {
	t.d.CharsetReader = nil
	decoded, err := charset.Named(encoding, rest)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(decoded)
	if err != nil {
		return nil, err
	}
	return bytes.NewReader(text), checkTags(text)
}

// limitedTokens is a token reader that enforces the limits on depth and elements. It rejects
// document type declarations, so there are no entities to expand.
type limitedTokens struct {
	d        *xml.Decoder
	depth    int
	elements int
	ended    bool
}

var errUnsupported = errors.New("document types, deep nesting, endless lists and trailing text are not accepted")

// Token implements xml.TokenReader.
func (t *limitedTokens) Token() (xml.Token, error) {
	for {
		tok, err := t.d.RawToken()
		if err != nil {
			return nil, err
		}

		switch tok := tok.(type) {
		case xml.Directive:
			return nil, errUnsupported
		case xml.StartElement:
			t.depth++
			t.elements += 1 + len(tok.Attr)
			if t.depth > maxDepth || t.elements > MaxElements || t.ended {
				return nil, errUnsupported
			}
		case xml.EndElement:
			t.depth--
			t.ended = t.depth == 0
		case xml.CharData:
			if t.depth == 0 {
				if !Blank(tok) {
					return nil, errUnsupported
				}
				continue
			}
		case xml.Comment, xml.ProcInst:
			continue
		}
		return tok, nil
	}
}

// Blank reports whether b contains only XML white space.
func Blank(b []byte) bool {
	return len(bytes.TrimLeft(b, " \t\n\r")) == 0
}
