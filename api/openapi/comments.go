package openapi

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
)

const module = "github.com/keyferry/keyferry/"

// A source has the comments and constants of one package.
type source struct {
	comments  map[string]string // by "Name" or "Type.Field"
	files     map[string]string // base name of the file that declares a variable
	imports   map[string]string // import paths, by their last element
	constants []constant
}

type constant struct {
	name, typeName string
	value          string // as in the source: a literal with its quotes, or another expression
	meaning        string // the comment at the end of its line
}

// sources reads the packages of the module as they are needed.
type sources struct {
	root     string
	packages map[string]*source
	err      error // the first one
}

func (s *sources) source(importPath string) *source {
	if p, ok := s.packages[importPath]; ok {
		return p
	}

	p := &source{comments: map[string]string{}, files: map[string]string{}, imports: map[string]string{}}
	s.packages[importPath] = p
	dir, ours := strings.CutPrefix(importPath, module)
	if !ours {
		return p
	}

	paths, err := filepath.Glob(filepath.Join(s.root, dir, "*.go"))
	s.err = cmp.Or(s.err, err)
	for _, name := range paths {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		s.err = cmp.Or(s.err, err)
		if err == nil {
			p.read(file, strings.TrimSuffix(filepath.Base(name), ".go"))
		}
	}

	return p
}

func (p *source) read(file *ast.File, name string) {
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}

		for _, spec := range group.Specs {
			switch spec := spec.(type) {
			case *ast.ImportSpec:
				importPath := strings.Trim(spec.Path.Value, `"`)
				p.imports[path.Base(importPath)] = importPath
			case *ast.TypeSpec:
				p.readType(spec, cmp.Or(spec.Doc, group.Doc))
			case *ast.ValueSpec:
				first := spec.Names[0].Name
				p.comments[first] = cmp.Or(spec.Doc, spec.Comment, group.Doc).Text()
				p.files[first] = name
				if group.Tok == token.CONST {
					p.readConstant(spec)
				}
			}
		}
	}
}

func (p *source) readType(spec *ast.TypeSpec, doc *ast.CommentGroup) {
	p.comments[spec.Name.Name] = doc.Text()
	if s, ok := spec.Type.(*ast.StructType); ok {
		for _, field := range s.Fields.List {
			for _, name := range field.Names {
				p.comments[spec.Name.Name+"."+name.Name] = cmp.Or(field.Doc, field.Comment).Text()
			}
		}
	}
}

func (p *source) readConstant(spec *ast.ValueSpec) {
	if len(spec.Values) != 1 {
		return
	}
	c := constant{name: spec.Names[0].Name, value: types.ExprString(spec.Values[0]), meaning: spec.Comment.Text()}
	if t, ok := spec.Type.(*ast.Ident); ok {
		c.typeName = t.Name
	}
	p.constants = append(p.constants, c)
}

var literal = regexp.MustCompile(`^("[^"]*"|-?\d+)$`)

// resolve returns the string or number that a name such as "Max" or "model.Max" stands for in a
// package. It returns "" if the name is no constant, or one that has to be computed.
func (s *sources) resolve(importPath, name string) string {
	if literal.MatchString(name) {
		return name
	}
	p := s.source(importPath)
	if pkg, bare, ok := strings.Cut(name, "."); ok {
		return s.resolve(p.imports[pkg], bare)
	}
	for _, c := range p.constants {
		if c.name == name {
			return s.resolve(importPath, c.value)
		}
	}
	return ""
}

// values returns the constants of a named string type.
func (s *sources) values(t reflect.Type) (list []constant) {
	if t.Kind() != reflect.String {
		return nil
	}
	for _, c := range s.source(t.PkgPath()).constants {
		if c.typeName == t.Name() {
			c.value = s.resolve(t.PkgPath(), c.name)
			list = append(list, c)
		}
	}
	return list
}
