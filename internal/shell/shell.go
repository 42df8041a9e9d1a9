// Package shell quotes text for the commands that Hangar prints. Operators paste these commands,
// and other users may have chosen the names in them.
package shell

import (
	"runtime"
	"strings"
	"unicode"
)

// safePunctuation has no special meaning in a shell.
const safePunctuation = "/._-+:@"

// Quote returns text as one word of a POSIX shell. Text without special characters is unchanged.
func Quote(text string) string {
	if isPlain(text, safePunctuation) {
		return text
	}
	return AlwaysQuote(text)
}

// AlwaysQuote is like Quote, but also quotes text without special characters.
func AlwaysQuote(text string) string {
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Path quotes a local path for the shell of this operating system.
func Path(path string) string { return PathOn(runtime.GOOS, path) }

// PathOn quotes a path for the shell of the given operating system.
func PathOn(system, path string) string {
	switch {
	case system != "windows":
		return Quote(path)
	case isPlain(path, safePunctuation+`\`):
		return path
	}
	return `"` + path + `"` // a Windows path cannot contain a double quote
}

func isPlain(text, punctuation string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(punctuation, r)
	})
}
