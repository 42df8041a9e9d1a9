package work

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// jobName returns the expression that names a job, if the node registers one.
func jobName(n ast.Node) (name ast.Expr, isWorker bool) {
	switch n := n.(type) {
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "Repeat" && len(n.Args) == 4 {
			return n.Args[1], false
		}
	case *ast.CompositeLit:
		if n.Type == nil || types.ExprString(n.Type) != "work.WorkerOptions" {
			break
		}
		for _, element := range n.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == "Name" {
				return field.Value, true
			}
		}
	}
	return nil, false
}

func TestEveryJobDeclaresItsEffectOnEvidence(t *testing.T) {
	found := map[string]bool{}
	check := func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		for n := range ast.Preorder(require.Value(parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution))(t)) {
			expr, isWorker := jobName(n)
			if expr == nil {
				continue
			}

			name, err := strconv.Unquote(types.ExprString(expr))
			found[name] = true
			switch {
			case err != nil:
				t.Errorf("%s: the job %s needs a literal name", path, types.ExprString(expr))
			case effects[name] == 0:
				t.Errorf("%s: the job %q does not say whether it destroys evidence: add it to evidence.go", path, name)
			case effects[name] == destructive && !isWorker:
				t.Errorf("%s: the destructive job %q must be a Worker or a Task, or the hold does not stop it", path, name)
			}
		}
		return nil
	}

	for _, dir := range []string{"services", "shared"} {
		require.NoError(t, filepath.WalkDir(filepath.Join("../../..", dir), check))
	}
	for name := range effects {
		if !found[name] {
			t.Errorf("evidence.go lists %q, which is no job: remove it", name)
		}
	}
}
