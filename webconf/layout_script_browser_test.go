package webconf

import (
	"fmt"
	"html/template"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestScriptInABrowser runs console.js in the real layout, around content that the test changes.
func TestScriptInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	var content, zone atomic.Value
	var down atomic.Bool
	show := func(state, extra string, keys ...string) {
		rows := ""
		for _, key := range keys {
			rows += fmt.Sprintf(`<tr><td><input type="checkbox" name="key" value="%s"></td><td>%[1]s</td></tr>`, key)
		}
		content.Store(template.HTML(`<p id="state">` + state + `</p><code class="copy">pkcs11:object=a%20b</code><details id="more"><summary>More</summary>` +
			state + `</details>` +
			`<form method="post" action="/"><table><thead><tr><th class="pick"></th><th>Key</th></tr></thead><tbody>` + rows + `</tbody></table></form>` + extra))
	}

	site := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f, ok := files.Files[path.Base(r.URL.Path)]; ok {
			w.Header().Set("Content-Type", f.Kind)
			w.Write(f.Plain())
			return
		}

		if cookie, err := r.Cookie(base.ZoneCookie); err == nil {
			zone.Store(cookie.Value)
		}

		d, err := views.RenderLayout(base.RenderedPage{
			Page: base.Page{Title: "Keys", Live: true, Refresh: 1,
				Frame: base.Frame{Node: "node1", Account: "alice", Menu: base.Menu, Others: []base.Crumb{{Text: "node2", Path: "https://node2.example/"}}}},
			Content: content.Load().(template.HTML),
		})
		if err != nil || down.Load() {
			http.Error(w, fmt.Sprint(err), http.StatusBadGateway)
			return
		}
		w.Header().Set("Content-Security-Policy", base.PolicyOf(d.Scripts))
		w.Write(d.HTML)
	}))
	t.Cleanup(site.Close)

	until := func(condition string) {
		t.Helper()
		eventually(t, condition, func() bool {
			holds, _ := chromedp.Run(c.ctx, chromedp.Evaluate[bool](condition)) // fails while the page is loaded again
			return holds
		})
	}
	const ticked = `[...document.querySelectorAll("[name=key]:checked")].map(box => box.value).join()`
	const status = `document.getElementById("live-status").textContent`

	if _, err := chromedp.Call(c.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Berlin"}); err != nil {
		t.Fatal(err)
	}
	show("first", "", "b", "c")
	c.do(chromedp.EmulateViewport(390, 800), chromedp.Navigate(site.URL))
	c.settled("true")
	c.do(chromedp.Click(chromedp.CSS("#more summary")))
	show("second", "", "b", "c", "d")
	until(`state.textContent == "second" && more.open && more.textContent == "Moresecond" && document.querySelectorAll("tbody tr").length == 3`)
	if zone.Load() != "Europe/Berlin" {
		t.Errorf("the browser's zone arrives as %v", zone.Load())
	}

	evaluate[chromedp.Void](c, `navigator.clipboard.writeText = async (text) => { window.copied = text }; undefined`) // a headless browser has no clipboard
	c.do(chromedp.Click(chromedp.CSS(".copier")), chromedp.Click(chromedp.CSS("input.all")))
	until(`window.copied == "pkcs11:object=a%20b" && ` + ticked + ` == "b,c,d"`)

	// Rows move while some are ticked. The ticks must not come to mean other keys.
	show("third", "", "a", "b", "c")
	until(`state.textContent == "third" && ` + status + `.includes("while you are using it") && ` + ticked + ` == "b,c,d"`)

	down.Store(true)
	const gray, link = `getComputedStyle(page).filter == "grayscale(1)"`, `document.querySelector("#others a").checkVisibility()`
	until(status + `.includes("node1 does not respond") && ` + gray + ` && ` + link)
	down.Store(false)
	until(`!(` + gray + `) && !` + link)

	// A form that was sent without leaving the page, as for a download, is updated again.
	evaluate[chromedp.Void](c, `document.querySelector("main form").dispatchEvent(new Event("submit", {bubbles: true})); undefined`)
	until(status + ` == "" && document.querySelector("[name=key]").value == "a"`)

	// Rows are sorted again while one has the focus. None may show twice.
	showNodes := func(state, control string, names ...string) {
		rows := ""
		for _, name := range names {
			rows += "<tr><th>" + fmt.Sprintf(control, name) + "</th></tr>"
		}
		show(state, `<table id="nodes"><tbody>`+rows+`</tbody></table>`)
	}
	const order = `[...nodes.rows].map(row => row.textContent).join()`
	const focused = `document.activeElement.textContent`

	const asLink = `<a href="/%s">%[1]s</a>`
	showNodes("links", asLink, "x", "y", "z")
	until(order + ` == "x,y,z"`)
	evaluate[chromedp.Void](c, `nodes.querySelector('[href="/z"]').focus()`)
	showNodes("links", asLink, "z", "x", "y")
	until(order + ` == "z,x,y" && ` + focused + ` == "z" && ` + status + ` == ""`)

	const asButton = `<button>%s</button>`
	showNodes("buttons", asButton, "x", "y", "z")
	until(`state.textContent == "buttons" && ` + order + ` == "x,y,z"`)
	evaluate[chromedp.Void](c, `nodes.rows[2].querySelector("button").focus()`)
	showNodes("moved", asButton, "z", "x", "y")
	until(`state.textContent == "moved" && ` + order + ` == "x,y,z" && ` + focused + ` == "z" && ` + status + `.includes("while you are using it")`)

	// A menu closes with Escape, and when the focus leaves it.
	const menuIsOpen = `personal.checkVisibility()`
	evaluate[chromedp.Void](c, `document.querySelector("button.personal").focus()`)
	for _, closing := range []string{kb.Escape, strings.Repeat("\t", 7)} {
		c.do(chromedp.KeyEvent("\r"))
		until(menuIsOpen)
		c.do(chromedp.KeyEvent(closing))
		until(`!` + menuIsOpen)
	}

	show("fourth", `<input type="password">`)
	until(`state.textContent == "fourth" && document.scripts.length == 0`)

	// The menu opens on this page, which has no script. The page has loaded itself again, so the driver's copy of its DOM is not used.
	c.settled(`!menu.checkVisibility() && document.querySelector(".opener").checkVisibility()`)
	evaluate[chromedp.Void](c, `document.querySelector(".opener").click()`)
	until(`document.querySelector('#menu a[href="/slots"]').checkVisibility()`)
}
