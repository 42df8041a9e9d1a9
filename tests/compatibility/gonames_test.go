package compatibility

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"reflect"
	"slices"
	"strings"
)

// importableRoots are the directories with packages that other modules can import.
var importableRoots = []string{"bench", "client", "services", "shared"}

// aliases spells type aliases as the types that they denote, because signatures are compared as text.
var aliases = strings.NewReplacer("*process.ClockGuard", "*clockguard.Guard", "*ClockGuard", "*clockguard.Guard")

// listGoNames lists the exported names of importable packages, with their signatures. It reads
// the files of all platforms.
func listGoNames(tree fs.FS) (entries []string, err error) {
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}

		top, _, _ := strings.Cut(name, "/")
		if d.IsDir() && (!slices.Contains(importableRoots, top) || d.Name() == "internal" || d.Name() == "testdata") {
			return fs.SkipDir
		}
		if d.IsDir() || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return nil
		}

		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}

		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil || file.Name.Name == "main" {
			return err
		}

		for _, declaration := range file.Decls {
			for _, entry := range declared(declaration) {
				entries = append(entries, path.Dir(name)+" "+aliases.Replace(entry))
			}
		}
		return nil
	})
	return entries, err
}

func declared(declaration ast.Decl) (entries []string) {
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
					entries = append(entries, node.Name.Name+"."+member)
				}
			}
		}
		return false
	})
	return entries
}

// members lists the exported fields of a struct with their JSON names, or the methods of an
// interface. Embedded types count, because their members are promoted.
func members(typ ast.Expr) (entries []string) {
	var fields []*ast.Field
	switch typ := typ.(type) {
	case *ast.StructType:
		fields = typ.Fields.List
	case *ast.InterfaceType:
		fields = typ.Methods.List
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
			entries = append(entries, "(embedded)"+fieldType)
		}

		for _, name := range field.Names {
			if !name.IsExported() {
				continue
			}
			entries = append(entries, name.Name+fieldType)
			if key := jsonName(field); key != "" && key != "-" {
				entries = append(entries, name.Name+" json:"+key)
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
