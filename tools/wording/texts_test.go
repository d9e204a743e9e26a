package wording

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// A text is a string of the Go code, or a line of another file, without what users do not read as words.
type text struct {
	file  string
	line  int
	words string
}

var (
	skipped   = regexp.MustCompile(`^(\.[^/]+|bin|dist|demo|bench|tools|assets/vendor)$|(test|testdata)$|_test\.go$|pkijs\.js$`)
	documents = regexp.MustCompile(`^(README\.md|docs/(index|tutorial|limits|settings)\.md|docs/(concepts|guides|reference|api)/.*\.md)$`)
	plain     = regexp.MustCompile(`^(packaging/|docs/[^/]*\.(yaml|json)$)`)
)

// allTexts reads what users read.
var allTexts = sync.OnceValues(func() (all []text, err error) {
	root := os.DirFS("../..")
	err = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		read := readerFor(name)
		switch {
		case err != nil:
			return err
		case d.IsDir() && skipped.MatchString(name):
			return fs.SkipDir
		case !d.Type().IsRegular() || skipped.MatchString(name) || read == nil:
			return nil
		}

		content, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}

		texts, err := read(name, string(content))
		all = append(all, texts...)
		return err
	})

	return all, err
})

type reader func(name, content string) ([]text, error)

func readerFor(name string) reader {
	switch {
	case path.Ext(name) == ".go":
		return goTexts
	case strings.HasPrefix(name, "assets/templates/"):
		return lines(pageWords)
	case strings.HasPrefix(name, "assets/static/") && path.Ext(name) == ".js":
		return lines(scriptWords)
	case documents.MatchString(name):
		return lines(func(s string) string { return keepOnly(s, markdownCode, nil) })
	case plain.MatchString(name):
		return lines(func(s string) string { return s })
	}
	return nil
}

// lines returns a reader for a function that keeps the line breaks of a file.
func lines(words func(string) string) reader {
	return func(name, content string) (list []text, _ error) {
		for i, line := range strings.Split(words(content), "\n") {
			list = append(list, text{name, i + 1, line})
		}
		return list, nil
	}
}

var (
	markdownCode  = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`|\\]\\([^)]*\\)")
	comments      = regexp.MustCompile(`(?s)\{\{(- )?/\*.*?\*/( -)?\}\}`)
	actions       = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	nameAttribute = regexp.MustCompile(
		`\b(id|name|value|class|href|action|formaction|for|type|autocomplete|aria-(labelledby|describedby))="[^"]*"|<code>.*?</code>`)
	scriptLine = regexp.MustCompile(`.+`)
	quoted     = regexp.MustCompile("\"[^\"\n]*\"|`[^`\n]*`")
)

func pageWords(page string) string {
	return keepOnly(keepOnly(keepOnly(page, comments, nil), actions, quoted), nameAttribute, nil)
}

func scriptWords(script string) string { return keepOnly(script, scriptLine, quoted) }

// keepOnly reduces each match of outer to its line breaks, and to the matches of inner that are words.
func keepOnly(s string, outer, inner *regexp.Regexp) string {
	return outer.ReplaceAllStringFunc(s, func(match string) string {
		kept := "…"
		if inner != nil {
			for _, q := range inner.FindAllString(match, -1) {
				if q = q[1 : len(q)-1]; isWords(q) {
					kept += " " + q + " …"
				}
			}
		}
		return kept + strings.Repeat("\n", strings.Count(match, "\n"))
	})
}

var label = regexp.MustCompile(`^[A-Z][a-z]+$`)

// isWords tells a sentence or a label from an identifier.
func isWords(s string) bool { return strings.Contains(s, " ") || label.MatchString(s) }

// goTexts returns the strings of a file that are words, and the comments on settings in its struct tags.
func goTexts(name, content string) (list []text, err error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, content, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	add := func(n ast.Node, words string) {
		if isWords(words) {
			list = append(list, text{name, files.Position(n.Pos()).Line, words})
		}
	}

	var visit func(ast.Node) bool
	// join returns a sum of strings as one text. Other operands become "…", and are visited on their own.
	var join func(ast.Expr) string
	join = func(e ast.Expr) string {
		if sum, ok := e.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			return join(sum.X) + join(sum.Y)
		}
		if literal, ok := e.(*ast.BasicLit); ok {
			s, _ := strconv.Unquote(literal.Value) // empty for a number
			return s
		}
		ast.Inspect(e, visit)
		return "…"
	}

	visit = func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			if n.Tag != nil {
				add(n, reflect.StructTag(join(n.Tag)).Get("comment"))
				return false
			}
		case *ast.KeyValueExpr:
			key, _ := n.Key.(*ast.Ident)
			return key == nil || key.Name != "legacy" // stored states have these texts
		case *ast.BasicLit:
			add(n, join(n))
		case *ast.BinaryExpr:
			if n.Op == token.ADD {
				add(n, join(n))
				return false
			}
		}

		return true
	}

	ast.Inspect(file, visit)
	return list, nil
}
