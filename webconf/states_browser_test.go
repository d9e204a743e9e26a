package webconf

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestStatesInABrowser looks at every template, also in states that a small cluster does not come into by itself: a restore, a forced
// recovery, closed slots, forms that were refused. They are drawn from plain data. Each is checked in both themes and both widths.
func TestStatesInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	states := statesToSee(t)
	address := serveStates(t, states)

	plain, shown := false, "" // whether the browser shows a plain page, and its policy
	looks := slices.Clone(quickLooks)
	for i, s := range states {
		if plain && s.plain && shown == base.PolicyOf(s.Scripts) {
			c.replace(s.HTML)
		} else {
			c.load(address(i))
		}
		plain, shown = s.plain, base.PolicyOf(s.Scripts)
		c.unfold()

		slices.Reverse(looks) // begins with the look that the browser has
		first := looks[0]
		if s.thorough {
			first.rules = structureRules
		}
		c.check("state-"+s.name, first, looks[1])
	}

	uploadsByScript(t, c, address(slices.IndexFunc(states, func(s drawnState) bool { return strings.HasPrefix(s.name, "sync-upload") })))
}

// serveStates returns the address of each state, by its index.
func serveStates(t *testing.T, states []drawnState) (address func(int) string) {
	t.Helper()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			answerUpload(w, r)
			return
		}
		if f, ok := files.Files[path.Base(r.URL.Path)]; ok {
			w.Header().Set("Content-Type", f.Kind)
			w.Header().Set("Cache-Control", "max-age=3600")
			w.Write(f.Plain())
			return
		}
		i, err := strconv.Atoi(path.Base(r.URL.Path))
		if err != nil || i >= len(states) {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Security-Policy", base.PolicyOf(states[i].Scripts))
		w.Write(states[i].HTML)
	}))
	t.Cleanup(site.Close)
	return func(i int) string { return fmt.Sprintf("%s/%d", site.URL, i) }
}

// replace has the browser parse another page into its current window, under the policy of the current page. That keeps axe
// loaded and compiled, which makes it more than twice as fast.
func (c *chromium) replace(html []byte) {
	c.t.Helper()
	evaluate[chromedp.Void](c, `document.documentElement.replaced = true; undefined`)
	tree, err := chromedp.Call(c.ctx, cdppage.GetFrameTree, struct{}{})
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := chromedp.Call(c.ctx, cdppage.SetDocumentContent, cdppage.SetDocumentContentParams{FrameID: tree.FrameTree.Frame.ID, HTML: string(html)}); err != nil {
		c.t.Fatal(err)
	}
	c.settled(`!document.documentElement.replaced && document.querySelector("main") && document.styleSheets.length > 0`)
}
