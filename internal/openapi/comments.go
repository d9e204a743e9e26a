package openapi

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"unicode"
)

const module = "github.com/keyferry/keyferry/"

// A source has the comments and string constants of one package.
type source struct {
	comments  map[string]string // by "Name" or "Type.Field"
	files     map[string]string // base name of the file that declares a variable
	constants []constant
}

type constant struct {
	name, typeName string
	literal        string // with its quotes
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
	p := &source{comments: map[string]string{}, files: map[string]string{}}
	s.packages[importPath] = p
	dir, ours := strings.CutPrefix(importPath, module)
	if !ours {
		return p
	}
	paths, err := filepath.Glob(filepath.Join(s.root, dir, "*.go"))
	s.err = cmp.Or(s.err, err)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if s.err = cmp.Or(s.err, err); err == nil {
			p.read(file, strings.TrimSuffix(filepath.Base(path), ".go"))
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
			case *ast.TypeSpec:
				p.readType(spec, cmp.Or(spec.Doc, group.Doc))
			case *ast.ValueSpec:
				first := spec.Names[0].Name
				p.comments[first], p.files[first] = cmp.Or(spec.Doc, spec.Comment, group.Doc).Text(), name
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
	if value, ok := spec.Values[0].(*ast.BasicLit); ok && value.Kind == token.STRING {
		c := constant{name: spec.Names[0].Name, literal: value.Value}
		if t, ok := spec.Type.(*ast.Ident); ok {
			c.typeName = t.Name
		}
		p.constants = append(p.constants, c)
	}
}

// values returns the constants of a named string type.
func (s *sources) values(t reflect.Type) (list []constant) {
	for _, c := range s.source(t.PkgPath()).constants {
		if c.typeName == t.Name() {
			list = append(list, c)
		}
	}
	return list
}

// describeType returns the comment of a type, without the Go name that it starts with.
func (s *sources) describeType(t reflect.Type) string {
	text := s.source(t.PkgPath()).comments[t.Name()]
	return s.sentence(t, regexp.MustCompile(`^(An? )?`+regexp.QuoteMeta(t.Name())+` ((is|are) )?`).ReplaceAllString(text, ""))
}

// describeField returns the comment of a field of t, which may be promoted.
func (s *sources) describeField(t reflect.Type, f reflect.StructField) string {
	t = owner(t, f)
	text := s.source(t.PkgPath()).comments[t.Name()+"."+f.Name]
	return s.sentence(t, regexp.MustCompile(`^`+f.Name+` ((is|are) )?`).ReplaceAllString(text, ""))
}

var identifier = regexp.MustCompile(`(^|[^"\w])((?:[a-z]+\.)?[A-Z]\w+)`)

// sentence turns a comment on t into a sentence for readers who do not know Go names: constants
// become their values, and fields their JSON names.
func (s *sources) sentence(t reflect.Type, comment string) string {
	text := strings.Join(strings.Fields(comment), " ")
	if text == "" {
		return ""
	}
	var b strings.Builder
	last := 0
	for _, m := range identifier.FindAllStringSubmatchIndex(text, -1) {
		name, rest := text[m[4]:m[5]], text[m[5]:]
		// A capital letter at the start of a sentence proves nothing, unless a list of names follows.
		starts := m[4] == 0 || strings.HasSuffix(text[:m[4]], ". ")
		if starts && !strings.HasPrefix(rest, ",") && !strings.HasPrefix(rest, " or ") && !strings.Contains(name, ".") {
			continue
		}
		b.WriteString(text[last:m[4]] + s.wireName(t, name))
		last = m[5]
	}
	runes := []rune(b.String() + text[last:])
	runes[0] = unicode.ToUpper(runes[0])
	return strings.TrimSuffix(string(runes), ".") + "."
}

func (s *sources) wireName(t reflect.Type, name string) string {
	importPath, bare := t.PkgPath(), name
	if rest, ok := strings.CutPrefix(name, "cluster."); ok {
		importPath, bare = module+"cluster", rest
	}
	if t.Kind() == reflect.Struct && strings.ToUpper(name) != name {
		if f, ok := t.FieldByName(name); ok && jsonName(f) != "" {
			return "`" + jsonName(f) + "`"
		}
	}
	for _, c := range s.source(importPath).constants {
		if c.name == bare && strings.ToUpper(name) != name {
			return c.literal
		}
	}
	return name
}
