package objects

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// fileOrder lists the files of the package from the bottom up.
var fileOrder = strings.Fields(`
	attributes api errors convert hashed config settings storage fence
	encryption uploadid sealing sealtags info conditions cleanup quota streams changerecorder committer replacement versionchange commit
	get original alter delete deletion cleanupbatch deletemany replica put copy upload partcopy complete list listversions forcedelete
	reencrypt sealold pointintime rewind pointintimepage session service`)

func TestFilesReferOnlyToEarlierFiles(t *testing.T) {
	rank := func(name string) int { return slices.Index(fileOrder, strings.TrimSuffix(name, ".go")) }
	fset := token.NewFileSet()

	var files []*ast.File
	for _, e := range require.Value(os.ReadDir("."))(t) {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		if rank(e.Name()) < 0 {
			t.Errorf("add %s to fileOrder", e.Name())
		}
		files = append(files, require.Value(parser.ParseFile(fset, e.Name(), nil, 0))(t))
	}

	// Without an importer the check reports errors, but it still resolves the package's own names.
	info := types.Info{Uses: map[*ast.Ident]types.Object{}}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check("objects", fset, files, &info)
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
