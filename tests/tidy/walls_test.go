package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
)

// useCases are the packages with the application logic of the services. They must not depend on
// HTTP or XML.
var useCases = []string{
	"services/gateway/internal/objects", "services/gateway/internal/items", "services/internal/access",
	"services/gateway/internal/quota", "services/gateway/internal/changes", "services/gateway/internal/watch",
	"services/internal/seal", "services/internal/clientkey", "services/gateway/internal/blockstream",
	"services/admin/internal/ops", "services/admin/internal/coordinator", "services/admin/internal/history",
	"services/admin/internal/iam", "services/admin/internal/backups", "services/admin/internal/inspect",
	"services/meta/internal", "services/blocks/internal",
}

// edges are the packages that handle HTTP, XML or the content of HTTP requests.
var edges = []string{
	"net/http", "encoding/xml", "mime", "github.com/gofiber", "github.com/valyala",
	module + "services/gateway/internal/httpd", module + "services/gateway/internal/webapi", module + "services/gateway/internal/s3",
	module + "services/gateway/internal/k2v", module + "services/gateway/internal/sigv4", module + "services/gateway/internal/content",
	module + "services/gateway/internal/s3xml",
	module + "services/admin/internal/httpapi", module + "services/admin/internal/minioapi", module + "services/admin/internal/wire",
}

func within(path string, folders []string) bool {
	return slices.ContainsFunc(folders, func(f string) bool { return path == f || strings.HasPrefix(path, f+"/") })
}

// ofTheEdge matches string literals that are names of S3 headers or XML elements.
var ofTheEdge = regexp.MustCompile(`(?i:x-amz-)|^"(If-[A-Z]|([A-Z][a-z0-9]+){2,}"$|(Key|ETag|Condition)"$)`)

func TestUseCasesDoNotDependOnHTTP(t *testing.T) {
	seen := 0
	for _, p := range load(t) {
		if !within(p.dir, useCases) {
			continue
		}

		seen++
		for imp, file := range p.imports {
			if within(imp, edges) {
				t.Errorf("%s imports %s: use cases know nothing of HTTP and XML", file, imp)
			}
		}

		files, _ := glob.In(root, p.dir, "*.go") // the pattern is well-formed
		for _, file := range files {
			if strings.HasPrefix(p.dir, "services/gateway") && !strings.HasSuffix(file, "_test.go") {
				checkLiterals(t, file)
			}
		}
	}

	if seen < len(useCases) {
		t.Errorf("found %d packages of use cases, fewer than are named", seen)
	}
}

func checkLiterals(t *testing.T, file string) {
	t.Helper()
	positions := token.NewFileSet()
	f, err := parser.ParseFile(positions, file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING && ofTheEdge.MatchString(lit.Value) {
			t.Errorf("%s: %s is a name of S3's: let package s3 word it", positions.Position(lit.Pos()), lit.Value)
		}
		return true
	})
}

func TestLayerViolationsAreDetected(t *testing.T) {
	for literal, want := range map[string]bool{
		`"UploadId"`: true, `"Key"`: true, `"If-Match"`: true, `"the 'x-amz-mp-object-size' is wrong"`: true,
		`"no such key"`: false, `"Range specified is not valid"`: false,
	} {
		if ofTheEdge.MatchString(literal) != want {
			t.Errorf("%s: want %t", literal, want)
		}
	}
	if !within("net/http/httptest", edges) || within("mimetic", edges) {
		t.Error("edges are told by whole elements of a path")
	}
}
