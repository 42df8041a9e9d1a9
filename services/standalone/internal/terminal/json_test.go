package terminal

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestWriteJSONEscapesControlCharacters(t *testing.T) {
	const name = "é\u009b2J\u202e\x7f\U000e0041\n"
	quoted, err := json.Marshal(name)
	if err != nil {
		t.Fatal(err)
	}

	for _, v := range []any{name, json.RawMessage(quoted)} {
		var out strings.Builder
		if err := WriteJSON(&out, v, ""); err != nil {
			t.Fatal(err)
		}
		var back string
		if err := json.Unmarshal([]byte(out.String()), &back); err != nil || back != name {
			t.Errorf("%T reads back as %q, %v", v, back, err)
		}
		if want := `"é\u009b2J\u202e\u007f\udb40\udc41\n"` + "\n"; out.String() != want {
			t.Errorf("%T: %q, want %q", v, out.String(), want)
		}
	}
}
