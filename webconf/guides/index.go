package guides

import (
	"slices"
	"strings"
	"sync"

	"github.com/yuin/goldmark/ast"
)

// A Hit is a guide or a section of one.
type Hit struct {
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
	Guides []Hit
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
				t.Guides = append(t.Guides, Hit{d.plain(link), path})
			}
			part.Topics = append(part.Topics, t)
		}
	}

	return parts
})

// Listed returns the pages of the index in its order.
func Listed() []Hit {
	var list []Hit
	for _, part := range Index() {
		for _, t := range part.Topics {
			list = append(list, t.Guides...)
		}
	}
	return list
}

// Name returns the name of the page for Read.
func (h Hit) Name() string { return strings.TrimPrefix(h.Path, Root+"/") }

func outline(name string) Guide { return embedded().pages[name].outline() }

// Search returns the guides of the index whose title contains all words of text, in any case. They are followed by the
// sections of the other guides that contain the words in their heading and their guide's title together.
func Search(text string) []Hit {
	words := strings.Fields(strings.ToLower(text))
	if len(words) == 0 {
		return nil
	}

	matches := func(title string) bool {
		title = strings.ToLower(title)
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(title, word) })
	}

	var whole, sections []Hit
	for _, g := range Listed() {
		if matches(g.Title) {
			whole = append(whole, g)
			continue
		}
		for _, h := range outline(g.Name()).Headings {
			if title := g.Title + ": " + h.Text; matches(title) {
				sections = append(sections, Hit{title, g.Path + "#" + h.Anchor})
			}
		}
	}

	return append(whole, sections...)
}
