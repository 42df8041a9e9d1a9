package console

import "bytes"

// withoutComments empties the lines of a JavaScript module that have only a comment, which make up a
// fifth of the download. Line numbers stay, and so do the lines within a template literal.
func withoutComments(source []byte) []byte {
	var out []byte
	var inComment, inTemplate bool
	for line := range bytes.Lines(source) {
		text := bytes.TrimSpace(line)
		_, afterComment, ends := bytes.Cut(text, []byte("*/"))
		switch {
		case inTemplate:
		case inComment:
			inComment = !ends
			line = append(bytes.Clone(afterComment), '\n')
		case bytes.HasPrefix(text, []byte("//")):
			line = []byte("\n")
		case bytes.HasPrefix(text, []byte("/**")) && len(afterComment) == 0:
			inComment = !ends
			line = []byte("\n")
		}

		if bytes.Count(line, []byte("`"))%2 == 1 {
			inTemplate = !inTemplate
		}
		out = append(out, line...)
	}
	return out
}
