// Package charset converts text files to UTF-8. Editors and shells, especially on Windows, add a
// byte-order mark or write UTF-16. Use this package to read settings, secrets, documents and dumps.
package charset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// UTF8 removes a byte order mark, and converts text that it marks as UTF-16. Other text is returned
// unchanged.
func UTF8(text []byte) ([]byte, error) {
	decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), text)
	return decoded, err
}

// Reader is the streaming form of UTF8.
func Reader(text io.Reader) io.Reader {
	return transform.NewReader(text, unicode.BOMOverride(transform.Nop))
}

// ErrNotText means that a file is in a legacy encoding, is UTF-16 without a byte order mark, or is binary.
var ErrNotText = errors.New("not UTF-8 text: save the file with the encoding UTF-8")

// Valid reports whether text is UTF-8 without NUL bytes. UTF-16 without a byte order mark is often
// valid UTF-8, but has NUL bytes.
func Valid(text []byte) bool { return utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 }

// Decode is like UTF8, but refuses a result that is not Valid. The error names the first such line.
func Decode(raw []byte) ([]byte, error) {
	text, err := UTF8(raw)
	if err != nil || Valid(text) {
		return text, err
	}

	number := 0
	for line := range strings.Lines(lineEnds.Replace(string(text))) {
		number++
		if !Valid([]byte(line)) {
			break
		}
	}
	return nil, fmt.Errorf("line %d: %w", number, ErrNotText)
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Named decodes text from the encoding that a document declares, as xml.Decoder.CharsetReader does.
// Text declared as UTF-16 is passed through: it was either converted already, or is UTF-8 with a
// wrong declaration.
func Named(name string, text io.Reader) (io.Reader, error) {
	if strings.HasPrefix(strings.ToLower(name), "utf-16") {
		return text, nil
	}
	e, err := htmlindex.Get(name)
	if err != nil {
		return nil, fmt.Errorf("the encoding %q is not known", name)
	}
	return e.NewDecoder().Reader(text), nil
}
