package compatibility

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

const module = "hangar.example/hangar.git/"

// publicPackages are the packages that the manual offers to other programs.
var publicPackages = []string{"client/k2v", "shared/cluster/adminv2"}

// listGoNames lists the exported names of the public packages, with their signatures. It adds the
// types of other packages that these expose, with their fields but without their methods.
func listGoNames(tree fs.FS) ([]string, error) {
	l := goLister{tree: tree, parsed: map[string][]*ast.File{}, exposed: map[string]bool{}}
	for _, dir := range publicPackages {
		for _, file := range l.files(dir) {
			for _, declaration := range file.Decls {
				l.add(dir, file, declaration)
			}
		}
	}
	return l.entries, l.err
}

// goLister collects the entries of listGoNames.
type goLister struct {
	tree    fs.FS
	parsed  map[string][]*ast.File // by directory
	exposed map[string]bool        // the types that were visited, as "directory name"
	entries []string
	err     error
}

// files returns the source files of a package for all platforms, without its tests.
func (l *goLister) files(dir string) []*ast.File {
	if files, ok := l.parsed[dir]; ok {
		return files
	}

	all, err := fs.ReadDir(l.tree, dir)
	l.err = errors.Join(l.err, err)
	for _, entry := range all {
		name := path.Join(dir, entry.Name())
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parseFile(l.tree, name)
		if err != nil {
			l.err = errors.Join(l.err, err)
			continue
		}
		l.parsed[dir] = append(l.parsed[dir], file)
	}
	return l.parsed[dir]
}

func parseFile(tree fs.FS, name string) (*ast.File, error) {
	source, err := fs.ReadFile(tree, name)
	if err != nil {
		return nil, err
	}
	return parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
}

// add lists a declaration, and the types that its exported parts mention.
func (l *goLister) add(dir string, file *ast.File, declaration ast.Node) {
	entries := declared(declaration)
	for _, entry := range entries {
		l.entries = append(l.entries, dir+" "+entry)
		_, mentions, _ := strings.Cut(strings.Replace(entry, "(", " (", 1), " ")
		if strings.HasPrefix(mentions, "json:") {
			continue
		}
		for _, match := range typeName.FindAllStringSubmatch(mentions, -1) {
			if match[1] == "" {
				l.expose(dir, match[2])
			} else if imported, ok := importedDir(file, match[1]); ok {
				l.expose(imported, match[2])
			}
		}
	}
}

// typeName matches an exported name with its optional package.
var typeName = regexp.MustCompile(`\b(?:([a-z]\w*)\.)?([A-Z]\w*)`)

// importedDir returns the directory of the package of Hangar that a file imports under a name.
func importedDir(file *ast.File, name string) (string, bool) {
	for _, spec := range file.Imports {
		dir, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module)
		if ours && (spec.Name == nil && path.Base(dir) == name || spec.Name != nil && spec.Name.Name == name) {
			return dir, true
		}
	}
	return "", false
}

// expose lists a type once.
func (l *goLister) expose(dir, name string) {
	if l.exposed[dir+" "+name] {
		return
	}
	l.exposed[dir+" "+name] = true

	for _, file := range l.files(dir) {
		ast.Inspect(file, func(node ast.Node) bool {
			if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.Name == name {
				l.add(dir, file, spec)
			}
			_, function := node.(*ast.FuncDecl)
			return !function
		})
	}
}

func declared(declaration ast.Node) (entries []string) {
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			name := node.Name.Name
			if node.Recv != nil {
				name = strings.TrimPrefix(types.ExprString(node.Recv.List[0].Type), "*") + "." + name
			}
			if ast.IsExported(name) && node.Name.IsExported() {
				entries = append(entries, name+signature(node.Type))
			}
		case *ast.ValueSpec:
			for _, name := range node.Names {
				if name.IsExported() {
					entries = append(entries, name.Name)
				}
			}
		case *ast.TypeSpec:
			if node.Name.IsExported() {
				entries = append(entries, node.Name.Name)
				for _, member := range members(node.Type) {
					entries = append(entries, node.Name.Name+member)
				}
			}
		}
		return false
	})
	return entries
}

// members lists the exported fields of a struct with their JSON names, or the methods of an
// interface. Embedded types count, because their members are promoted. For any other type, the
// result is its definition. Each entry is a suffix for the type's name.
func members(typ ast.Expr) (entries []string) {
	var fields []*ast.Field
	switch typ := typ.(type) {
	case *ast.StructType:
		fields = typ.Fields.List
	case *ast.InterfaceType:
		fields = typ.Methods.List
	default:
		return []string{" = " + types.ExprString(typ)}
	}

	for _, field := range fields {
		fieldType := " " + types.ExprString(field.Type)
		if function, ok := field.Type.(*ast.FuncType); ok {
			fieldType = signature(function)
		}
		if id, ok := field.Type.(*ast.Ident); ok && !id.IsExported() && types.Universe.Lookup(id.Name) == nil {
			fieldType = " (unexported type)" // other modules cannot use its name
		}
		if len(field.Names) == 0 && ast.IsExported(fieldType[1+strings.LastIndexAny(fieldType, " *."):]) {
			entries = append(entries, ".(embedded)"+fieldType)
		}

		for _, name := range field.Names {
			if !name.IsExported() {
				continue
			}
			entries = append(entries, "."+name.Name+fieldType)
			if key := jsonName(field); key != "" && key != "-" {
				entries = append(entries, "."+name.Name+" json:"+key)
			}
		}
	}
	return entries
}

func jsonName(field *ast.Field) string {
	if field.Tag == nil {
		return ""
	}
	name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
	return name
}

// signature omits the names of parameters and results, which callers do not depend on.
func signature(function *ast.FuncType) string {
	list := func(fields *ast.FieldList) string {
		var all []string
		for _, field := range fields.List {
			all = append(all, slices.Repeat([]string{types.ExprString(field.Type)}, max(1, len(field.Names)))...)
		}
		return "(" + strings.Join(all, ", ") + ")"
	}
	if function.Results == nil {
		return list(function.Params)
	}
	return list(function.Params) + " " + list(function.Results)
}
