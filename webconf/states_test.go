package webconf

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A drawnState is a page in one state.
type drawnState struct {
	name string
	base.Document
	plain    bool // it has no script of its own, so it leaves nothing behind in a window
	thorough bool // it is the first of its template, so axe checks it too, which takes much longer than the other checks
}

// refresh would take the browser away from a page before it is checked.
var refresh = regexp.MustCompile(`<meta http-equiv="refresh"[^>]*>`)

// statesToSee draws the pages of everyPage, and keeps each that shows something which no earlier one of its template has shown. So a
// new template, or a new branch with markup of its own, needs no entry here. It fails if a template is not among them.
func statesToSee(t *testing.T) (states []drawnState) {
	t.Helper()
	views := parsedViews(t)
	inTemplate := map[string]bool{} // the parts of each template that were seen
	count := map[string]int{}       // by name
	visited := map[string]bool{}

	for _, p := range slices.Concat(everyPage("degraded"), everyPage("closed"), everyPage("one"), everyPage("empty")) {
		p.Live = false
		p.Theme = "" // the browser chooses
		d, err := views.RenderPage(p.Page)
		if err != nil {
			t.Fatalf("%s, %s: %v", p.Name, p.state, err)
		}

		parts := partsOf(d.HTML)
		if !addNew(inTemplate, p.Name, parts) {
			continue
		}

		name := p.Name
		if p.Failed() {
			name += "-" + p.Form.Name
		}
		count[name]++

		d.HTML = refresh.ReplaceAll(d.HTML, nil)
		states = append(states, drawnState{fmt.Sprintf("%s-%d-%s", name, count[name], p.state), d, p.Script == "", !visited[p.Name]})
		visited[p.Name] = true
	}

	for _, name := range views.Pages {
		if !visited[name] {
			t.Errorf("no browser visits the template %s: add a page with it to everyPage", name)
		}
	}
	return states
}

func parsedViews(t *testing.T) *base.Views {
	t.Helper()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}
	return views
}

// addNew adds parts to a set, and reports whether it lacked one.
func addNew(seen map[string]bool, prefix string, parts []string) bool {
	before := len(seen)
	for _, part := range parts {
		seen[prefix+" "+part] = true
	}
	return len(seen) > before
}

// partsOf returns what decides how the main part of a page looks: each element with its classes and type, and the same of its parent.
func partsOf(html []byte) (parts []string) {
	_, html, _ = bytes.Cut(html, []byte("<main"))
	d := xml.NewDecoder(bytes.NewReader(html))
	d.Strict = false
	open := []string{""}
	for {
		token, err := d.RawToken()
		if err != nil { // the end; TestEveryPage checks that pages are well-formed
			return parts
		}

		switch e := token.(type) {
		case xml.StartElement:
			part := e.Name.Local
			for _, a := range e.Attr {
				if a.Name.Local == "class" || a.Name.Local == "type" {
					part += "." + a.Value
				}
			}

			parts = append(parts, open[len(open)-1]+" > "+part)
			if !void[e.Name.Local] {
				open = append(open, part)
			}
		case xml.EndElement:
			if !void[e.Name.Local] && len(open) > 1 {
				open = open[:len(open)-1]
			}
		}
	}
}
