// Package fileorder tests that the files of a package refer to each other in one direction.
package fileorder

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// Check fails the test if a file of the package in dir uses a name from a later file. The order
// lists all files except tests, from the bottom up and without ".go".
func Check(t *testing.T, dir string, order []string) {
	t.Helper()
	rank := func(name string) int { return slices.Index(order, strings.TrimSuffix(filepath.Base(name), ".go")) }
	fset := token.NewFileSet()

	var files []*ast.File
	for _, e := range require.Value(os.ReadDir(dir))(t) {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		if rank(e.Name()) < 0 {
			t.Errorf("add %s to the order of the files in %s", e.Name(), dir)
		}
		files = append(files, require.Value(parser.ParseFile(fset, filepath.Join(dir, e.Name()), nil, 0))(t))
	}

	// Without an importer the check reports errors, but it still resolves the package's own names.
	info := types.Info{Uses: map[*ast.Ident]types.Object{}}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check(dir, fset, files, &info)
	if len(info.Uses) == 0 {
		t.Fatal("found no references, want those of the package")
	}

	for use, declared := range info.Uses {
		from, to := fset.Position(use.Pos()), fset.Position(declared.Pos())
		if declared.Pkg() == pkg && rank(to.Filename) > rank(from.Filename) {
			t.Errorf("%s uses %s from %s, want only names from earlier files", from, use.Name, to.Filename)
		}
	}
}
