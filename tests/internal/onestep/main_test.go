package main

import (
	"go/parser"
	"go/token"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestFoldedSteps(t *testing.T) {
	for statement, want := range map[string]int{
		"if u.mu.Lock(); !u.closed {}":             1,
		"if n++; n > limit {}":                     1,
		"if n += size; n > limit {}":               1,
		"if s.last = now; s.last.IsZero() {}":      1,
		"if done = true; err != nil {}":            1,
		"if a, err = f(), g(); err != nil {}":      1,
		"if ok {} else if stop(); late {}":         1,
		"switch close(c); {case late:}":            1,
		"for all := &s.uploads; ; {}":              1,
		"for mu.Lock(); busy; {}":                  1,
		"if err := f(); err != nil {}":             0,
		"if s.file, err = open(); err != nil {}":   0,
		"switch n, err = read(); {case err!=nil:}": 0,
		"for attempt := 0; ; attempt++ {}":         0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() {"+statement+"}", 0)
		require.NoError(t, err)
		if got := len(foldedSteps(file)); got != want {
			t.Errorf("%s: got %d findings, want %d", statement, got, want)
		}
	}
}
