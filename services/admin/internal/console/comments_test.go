package console

import "testing"

func TestWithoutComments(t *testing.T) {
	for source, want := range map[string]string{
		"// it's a `comment\nf('http://h'); // stays\n": "\nf('http://h'); // stays\n",
		"/**\n * @param {T} a\n */\nf(a);\n":            "\n\n\nf(a);\n",
		"  /** @type {T} */\n  let a;\n":                "\n  let a;\n",
		"/** @type {T} */ (a).f();\n":                   "/** @type {T} */ (a).f();\n",
		"/** a\n b */ f();\n":                           "\n f();\n",
		"a = `\n// text\n/** text\n`;\n// comment\n":    "a = `\n// text\n/** text\n`;\n\n",
	} {
		if got := string(withoutComments([]byte(source))); got != want {
			t.Errorf("%q: got %q, want %q", source, got, want)
		}
	}
}
