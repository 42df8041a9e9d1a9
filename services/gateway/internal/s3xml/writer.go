// Package s3xml writes the XML documents of S3 responses, and parses the documents of requests with
// bounded memory.
package s3xml

import (
	"bytes"
	"encoding/xml"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
)

const (
	// Declaration is the XML declaration that begins every response document.
	Declaration = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"
	// Namespace is the namespace of S3's documents.
	Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
)

// Marshal encodes v, a pointer to a struct with xml tags, as a document with the given root element.
func Marshal(root string, v any) ([]byte, error) {
	b := bytes.NewBufferString(Declaration)
	start := xml.StartElement{Name: xml.Name{Local: root}, Attr: []xml.Attr{{Name: xml.Name{Local: "xmlns"}, Value: Namespace}}}
	err := xml.NewEncoder(b).EncodeElement(v, start)
	return b.Bytes(), err
}

// Writer builds an XML document by appending to a buffer. Writer avoids encoding/xml because
// listings spend most of their time writing XML. The zero value writes no XML declaration.
type Writer struct {
	b    []byte
	root string // the element that Finish closes
}

// New returns a Writer for a short document. The caller must open and close the root element.
func New() *Writer { return &Writer{b: append(make([]byte, 0, 512), Declaration...)} }

var pool = sync.Pool{New: func() any { return new(Writer) }}

// maxPooled is the capacity of the largest buffer that returns to the pool.
const maxPooled = 4 << 20

// NewDocument returns a Writer for a short document, and opens its root element in S3's namespace.
func NewDocument(root string) *Writer { return &Writer{appendRoot(make([]byte, 0, 512), root), root} }

// NewPooled is like NewDocument, for a long document. Send the document with Reader.
func NewPooled(root string) *Writer {
	x := pool.Get().(*Writer)
	x.b = appendRoot(x.b[:0], root)
	x.root = root
	return x
}

func appendRoot(b []byte, name string) []byte {
	b = append(b, Declaration+"<"...)
	b = append(b, name...)
	return append(b, ` xmlns="`+Namespace+`">`...)
}

// Finish closes the root element that NewDocument or NewPooled opened, and returns the document.
func (x *Writer) Finish() []byte {
	x.End(x.root)
	return x.b
}

// Bytes returns the document written so far.
func (x *Writer) Bytes() []byte { return x.b }

// Raw appends markup without escaping it.
func (x *Writer) Raw(markup string) { x.b = append(x.b, markup...) }

// Start writes a start tag.
func (x *Writer) Start(name string) {
	x.b = append(x.b, '<')
	x.b = append(x.b, name...)
	x.b = append(x.b, '>')
}

// End writes an end tag.
func (x *Writer) End(name string) {
	x.b = append(x.b, '<', '/')
	x.b = append(x.b, name...)
	x.b = append(x.b, '>')
}

// Element writes an element that contains text.
func (x *Writer) Element(name, text string) {
	x.Start(name)
	x.Text(text)
	x.End(name)
}

// Optional is like Element, but writes nothing if text is empty.
func (x *Writer) Optional(name, text string) {
	if text != "" {
		x.Element(name, text)
	}
}

// Echo is like Element, for text that the client sent. Echo replaces characters that XML 1.0
// forbids: if the client's parser rejected the response, the client would lose the upload id, ETag
// or error code.
func (x *Writer) Echo(name, text string) {
	x.Element(name, strings.Map(func(r rune) rune {
		if Forbidden(r) {
			return utf8.RuneError
		}
		return r
	}, text))
}

// Forbidden reports whether XML 1.0 forbids the character r. Object keys may contain such characters.
func Forbidden(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF
}

// Key writes an element that contains an object key or a prefix, percent-encoded if urlEncode is set.
func (x *Writer) Key(name, key string, urlEncode bool) {
	x.Start(name)
	if urlEncode {
		x.b = appendURL(x.b, key)
	} else {
		x.Text(key)
	}
	x.End(name)
}

// Int writes an element that contains a number.
func (x *Writer) Int(name string, n int64) {
	x.Start(name)
	x.b = strconv.AppendInt(x.b, n, 10)
	x.End(name)
}

// Bool writes an element that contains true or false.
func (x *Writer) Bool(name string, v bool) { x.Element(name, strconv.FormatBool(v)) }

// Time writes an element that contains a time. As in S3, the milliseconds are always zero, so that
// the time equals the one in HTTP headers.
func (x *Writer) Time(name string, t time.Time) {
	x.Start(name)
	x.b = t.UTC().AppendFormat(x.b, time.RFC3339) // several times faster than any other layout
	x.b = append(x.b[:len(x.b)-len("Z")], ".000Z"...)
	x.End(name)
}

// ETag writes an ETag element, and adds the quotes.
func (x *Writer) ETag(etag string) {
	x.Raw("<ETag>&quot;")
	x.Text(etag)
	x.Raw("&quot;</ETag>")
}

// Text appends s with XML escaping. Characters that XML forbids become numeric references, as in
// S3's own responses. Clients that cannot parse such references ask for encoding-type=url.
func (x *Writer) Text(s string) {
	from := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c < utf8.RuneSelf {
			if ref := escapes[c]; ref != "" {
				x.b = append(x.b, s[from:i]...)
				x.b = append(x.b, ref...)
				from = i + 1
			}
			i++
			continue
		}

		r, size := utf8.DecodeRuneInString(s[i:])
		if r == 0xFFFE || r == 0xFFFF || r == utf8.RuneError && size == 1 {
			x.b = append(x.b, s[from:i]...)
			if size > 1 {
				x.b = append(x.b, "&#x"...)
				x.b = strconv.AppendInt(x.b, int64(r), 16)
				x.b = append(x.b, ';')
			} else {
				x.b = append(x.b, "\uFFFD"...)
			}
			from = i + size
		}
		i += size
	}
	x.b = append(x.b, s[from:]...)
}

// escapes holds the XML escape sequence for each ASCII character that needs one.
var escapes = func() (t [utf8.RuneSelf]string) {
	for c := range 0x20 {
		t[c] = "&#x" + strconv.FormatInt(int64(c), 16) + ";"
	}
	t['&'], t['<'], t['>'], t['"'] = "&amp;", "&lt;", "&gt;", "&quot;"
	t[0x7F] = "&#x7f;"
	return t
}()

// appendURL percent-encodes s except for unreserved characters and '/'. A space
// becomes %20, which every decoder reads alike.
func appendURL(b []byte, s string) []byte {
	const hex = "0123456789ABCDEF"
	for i := 0; i < len(s); i++ {
		if c := s[i]; plainInURL(c) {
			b = append(b, c)
		} else {
			b = append(b, '%', hex[c>>4], hex[c&15])
		}
	}
	return b
}

func plainInURL(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' ||
		c == '-' || c == '_' || c == '.' || c == '~' || c == '/' || c == '*'
}

// Reader returns a reader of the finished document. Closing the reader returns x to the pool of
// Writers.
func (x *Writer) Reader() io.ReadCloser {
	r := &pooledReader{x: x}
	r.Reset(x.b)
	return r
}

type pooledReader struct {
	bytes.Reader
	x *Writer
}

func (r *pooledReader) Close() error {
	if r.x != nil && cap(r.x.b) <= maxPooled {
		pool.Put(r.x)
	}
	r.x = nil
	r.Reset(nil)
	return nil
}
