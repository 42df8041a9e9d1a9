package terminal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf16"
)

// WriteJSON writes v as JSON and a newline, on one line if indent is empty. Control and
// bidirectional characters in strings are escaped, which does not change the value.
func WriteJSON(w io.Writer, v any, indent string) error {
	var plain, safe bytes.Buffer
	e := json.NewEncoder(&plain)
	e.SetIndent("", indent)
	_, verbatim := v.(json.RawMessage)
	e.SetEscapeHTML(!verbatim)
	if err := e.Encode(v); err != nil {
		return err
	}

	for _, r := range plain.String() {
		if r == '\n' || !unsafe(r) { // the encoder has escaped the newlines within strings
			safe.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&safe, `\u%04x`, unit)
		}
	}
	_, err := safe.WriteTo(w)
	return err
}
