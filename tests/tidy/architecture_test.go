package tidy

import (
	"io/fs"
	"os"
	"regexp"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

var sourcePath = regexp.MustCompile("`((?:services|shared|internal|tests|client|deploy|bench)/[\\w./-]+)`")

// TestTheArchitectureNamesExistingPaths checks the packages and files that docs/ARCHITECTURE.md
// sends its readers to.
func TestTheArchitectureNamesExistingPaths(t *testing.T) {
	tree := os.DirFS(root)
	page := require.Value(fs.ReadFile(tree, "docs/ARCHITECTURE.md"))(t)
	paths := sourcePath.FindAllSubmatch(page, -1)
	if len(paths) == 0 {
		t.Fatal("docs/ARCHITECTURE.md names no path")
	}

	for _, match := range paths {
		if _, err := fs.Stat(tree, string(match[1])); err != nil {
			t.Errorf("docs/ARCHITECTURE.md names a missing path: %v", err)
		}
	}
}
