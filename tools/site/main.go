// Site writes the manual as static pages into the directory that it is given. It uses the renderer and the style of WebConf,
// so both show the same. The pages work below any address, and from a disk.
package main

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/assets"
	"github.com/keyferry/keyferry/webconf/guides"
	"github.com/keyferry/keyferry/webconf/guides/fulltext"
)

var (
	//go:embed page.html
	pageText string
	//go:embed search.js
	searchScript []byte

	address = regexp.MustCompile(`((?:href|src)=")` + guides.Root + `/([^"#]+)`)
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: site DIRECTORY")
		os.Exit(2)
	}
	if err := build(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
	fmt.Println("Open", filepath.Join(os.Args[1], "index.html"))
}

// A page is the table of contents, a page of the manual, or else the search.
type page struct {
	Title    string
	Template string // of WebConf
	Data     any    // for it
	Top      string // the relative address of the site
}

type site struct {
	dir     string
	written map[string]bool // by name
}

// build writes the table of contents, and all that it leads to.
func build(dir string) error {
	s := &site{dir: dir, written: map[string]bool{"index": true}}
	if err := s.draw("index", page{Title: "The Keyferry manual", Template: "guides.html", Data: guides.Index()}); err != nil {
		return err
	}
	if err := s.draw("search", page{Title: "Search", Template: "guide.html"}); err != nil {
		return err
	}

	for _, name := range []string{"console.css", "favicon.svg", "inter.woff2", "inter.LICENSE.txt"} {
		content, err := fs.ReadFile(assets.Static(), name)
		if err != nil {
			return err
		}
		if err := s.write(name, content); err != nil {
			return err
		}
	}

	if err := s.write("search.js", searchScript); err != nil {
		return err
	}
	return s.writeIndex(guides.SearchIndex())
}

// writeIndex writes the index of the search as a script, because a page from a disk may not fetch files.
func (s *site) writeIndex(index *fulltext.Index) error {
	data, err := json.Marshal(index)
	if err != nil {
		return err
	}
	return s.write("search-index.js", fmt.Appendf(nil, "const index = %s;\n", data))
}

// draw writes a page with relative links, and then their targets.
func (s *site) draw(name string, p page) error {
	p.Top = strings.Repeat("../", strings.Count(name, "/"))
	t, err := template.Must(template.New("page").Parse(pageText)).ParseFS(assets.Templates(), p.Template)
	if err != nil {
		return err
	}

	var out bytes.Buffer
	if err := t.Execute(&out, p); err != nil {
		return err
	}

	var targets []string
	relinked := address.ReplaceAllStringFunc(out.String(), func(link string) string {
		m := address.FindStringSubmatch(link)
		targets = append(targets, m[2])
		if filepath.Ext(m[2]) == "" {
			return m[1] + p.Top + m[2] + ".html"
		}
		return m[1] + p.Top + m[2]
	})

	if err := s.write(name+".html", []byte(relinked)); err != nil {
		return err
	}

	for _, target := range targets {
		if err := s.add(target); err != nil {
			return fmt.Errorf("%s: %w", target, err)
		}
	}
	return nil
}

// add writes a page or file of the manual, unless it is there.
func (s *site) add(name string) error {
	if s.written[name] {
		return nil
	}

	s.written[name] = true
	if f, ok := guides.Open(name); ok {
		defer f.Content.Close()
		content, err := io.ReadAll(f.Content)
		if err != nil {
			return err
		}
		return s.write(name, content)
	}

	g, err := guides.Read(name)
	if err != nil {
		return err
	}
	return s.draw(name, page{Title: g.Title, Template: "guide.html", Data: g})
}

func (s *site) write(name string, content []byte) error {
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o644)
}
