package guides

import (
	"strings"
	"sync"

	"github.com/yuin/goldmark/ast"
)

// An Entry is a page in the index.
type Entry struct {
	Title string
	Path  string // in the console
}

// A Part is one kind of page in the index, such as the reference.
type Part struct {
	Title, Purpose string
	Topics         []Topic
}

// A Topic is a group of pages in a part. It has no title if it is the only one.
type Topic struct {
	Title  string
	Guides []Entry
}

// Index returns the table of contents, docs/index.md. The caller must not change it.
func Index() []Part { return index() }

var index = sync.OnceValue(func() []Part {
	d := embedded().parse("index.md")
	var parts []Part
	var topic string
	for n := d.root.FirstChild(); n != nil; n = n.NextSibling() {
		switch n := n.(type) {
		case *ast.Heading:
			topic = d.plain(n)
			if n.Level == 2 {
				parts = append(parts, Part{Title: topic})
				topic = ""
			}
		case *ast.Paragraph:
			parts[len(parts)-1].Purpose = d.plain(n)
		case *ast.List:
			t := Topic{Title: topic}
			part := &parts[len(parts)-1]
			for _, link := range all[*ast.Link](n) {
				path, _ := d.address(string(link.Destination)) // a test follows each
				t.Guides = append(t.Guides, Entry{d.plain(link), path})
			}
			part.Topics = append(part.Topics, t)
		}
	}

	return parts
})

// Listed returns the pages of the index in its order.
func Listed() []Entry {
	var list []Entry
	for _, part := range Index() {
		for _, t := range part.Topics {
			list = append(list, t.Guides...)
		}
	}
	return list
}

// Name returns the name of the page for Read.
func (e Entry) Name() string { return strings.TrimPrefix(e.Path, Root+"/") }
