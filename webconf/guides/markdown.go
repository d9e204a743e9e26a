package guides

import (
	"fmt"
	"html/template"
	"io/fs"
	"net/url"
	"path"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

// A document is a parsed Markdown file.
type document struct {
	*manual
	file   string
	source []byte
	root   ast.Node
}

func (m *manual) parse(file string) document {
	source, _ := fs.ReadFile(m.files, file) // it was listed, and embedded files stay
	root := goldmark.New(goldmark.WithExtensions(extension.Table)).Parser().Parse(text.NewReader(source))
	return document{m, file, source, root}
}

// all returns the nodes of one type in the order of the text. The caller may change the tree.
func all[N ast.Node](root ast.Node) []N {
	var list []N
	for child := root.FirstChild(); child != nil; child = child.NextSibling() {
		if n, ok := child.(N); ok {
			list = append(list, n)
		}
		list = append(list, all[N](child)...)
	}
	return list
}

// plain returns the text in n without its markup.
func (d document) plain(n ast.Node) string {
	var s strings.Builder
	for _, t := range all[*ast.Text](n) {
		if t.IsRaw() {
			s.Write(t.Value(d.source))
		} else {
			s.Write(util.UnescapePunctuations(t.Value(d.source)))
		}
		if t.SoftLineBreak() || t.HardLineBreak() {
			s.WriteByte(' ')
		}
	}
	return s.String()
}

// outline gives each heading its anchor, takes the title out of the text, and returns both.
func (d document) outline() Guide {
	var g Guide
	used := map[string]int{}
	for _, h := range all[*ast.Heading](d.root) {
		words := d.plain(h)
		anchor := anchorOf(words)
		used[anchor]++
		if used[anchor] > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, used[anchor]-1)
		}
		if h.Level == 1 && g.Title == "" {
			g.Title = words
			h.Parent().RemoveChild(h.Parent(), h)
			continue
		}
		h.SetAttributeString("id", anchor)
		g.Headings = append(g.Headings, Heading{h.Level, words, anchor})
	}

	return g
}

// anchorOf returns the anchor that GitHub gives a heading, so that the same links work there and in the console.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', r == '_', unicode.In(r, unicode.L, unicode.M, unicode.N):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func (d document) render() (Guide, error) {
	g := d.outline()
	for _, link := range all[*ast.Link](d.root) {
		d.relink(link, &link.Destination)
	}
	for _, image := range all[*ast.Image](d.root) {
		d.relink(image, &image.Destination)
	}
	var b strings.Builder
	if err := newRenderer().Render(&b, d.source, d.root); err != nil {
		return Guide{}, fmt.Errorf("%s: %w", d.file, err)
	}
	g.Body = template.HTML(b.String()) // goldmark escapes text, and omits raw HTML and dangerous addresses
	return g, nil
}

// relink points a link or picture to its address in the console. If it has none, its text remains, and says where
// the target is.
func (d document) relink(n ast.Node, destination *[]byte) {
	if address, ok := d.address(string(*destination)); ok {
		*destination = []byte(address)
		return
	}
	parent := n.Parent()
	for n.HasChildren() {
		parent.InsertBefore(parent, n, n.FirstChild())
	}

	file, _, _ := strings.Cut(string(*destination), "#")
	name := util.EscapeHTML([]byte(path.Join("docs", path.Dir(d.file), file)))
	where := ast.NewString(fmt.Appendf(nil, " (<code>%s</code> in the source)", name))
	where.SetCode(true) // written as it is
	parent.ReplaceChild(parent, n, where)
}

// address returns the console's URL for a link destination, and reports whether it can be reached from there.
func (d document) address(destination string) (string, bool) {
	u, err := url.Parse(destination)
	if err != nil {
		return "", false
	}
	if u.IsAbs() || u.Path == "" {
		return destination, true
	}
	file := path.Join(path.Dir(d.file), u.Path)
	if info, err := fs.Stat(d.files, file); err != nil || info.IsDir() {
		return "", false
	}
	u.Path = Root + "/" + nameOf(file)
	return u.String(), true
}
