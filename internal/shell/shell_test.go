//go:build unix

package shell

import (
	"os/exec"
	"testing"
)

func TestShellReadsQuotedTextAsOneWord(t *testing.T) {
	for _, text := range []string{"", "photos", "a;echo RAN", "it's", "$(echo x)", "`echo x`", "a b", "a\nb", "~", "*", `a\`, `"`, "#", "{a,b}", "größe"} {
		out, err := exec.Command("sh", "-c", "set -- "+Quote(text)+`; printf '%s %s' "$#" "$1"`).Output()
		if err != nil || string(out) != "1 "+text {
			t.Errorf("%q, quoted as %s, is read as %q: %v", text, Quote(text), out, err)
		}
	}
}
