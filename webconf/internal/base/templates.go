package base

import (
	"bytes"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/assets"
	"github.com/keyferry/keyferry/node/status/words"
)

// Views are the templates of all pages, in one set. A copy of the layout and the parts for each page would take 19 MiB.
type Views struct {
	set   *template.Template
	Pages []string      // the names of the templates that are pages
	Parse func() error  // fills set and Pages, once
	cores chan struct{} // limits rendering to one page per core, so that Raft does not queue behind 200 pages
}

// blocks are the templates that each page may define for the layout. In the set they are named page/block.
var blocks = []string{"head", "lead", "actions", "content"}

// A RenderedPage is a page whose blocks are rendered, ready for the layout.
type RenderedPage struct {
	Page
	Head, Lead, Actions, Content template.HTML
	Scripts                      []string
	Poll                         int // seconds between live updates; 0: none
}

// A Document is a rendered page, with the scripts that it loads.
type Document struct {
	HTML    []byte
	Scripts []string
}

// NewLazyViews parses the templates when the first page is rendered. They take 4 MiB, and most nodes of a cluster never render one.
func NewLazyViews(files *Static, added template.FuncMap) *Views {
	templates := assets.Templates()
	funcs := functions(files)
	maps.Copy(funcs, added)

	v := &Views{set: template.New("").Funcs(funcs).Option("missingkey=error"), cores: make(chan struct{}, runtime.GOMAXPROCS(0))}
	v.Parse = sync.OnceValue(func() error {
		names, err := fs.Glob(templates, "*.html")
		if err != nil {
			return err
		}

		for _, file := range names {
			parsed, err := template.New(file).Funcs(funcs).ParseFS(templates, file)
			if err != nil {
				return err
			}
			if err := v.add(strings.TrimSuffix(file, ".html"), parsed); err != nil {
				return err
			}
		}

		return nil
	})

	return v
}

// add moves what a file defines into the set. A file that defines "content" is a page.
func (v *Views) add(page string, file *template.Template) error {
	for _, t := range file.Templates() {
		name := t.Name()
		if name == file.Name() { // the space between its definitions
			continue
		}
		if name == "content" {
			v.Pages = append(v.Pages, page)
		}
		if slices.Contains(blocks, name) {
			name = page + "/" + name
		}
		if other := v.set.Lookup(name); other != nil {
			return fmt.Errorf("%s and %s both define the template %q: rename one", other.Tree.ParseName, file.Name(), name)
		}

		if _, err := v.set.AddParseTree(name, t.Tree); err != nil {
			return err
		}
	}

	return nil
}

// RenderPage renders a page with the layout.
func (v *Views) RenderPage(p Page) (Document, error) {
	v.cores <- struct{}{}
	defer func() { <-v.cores }()
	f, err := v.RenderBlocks(p)
	if err != nil {
		return Document{}, err
	}
	return v.RenderLayout(f)
}

// RenderBlocks renders a page without the layout.
func (v *Views) RenderBlocks(p Page) (RenderedPage, error) {
	if err := v.Parse(); err != nil {
		return RenderedPage{}, err
	}

	f := RenderedPage{Page: p}
	if p.Uncompared {
		p.Name = "comparing"
	}
	if !slices.Contains(v.Pages, p.Name) {
		return f, fmt.Errorf("there is no template %q", p.Name)
	}

	for i, drawn := range []*template.HTML{&f.Head, &f.Lead, &f.Actions, &f.Content} {
		block := v.set.Lookup(p.Name + "/" + blocks[i])
		if block == nil {
			continue
		}

		var b strings.Builder
		// The layout has the notice on the comparison of keys. A forwarded page gets the layout of another node, so its content includes the
		// notice.
		if drawn == &f.Content && p.Via != "" {
			if err := v.set.ExecuteTemplate(&b, "compared", p); err != nil {
				return f, err
			}
		}

		if err := block.Execute(&b, p); err != nil {
			return f, err
		}
		*drawn = template.HTML(b.String()) // escaped by the same package, which refuses a template that ends inside a tag
	}

	return f, nil
}

// RenderLayout renders the layout around the blocks.
func (v *Views) RenderLayout(f RenderedPage) (Document, error) {
	if err := v.Parse(); err != nil {
		return Document{}, err
	}
	f.chooseScripts()
	var b bytes.Buffer
	if err := v.set.ExecuteTemplate(&b, "layout", f); err != nil {
		return Document{}, err
	}
	return Document{withEnterButtons(words.InZone(b.Bytes(), f.zone)), f.Scripts}, nil
}
