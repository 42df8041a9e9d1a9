// Command crossvet runs the analyzers of go vet for other operating systems, on source and tests.
//
//	crossvet -targets darwin/arm64,windows/amd64 PATTERN...
//
// With GOOS set, go vet compiles every dependency first, which takes minutes for each target.
// crossvet compiles nothing: it type-checks dependencies from source, without function bodies.
package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/checker"
	"golang.org/x/tools/go/analysis/suite/vet"
	"golang.org/x/tools/go/packages"
)

func main() {
	targets := flag.String("targets", "", "a comma-separated list of GOOS/GOARCH")
	flag.Parse()
	failed := false
	for target := range strings.SplitSeq(*targets, ",") {
		findings, err := vetTarget(".", target, flag.Args())
		if err != nil {
			findings = []string{err.Error()}
		}
		for _, finding := range findings {
			fmt.Fprintf(os.Stderr, "%s: %s\n", target, finding)
			failed = true
		}
	}

	if failed {
		os.Exit(1)
	}
}

// vetTarget returns the type errors of the packages or, if there are none, the findings of vet.
func vetTarget(dir, target string, patterns []string) ([]string, error) {
	roots, err := load(dir, target, patterns)
	if err != nil {
		return nil, err
	}

	findings := map[string]bool{} // a package and its test variant report the same lines
	for _, p := range roots {
		for _, e := range p.Errors {
			findings[e.Error()] = true
		}
	}
	if len(findings) > 0 {
		return slices.Sorted(maps.Keys(findings)), nil
	}

	detachDependencies(roots)
	graph, err := checker.Analyze(analyzers(), roots, nil)
	if err != nil {
		return nil, err
	}

	for _, action := range graph.Roots {
		if action.Err != nil {
			return nil, fmt.Errorf("%s: %w", action, action.Err)
		}
		for _, d := range action.Diagnostics {
			findings[fmt.Sprintf("%s: %s", action.Package.Fset.Position(d.Pos), d.Message)] = true
		}
	}
	return slices.Sorted(maps.Keys(findings)), nil
}

// analyzers returns the analyzers of go vet in Go 1.26. The suite in x/tools has two additional
// analyzers.
func analyzers() []*analysis.Analyzer {
	return slices.DeleteFunc(slices.Clone(vet.Suite), func(a *analysis.Analyzer) bool {
		return a.Name == "scannererr" || a.Name == "sqlrowserr"
	})
}

// load type-checks the packages and their tests. Only files below dir keep their function bodies.
func load(dir, target string, patterns []string) ([]*packages.Package, error) {
	goos, goarch, ok := strings.Cut(target, "/")
	if !ok {
		return nil, fmt.Errorf("the target %q is not of the form GOOS/GOARCH", target)
	}

	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	roots, err := packages.Load(&packages.Config{
		Mode:  packages.LoadAllSyntax | packages.NeedModule,
		Dir:   dir,
		Env:   append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0"),
		Tests: true,
		ParseFile: func(fset *token.FileSet, name string, src []byte) (*ast.File, error) {
			if strings.HasPrefix(name, dir+string(filepath.Separator)) {
				return parser.ParseFile(fset, name, src, parser.ParseComments)
			}
			return parseDeclarations(fset, name, src)
		},
	}, patterns...)

	// The generated main packages of tests lie outside dir.
	roots = slices.DeleteFunc(roots, func(p *packages.Package) bool { return strings.HasSuffix(p.ID, ".test") })
	if err == nil && len(roots) == 0 {
		err = fmt.Errorf("no packages match %q", patterns)
	}
	return roots, err
}

func parseDeclarations(fset *token.FileSet, name string, src []byte) (*ast.File, error) {
	file, err := parser.ParseFile(fset, name, src, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		if function, ok := decl.(*ast.FuncDecl); ok {
			function.Body = nil
		}
	}
	return file, nil
}

// detachDependencies hides dependencies from the analyzers. Without their function bodies,
// dependencies have type errors such as unused imports, although their declarations are complete.
func detachDependencies(roots []*packages.Package) {
	for _, p := range roots {
		p.IllTyped = false
		maps.DeleteFunc(p.Imports, func(_ string, imported *packages.Package) bool { return !slices.Contains(roots, imported) })
	}
}
