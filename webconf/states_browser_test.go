package webconf

import (
	"bytes"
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
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/daemonpages"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// TestStatesInABrowser looks at pages in states that a small cluster does not come into by itself: forms that
// were refused, codes that do not fit, custodians who are missing, certificates at the log-in. They are drawn
// from plain data; by turns in light and wide, and in dark and as narrow as a telephone.
func TestStatesInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	states := statesToSee(t)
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
	address := func(i int) string { return fmt.Sprintf("%s/%d", site.URL, i) }
	for turn, look := range twoLooks {
		plain, shown := false, "" // whether the browser shows a plain page, and its policy
		for i := turn; i < len(states); i += len(twoLooks) {
			s := states[i]
			if plain && s.plain && shown == base.PolicyOf(s.Scripts) {
				c.replace(s.HTML)
			} else {
				c.load(address(i))
			}
			plain, shown = s.plain, base.PolicyOf(s.Scripts)
			c.unfold()
			c.check("state-"+s.name, look)
		}
	}
	uploadsByScript(t, c, address(slices.IndexFunc(states, func(s drawnState) bool { return s.name == "sync-upload" })))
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

// A drawnState is a page in one state.
type drawnState struct {
	name string
	base.Document
	plain bool // it has no script of its own and does not refresh, so it leaves nothing behind in a window
}

// statesToSee draws them: of each template and refused form the first, and each slot in its state.
func statesToSee(t *testing.T) (states []drawnState) {
	t.Helper()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}
	templates := []string{"account", "receivers", "alerts", "approvals", "overview", "application", "applicationform", "client", "clientform", "dialog", "secret", "backups", "cards", "certificates", "certify", "closed", "cluster", "conflict", "coverage", "custodians", "destination", "destroy", "destroyed", "gone", "key", "keys", "keys-replace", "login", "newkey", "newpackage", "newslot", "package", "packages", "policies", "recover", "recoverycode", "removed", "restore", "settings", "programs", "connect", "slot", "slotcodes", "slotmode", "slotremove", "slottoken", "slotsync", "start", "sync", "thefts"}
	for _, p := range everyPage("degraded") {
		if !slices.Contains(templates, p.Name) {
			continue
		}
		name := p.Name
		if p.Name == "slot" {
			name = strings.ReplaceAll(p.Title, " ", "")
		}
		if d, ok := p.Data.(daemonpages.StartView); ok && d.Requested != "" {
			name += "-requested"
		}
		if d, ok := p.Data.(slotpages.CustodiansView); ok && d.Some {
			name += "-some"
		}
		if d, ok := p.Data.(nodepages.KeysView); ok && d.Requested != "" {
			name += "-requested"
		}
		if d, ok := p.Data.(nodepages.KeysView); ok && d.Next != nil {
			name += "-" + strconv.Itoa(len(d.Done))
		}
		if d, ok := p.Data.(keypages.SlotSyncView); ok && len(d.Orders) > 0 {
			name += "-orders"
		}
		if d, ok := p.Data.(keypages.KeyView); ok {
			name += map[bool]string{true: "-stuck"}[d.Key.Stuck()] + map[bool]string{true: "-accepted"}[d.Key.Accepted != nil]
		}
		if d, ok := p.Data.(peoplepages.ApprovalsView); ok && len(d.Keys) > 0 {
			name += "-" + d.Keys[0].Do
		} else if ok && len(d.Mine) > 0 {
			name += "-requests"
		}
		if d, ok := p.Data.(keypages.ConflictView); ok {
			name += conflictState(d)
		}
		if d, ok := p.Data.(backuppages.BackupsView); ok && d.Code != nil {
			name += map[bool]string{true: "-good", false: "-doubtful"}[d.Code.Confirmed]
		}
		if d, ok := p.Data.(backuppages.RestoreView); ok {
			name += map[bool]string{true: "-brought"}[len(d.Files) > 0] + map[bool]string{true: "-open"}[d.Plan != nil] + map[bool]string{true: "-obstacle"}[d.Obstacle != ""]
		}
		if d, ok := p.Data.(nodepages.SettingsView); ok {
			name += settingsState(d)
		}
		if d, ok := p.Data.(keypages.NewPackageForm); ok && d.Plan != nil {
			if p.Failed() && (len(d.Keys) != 2 || p.Form.Name != "make") {
				continue // a few are enough
			}
			name += fmt.Sprintf("-%d-of-%d", len(d.Keys), len(d.Plan.Keys))
		}
		if p.Failed() {
			name += "-" + p.Form.Name
		}
		if slices.ContainsFunc(states, func(s drawnState) bool { return s.name == name }) || p.Name == "slot" && p.Failed() && p.Form.Name != "mode" {
			continue
		}
		p.Live = false
		d, err := views.RenderPage(p.Page)
		if err != nil {
			t.Fatal(err)
		}
		states = append(states, drawnState{name, d, p.Script == "" && !bytes.Contains(d.HTML, []byte("http-equiv"))})
	}
	return states
}
