package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
)

const (
	useEventually = "wait with require.Eventually, Until or Poll"
	useNoError    = "check errors with require.NoError"
	useHarness    = "start processes with harness.Run or a harness.Server"
)

// ownHelpers lists the files and directories that are exempt from a rule.
var ownHelpers = map[string][]string{
	useEventually: {
		"services/standalone/internal/membership/relay/route_test.go", // paces messages on a fake clock
		"shared/runtime/work/pace_test.go",                            // simulates requests on a fake clock
		"tests/geo/line_bench_test.go",                                // takes samples
		"tests/e2e/deletion_bench_test.go",                            // takes samples
	},
	useHarness: {
		"tests/harness",
		"tests/copies",     // shrinks a failed run, so a failure must not end the test
		"tests/e2e/manual", // runs the shell scripts of the manual
	},
}

// separateModules cannot import package require.
var separateModules = []string{"client", "deploy/images"}

func TestTestsUseTheCommonHelpers(t *testing.T) {
	positions := token.NewFileSet()
	for _, p := range load(t) {
		if within(p.dir, separateModules) {
			continue
		}
		pattern := "*_test.go"
		if strings.HasPrefix(p.dir, "tests/") || strings.HasSuffix(p.dir, "test") {
			pattern = "*.go"
		}

		for _, file := range require.Value(glob.In(root, p.dir, pattern))(t) {
			name := path.Join(p.dir, filepath.Base(file))
			tree := require.Value(parser.ParseFile(positions, file, nil, parser.SkipObjectResolution))(t)
			for node := range ast.Preorder(tree) {
				if advice := helperAdvice(node); advice != "" && !within(name, ownHelpers[advice]) {
					t.Errorf("%s: %s", positions.Position(node.Pos()), advice)
				}
			}
		}
	}
}

// helperAdvice names the common helper that a node duplicates, or returns "".
func helperAdvice(node ast.Node) string {
	switch n := node.(type) {
	case *ast.ForStmt:
		sleeps := containsCall(n, "time.Sleep", "time.After")
		hasDeadline := containsCall(n, "time.Now().After", "time.Now().Before")
		onlySleeps := n.Cond != nil && len(n.Body.List) == 1 && isCall(n.Body.List[0], "time.Sleep")
		if sleeps && hasDeadline || onlySleeps {
			return useEventually
		}
	case *ast.FuncDecl:
		if n.Body != nil && onlyChecksError(n.Body) {
			return useNoError
		}
	case *ast.FuncLit:
		if onlyChecksError(n.Body) {
			return useNoError
		}
	case *ast.CallExpr:
		if isCall(n, "harness.Launch") {
			return useHarness
		}
	}
	return ""
}

// onlyChecksError reports whether a function does nothing but `if err != nil { t.Fatal(err) }`.
func onlyChecksError(body *ast.BlockStmt) bool {
	steps := body.List
	if len(steps) > 0 && isCall(steps[0], "Helper") {
		steps = steps[1:]
	}
	if len(steps) != 1 {
		return false
	}
	check, ok := steps[0].(*ast.IfStmt)
	return ok && check.Init == nil && types.ExprString(check.Cond) == "err != nil" && containsCall(check.Body, "Fatal")
}

func containsCall(tree ast.Node, names ...string) bool {
	for node := range ast.Preorder(tree) {
		if isCall(node, names...) {
			return true
		}
	}
	return false
}

// isCall reports whether a node calls one of the named functions, or a method of that name.
func isCall(node ast.Node, names ...string) bool {
	if statement, ok := node.(*ast.ExprStmt); ok {
		node = statement.X
	}
	call, ok := node.(*ast.CallExpr)
	return ok && slices.ContainsFunc(names, func(name string) bool {
		return strings.HasSuffix("."+types.ExprString(call.Fun), "."+name)
	})
}

func TestPrivateHelpersAreDetected(t *testing.T) {
	for body, want := range map[string]string{
		`for ; !done(); time.Sleep(1) { if time.Now().After(end) { return } }`: useEventually,
		`for !done() { time.Sleep(1) }`:                                        useEventually,
		`s.t.Helper(); if err != nil { s.t.Fatal(err) }`:                       useNoError,
		`harness.Launch(cmd, start)`:                                           useHarness,
		`for ctx.Err() == nil { put(); time.Sleep(1) }`:                        "",
		`if err := put(); err != nil { t.Fatal(err) }`:                         "",
	} {
		got := ""
		for node := range ast.Preorder(require.Value(parser.ParseExpr("func() {" + body + "}"))(t)) {
			got += helperAdvice(node)
		}
		if got != want {
			t.Errorf("%s: got advice %q, want %q", body, got, want)
		}
	}
}
