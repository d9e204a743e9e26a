package webconf

import (
	"os"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/base"
)

// unreadable lists the texts of the page that lack contrast, and the values that lack a label.
func (c *chromium) unreadable() []string {
	c.t.Helper()
	script, err := os.ReadFile("testdata/readable.js")
	if err != nil {
		c.t.Fatal(err)
	}
	return evaluate[[]string](c, string(script))
}

// readable fails if something on the page is unreadable.
func (c *chromium) readable(where string) {
	c.t.Helper()
	if faults := c.unreadable(); len(faults) > 0 {
		c.t.Errorf("%s:\n  %s", where, strings.Join(faults[:min(5, len(faults))], "\n  "))
	}
}

// TestUnreadableIsFound puts faults into a page of the console. Each must be found in the look that shows it, and only there.
func TestUnreadableIsFound(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	d, err := parsedViews(t).RenderPage(base.Page{Name: "error", Title: "Error", Data: base.ErrorView{Status: 404, Message: "No such page."}})
	if err != nil {
		t.Fatal(err)
	}
	c.load(serveStates(t, []drawnState{{Document: d}})(0))

	const (
		button = `<div class="banner info"><a class="btn primary" href="/">Continue on node2</a></div>`
		blank  = `.banner .btn { background: var(--surface) }`
		table  = `<div class="keylist"><table><thead><tr><th>CA</th><th>Expires</th></tr></thead>` +
			`<tbody><tr><th>Root</th><td>in 10 years</td></tr></tbody></table></div>`
		drawn = `<svg><rect width="200" height="50" fill="#222"/><text y="20" fill="#333">node1</text></svg>`
	)
	light := look{theme: "light", width: 1440}
	dark := look{theme: "dark", width: 1440}
	phone := look{theme: "light", width: 390}
	for _, test := range []struct {
		name, html, css string
		look            look
		want            string
	}{
		{"a button", button, "", light, ""},
		{"a white button with white text", button, blank, light, `"Continue on node2" in a.btn.primary has a contrast of 1.00`},
		{"that button in the dark", button, blank, dark, ""},
		{"that button folded away", "<details>" + button + "</details>", blank, light, "contrast of 1.00"},
		{"dark text in the dark", "<p>Closed</p>", "main p { color: #17202e }", dark, `"Closed" in p has a contrast`},
		{"faded text", "<div><p>Closed</p></div>", "main div { opacity: .3 }", light, `"Closed" in p has a contrast`},
		{"the value of a field", `<input type="text" value="node2">`, "main input { color: #eee }", light, `"node2" in input has a contrast`},
		{"text on a shape", drawn, "", light, `"node1" in text has a contrast`},
		{"a table", table, "", light, ""},
		{"that table on a phone", table, "", phone, `"in 10 years" in the column "Expires" has no label`},
		{"the same with a label", strings.Replace(table, "<td>", `<td data-label="Expires">`, 1), "", phone, ""},
		{"a hidden term", "<dl><dt>CRL</dt><dd>Current</dd></dl>", "dt { display: none }", phone, `"Current" has no label`},
	} {
		c.use(test.look)
		evaluate[bool](c, "(() => { const sheet = new CSSStyleSheet(); sheet.replaceSync(`"+test.css+"`); document.adoptedStyleSheets = [sheet];"+
			"document.querySelector('main').innerHTML = `"+test.html+"`; return true })()")

		found := strings.Join(c.unreadable(), "\n")
		if !strings.Contains(found, test.want) || (test.want == "" && found != "") {
			t.Errorf("%s: found %q, want %q", test.name, found, test.want)
		}
	}
}
