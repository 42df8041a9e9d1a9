// Command onestep is a linter that reports side effects which are folded into the header of an if,
// switch or for statement. The initializer of such a statement only produces the tested value.
//
//	onestep FILE...
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
)

func main() {
	status := 0
	positions := token.NewFileSet()
	for _, name := range os.Args[1:] {
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(2)
		}
		for _, step := range foldedSteps(file) {
			fmt.Printf("%s: write this step as a statement of its own\n", positions.Position(step.Pos()))
			status = 1
		}
	}
	os.Exit(status)
}

// foldedSteps returns the initializers that do more than produce a tested value.
func foldedSteps(file *ast.File) (steps []ast.Stmt) {
	for node := range ast.Preorder(file) {
		switch s := node.(type) {
		case *ast.IfStmt:
			if isFolded(s.Init, s.Cond) {
				steps = append(steps, s.Init)
			}
		case *ast.SwitchStmt:
			if isFolded(s.Init, switchTests(s)...) {
				steps = append(steps, s.Init)
			}
		case *ast.ForStmt:
			_, assigns := s.Init.(*ast.AssignStmt)
			if s.Init != nil && (!assigns || s.Cond == nil && s.Post == nil) {
				steps = append(steps, s.Init)
			}
		}
	}
	return steps
}

func switchTests(s *ast.SwitchStmt) (tests []ast.Expr) {
	if s.Tag != nil {
		tests = append(tests, s.Tag)
	}
	for _, clause := range s.Body.List {
		tests = append(tests, clause.(*ast.CaseClause).List...)
	}
	return tests
}

func isFolded(init ast.Stmt, tests ...ast.Expr) bool {
	if init == nil {
		return false
	}

	assignment, ok := init.(*ast.AssignStmt)
	switch {
	case !ok:
		return true
	case assignment.Tok == token.DEFINE:
		return false
	case assignment.Tok != token.ASSIGN, len(assignment.Rhs) > 1:
		return true
	}
	// An assignment outlives the statement, so it is a step unless it yields a tested variable,
	// as in "if s.file, err = open(); err != nil".
	return !slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		variable, ok := target.(*ast.Ident)
		return ok && mentions(tests, variable.Name)
	})
}

func mentions(tests []ast.Expr, name string) bool {
	for _, test := range tests {
		for node := range ast.Preorder(test) {
			if id, ok := node.(*ast.Ident); ok && id.Name == name {
				return true
			}
		}
	}
	return false
}
