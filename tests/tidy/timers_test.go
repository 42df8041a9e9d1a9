package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
)

const timerLoopsFile = "testdata/timerloops.txt"

var (
	// tickers make a timer loop wherever they are called, and sleeps only inside a loop.
	tickers = regexp.MustCompile(`^(time\.(NewTicker|Tick)|backoff\.Retry)$`)
	sleeps  = regexp.MustCompile(`^(sim)?time\.(After|NewTimer)$|\.(Sleep|SleepAbout|Doze)$`)
)

// TestTimerLoopsUseTheCommonMechanisms keeps private retry loops and unregistered jobs out of the product.
func TestTimerLoopsUseTheCommonMechanisms(t *testing.T) {
	var allowed []string
	for line := range strings.Lines(string(require.Value(os.ReadFile(timerLoopsFile))(t))) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			allowed = append(allowed, line)
		}
	}

	found := timerLoops(t)
	for _, name := range found {
		if !slices.Contains(allowed, name) {
			t.Errorf("%s has a timer loop: want patience.Retry for a retry, Repeat or Task of package work for a periodic job, or else an entry in %s", name, timerLoopsFile)
		}
	}
	for _, name := range allowed {
		if !slices.Contains(found, name) {
			t.Errorf("%s lists %s, which has no timer loop: remove the entry", timerLoopsFile, name)
		}
	}
}

// timerLoops returns the package directory and name of each product function with a timer loop.
func timerLoops(t *testing.T) (names []string) {
	t.Helper()
	for _, p := range load(t) {
		if !within(p.dir, []string{"services", "shared"}) || strings.HasSuffix(p.dir, "test") {
			continue
		}

		for _, file := range require.Value(glob.In(root, p.dir, "*.go"))(t) {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, decl := range require.Value(parser.ParseFile(token.NewFileSet(), file, nil, 0))(t).Decls {
				if f, ok := decl.(*ast.FuncDecl); ok && hasTimerLoop(f) {
					names = append(names, p.dir+" "+qualifiedName(f))
				}
			}
		}
	}
	return names
}

func qualifiedName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

func hasTimerLoop(f *ast.FuncDecl) bool {
	for n := range ast.Preorder(f) {
		switch n.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			if callsMatching(n, sleeps) {
				return true
			}
		}
	}
	return callsMatching(f, tickers)
}

func callsMatching(in ast.Node, name *regexp.Regexp) bool {
	for n := range ast.Preorder(in) {
		if call, ok := n.(*ast.CallExpr); ok && name.MatchString(types.ExprString(call.Fun)) {
			return true
		}
	}
	return false
}
