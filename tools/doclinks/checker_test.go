package doclinks

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
)

var (
	// relativePath matches a code span that could be a path, with an optional line number.
	relativePath = regexp.MustCompile(`^([\w.*][\w.*/-]*)(:\d+)?$`)
	// sourceFile matches the kinds of files that only the repository has. Others, such as owner.pem, may be the reader's own.
	sourceFile = regexp.MustCompile(`[\w*]\.(go|md|c|html|css|js|sh)$`)
	// notInAnchor matches what GitHub drops from a heading to get its anchor.
	notInAnchor = regexp.MustCompile(`[^\pL\pM\pN_ -]`)
)

// A document holds the anchors and references of a Markdown file.
type document struct {
	anchors      []string
	links, spans []reference
}

// A reference is the destination of a link, or the text of a code span.
type reference struct {
	line int
	text string
}

func parse(source []byte) document {
	var doc document
	headings := map[string]int{}
	root := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	ast.Walk(root, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}

		at := func(text string) reference {
			return reference{1 + bytes.Count(source[:max(n.Pos(), 0)], []byte("\n")), text}
		}

		switch n := n.(type) {
		case *ast.Heading:
			anchor := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(plainText(n, source)), ""), " ", "-")
			headings[anchor]++
			if headings[anchor] > 1 {
				anchor = fmt.Sprintf("%s-%d", anchor, headings[anchor]-1)
			}
			doc.anchors = append(doc.anchors, anchor)
		case *ast.Link:
			doc.links = append(doc.links, at(string(n.Destination)))
		case *ast.Image:
			doc.links = append(doc.links, at(string(n.Destination)))
		case *ast.CodeSpan:
			doc.spans = append(doc.spans, at(plainText(n, source)))
		}

		return ast.WalkContinue, nil
	})

	return doc
}

// plainText returns the text in n without its markup.
func plainText(n ast.Node, source []byte) string {
	if t, ok := n.(*ast.Text); ok {
		return string(t.Value(source))
	}
	var s strings.Builder
	for child := n.FirstChild(); child != nil; child = child.NextSibling() {
		s.WriteString(plainText(child, source))
	}
	return s.String()
}

// A repository is a set of files. All paths are relative to its root.
type repository struct {
	isDir map[string]bool // has every file and directory
	docs  map[string]document
}

// load reads the Markdown files among some files of fsys. Other files of fsys count as missing.
func load(fsys fs.FS, files []string) (*repository, error) {
	r := &repository{isDir: map[string]bool{".": true}, docs: map[string]document{}}
	for _, file := range files {
		r.isDir[file] = false
		for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
			r.isDir[dir] = true
		}
		if path.Ext(file) == ".md" {
			source, err := fs.ReadFile(fsys, file)
			if err != nil {
				return nil, err
			}
			r.docs[file] = parse(source)
		}
	}

	return r, nil
}

// problems returns a line for each broken reference, which says where it is and how to fix it.
func (r *repository) problems() []string {
	var problems []string
	for _, name := range slices.Sorted(maps.Keys(r.docs)) {
		for _, link := range r.docs[name].links {
			if err := r.checkLink(name, link.text); err != nil {
				problems = append(problems, fmt.Sprintf("%s:%d: link (%s): %v", name, link.line, link.text, err))
			}
		}
		for _, span := range r.docs[name].spans {
			if err := r.checkSpan(name, span.text); err != nil {
				problems = append(problems, fmt.Sprintf("%s:%d: `%s`: %v", name, span.line, span.text, err))
			}
		}
	}

	return problems
}

func (r *repository) checkLink(from, destination string) error {
	u, err := url.Parse(destination)
	if err != nil {
		return err
	}
	if u.Scheme != "" || u.Host != "" {
		return nil
	}

	target := from
	if u.Path != "" {
		target = path.Join(path.Dir(from), u.Path)
	}

	if _, ok := r.isDir[target]; !ok {
		moved := r.sameName(target)
		for i, p := range moved {
			moved[i], _ = filepath.Rel(path.Dir(from), p) // cannot fail: both are below the root
		}
		return fmt.Errorf("git tracks no %s; %s", target, remedy(moved))
	}

	if doc, ok := r.docs[target]; ok && u.Fragment != "" && !slices.Contains(doc.anchors, u.Fragment) {
		return fmt.Errorf("%s has no such heading; use one of #%s", target, strings.Join(doc.anchors, ", #"))
	}
	return nil
}

func (r *repository) checkSpan(from, span string) error {
	m := relativePath.FindStringSubmatch(span)
	if m == nil {
		return nil
	}

	name := m[1]
	first, _, nested := strings.Cut(strings.TrimPrefix(name, "./"), "/")
	dirs := slices.Compact([]string{path.Dir(from), "."})
	inRepository := nested && slices.ContainsFunc(dirs, func(dir string) bool { return r.isDir[path.Join(dir, first)] })
	if !inRepository && !sourceFile.MatchString(name) {
		return nil
	}

	var tried []string
	for _, dir := range dirs {
		pattern := path.Join(dir, name)
		for p := range r.isDir {
			if ok, _ := path.Match(pattern, p); ok { // relativePath admits no malformed pattern
				return nil
			}
		}
		tried = append(tried, pattern)
	}

	return fmt.Errorf("git tracks no %s; %s", strings.Join(tried, " and no "), remedy(r.sameName(name)))
}

// sameName returns the paths to which a missing file may have moved.
func (r *repository) sameName(missing string) []string {
	var found []string
	for p := range r.isDir {
		if ok, _ := path.Match(path.Base(missing), path.Base(p)); ok {
			found = append(found, p)
		}
	}
	slices.Sort(found)
	return found
}

func remedy(candidates []string) string {
	if len(candidates) == 0 {
		return `write its current name, remove the reference, or "git add" the file`
	}
	return "if it has moved, write " + strings.Join(candidates, " or ")
}
