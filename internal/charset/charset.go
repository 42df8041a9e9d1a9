// Package charset converts text files to UTF-8. Editors and shells, especially on Windows, add a
// byte-order mark or write UTF-16. Use this package to read settings, secrets, documents and dumps.
package charset

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// UTF8 removes a byte-order mark, and converts UTF-16 to UTF-8. Other text is returned unchanged.
func UTF8(text []byte) []byte {
	t := decoder(text)
	if t == nil {
		return text
	}
	decoded, _, err := transform.Bytes(t, text)
	if err != nil {
		return text // leave malformed text for the caller's parser to reject
	}
	return decoded
}

// Reader is the streaming form of UTF8.
func Reader(text io.Reader) io.Reader {
	r := bufio.NewReader(text)
	head, _ := r.Peek(3) // a later read reports the error
	if t := decoder(head); t != nil {
		return transform.NewReader(r, t)
	}
	return r
}

// decoder detects the encoding from the first bytes, and returns nil for UTF-8 without a byte-order
// mark. Every file that Hangar reads begins with an ASCII character, and the UTF-16 encoding of an
// ASCII character contains a zero byte.
func decoder(head []byte) transform.Transformer {
	marked := func(mark string) bool { return len(head) >= len(mark) && string(head[:len(mark)]) == mark }
	switch {
	case marked("\xEF\xBB\xBF"), marked("\xFF\xFE"), marked("\xFE\xFF"):
		return unicode.BOMOverride(transform.Nop)
	case len(head) < 2:
		return nil
	case head[0] != 0 && head[1] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()
	case head[0] == 0 && head[1] != 0:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder()
	}
	return nil
}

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
