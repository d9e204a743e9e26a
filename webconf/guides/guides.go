// Package guides renders the embedded manual as HTML for the console, and searches its text.
//
// Anyone may read the manual, so each page is rendered only once, when it is first requested. Until then it takes no memory.
// Likewise, the first search builds the index.
package guides

import (
	"html/template"
	"io/fs"
	"path"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/docs"
)

// Root is the address of the index. All pages and files are below it.
const Root = "/guides"

// A Guide is one page of the manual.
type Guide struct {
	Title    string
	Headings []Heading     // those below the title
	Body     template.HTML // everything but the title
}

// A Heading begins a section of a guide.
type Heading struct {
	Level  int
	Text   string
	Anchor string // the same as on GitHub
}

// Sections returns the headings of the second level.
func (g Guide) Sections() []Heading {
	var list []Heading
	for _, h := range g.Headings {
		if h.Level == 2 {
			list = append(list, h)
		}
	}
	return list
}

// A File is a picture or an example that a guide links to.
type File struct {
	Type    string
	Content fs.File
}

var fileTypes = map[string]string{".png": "image/png", ".svg": "image/svg+xml", ".yaml": "text/plain; charset=utf-8", ".json": "application/json"}

// A page is a Markdown file that is rendered on first use.
type page struct {
	file  string
	guide func() (Guide, error)
}

// A manual is a directory like docs.
type manual struct {
	files fs.FS
	pages map[string]page // by name
}

var embedded = sync.OnceValue(func() *manual { return newManual(docs.Files) })

func newManual(files fs.FS) *manual {
	m := &manual{files: files, pages: map[string]page{}}
	for _, pattern := range []string{"*.md", "*/*.md"} {
		found, _ := fs.Glob(files, pattern) // the patterns are well-formed
		for _, file := range found {
			m.pages[nameOf(file)] = page{
				file:  file,
				guide: sync.OnceValues(func() (Guide, error) { return m.parse(file).render() }),
			}
		}
	}
	return m
}

// nameOf returns the address of a file below Root, such as "backups" for guides/backups.md. The kind of a page is not
// part of it, so that its address stays when it moves.
func nameOf(file string) string {
	for _, kind := range []string{"concepts/", "guides/", "reference/"} {
		file = strings.TrimPrefix(file, kind)
	}
	return strings.TrimSuffix(file, ".md")
}

// Read returns the guide at Root/name. The error is fs.ErrNotExist if there is none.
func Read(name string) (Guide, error) {
	p, ok := embedded().pages[name]
	if !ok {
		return Guide{}, fs.ErrNotExist
	}
	return p.guide()
}

// Open opens the file at Root/name, and reports whether there is one. The caller closes its content.
func Open(name string) (File, bool) {
	kind, ok := fileTypes[path.Ext(name)]
	if !ok {
		return File{}, false
	}
	f, err := docs.Files.Open(name)
	return File{kind, f}, err == nil
}
