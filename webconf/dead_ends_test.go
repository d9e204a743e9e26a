package webconf

import (
	"fmt"
	"html/template"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func TestErrorPageLeadsToAnAllowedPage(t *testing.T) {
	t.Parallel()
	for hasRole, want := range map[bool]string{true: `href="/">Show overview`, false: `href="/account">Show your account`} {
		frame := base.Frame{Account: "carl", Permits: func(model.Permission, string) bool { return hasRole }}
		page := base.Page{Name: "error", Title: "Not allowed", Frame: frame, Data: base.ErrorView{Status: http.StatusForbidden, Message: "no"}}

		d, err := parsedViews(t).RenderPage(page)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(d.HTML), want) {
			t.Errorf("with a role: %v; the page lacks %s", hasRole, want)
		}
	}
}

// TestBackFromSigningInABrowser uses the real layout and script, around the forms that lead to a signed certificate.
func TestBackFromSigningInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	views := parsedViews(t)
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	const start = "/coverage/CA/0a/certificate"
	site := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f, ok := files.Files[path.Base(r.URL.Path)]; ok {
			w.Header().Set("Content-Type", f.Kind)
			w.Write(f.Plain())
			return
		}

		name, action := "start", start+"/sign/preview"
		frame := base.Frame{Node: "node1", Account: "alice", Menu: base.Menu}
		switch {
		case r.URL.Path == start+"/sign":
			http.Redirect(w, r, start+"?signed=0b", http.StatusSeeOther)
			return
		case r.Method == http.MethodPost:
			name, action = "preview", start+"/sign"
			frame.FormPage = start
		case r.URL.Query().Has("signed"):
			name = "signed"
		}

		form := fmt.Sprintf(`<form method="post" action="%s"><button class="btn primary" id="%s">Continue</button></form>`, action, name)
		d, err := views.RenderLayout(base.RenderedPage{Content: template.HTML(form),
			Page: base.Page{Title: "Certificate", Frame: frame}})
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Write(d.HTML)
	}))
	t.Cleanup(site.Close)

	shows := func(name string) {
		t.Helper()
		eventually(t, "the page "+name, func() bool {
			return evaluate[bool](c, `document.readyState === "complete" && document.getElementById("`+name+`") !== null`)
		})
	}

	c.do(chromedp.Navigate(site.URL + start))
	c.do(chromedp.Click(chromedp.ID("start")), chromedp.WaitVisible(chromedp.ID("preview")))
	shows("preview")
	c.do(chromedp.Click(chromedp.ID("preview")), chromedp.WaitVisible(chromedp.ID("signed")))
	shows("signed")

	evaluate[int](c, "setTimeout(() => history.back())")
	c.do(chromedp.WaitVisible(chromedp.ID("start")))
}
