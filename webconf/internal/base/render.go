package base

import (
	"html/template"
	"maps"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// functions returns the template functions that belong to no feature.
func functions(files *Static) template.FuncMap {
	all := template.FuncMap{
		"static": files.URL,
		"icon": func(name string) template.HTML {
			return template.HTML(`<svg class="i" aria-hidden="true" focusable="false"><use href="` + files.URL("icons.svg") + `#` + template.HTMLEscapeString(name) + `"/></svg>`)
		},

		"columns":   Columns,
		"headings":  headings,
		"choices":   Choices,
		"input":     newInput,
		"codeInput": newCodeInput,

		"minCode":     func() int { return tokens.MinManual },
		"minPassword": func() int { return people.MinPassword },

		"keyName":       situation.KeyName,
		"objectName":    ObjectName,
		"requestWord":   words.RequestWord,
		"policyWord":    PolicyWord,
		"approvalMark":  ApprovalMark,
		"protectorWord": ProtectorWord,
		"sees":          NodesSee,
	}
	maps.Copy(all, words.Functions)
	maps.Copy(all, paths.Functions)
	return all
}

// A Page is what one template draws.
type Page struct {
	Name    string // of the template
	Title   string
	Nav     string  // the path of the tab that it is, or is below
	Crumbs  []Crumb // between that tab and the page
	Guide   string  // the guide that explains it, as "name" or "name#heading"; empty: that of its tab
	Live    bool    // it updates itself; not for pages that ask for a confirmation of what they show
	Script  string  // a script of its own
	Refresh int     // seconds after which the browser loads it again; 0: never
	Secret  bool    // it shows a new secret, which its form must not replace if it is sent again
	Form    *Form
	Data    any

	Compared   time.Time // of the comparison that it shows, if that is not current
	Uncompared bool      // it is replaced by a notice, because there is no comparison yet

	Frame
}

// Failed reports whether a form is shown again because something was wrong with it.
func (p Page) Failed() bool { return p.Form != nil && !p.Form.OK() }

// Show answers with a page.
func (c *Call) Show(p Page) error {
	c.refill(&p)
	status := http.StatusOK
	if p.Failed() {
		status = p.Form.Status
	}
	return c.ShowWithStatus(status, p)
}

// ShowWithStatus answers with a page, whole or not at all.
func (c *Call) ShowWithStatus(status int, p Page) error {
	if c.keys && c.Situation != nil && c.Situation.Comparing && status == http.StatusOK {
		p = WhileComparing(p, c.Situation)
	}
	if err := c.conceal(&p); err != nil {
		return err
	}
	if c.Answer != nil {
		return c.collect(status, p)
	}
	if p.Secret {
		c.recordSecret()
	}
	p.Frame = c.Frame(p)
	p.Live = p.Live && c.Request().Method == http.MethodGet // the answer to a form cannot be fetched again
	d, err := c.Console.Views.RenderPage(p)
	if err != nil {
		return err
	}
	return c.Send(status, d)
}

// WhileComparing marks a page that was made from an earlier comparison, and replaces one that was made without any.
func WhileComparing(p Page, v *situation.Situation) Page {
	if v.Uncompared() {
		return Page{Name: p.Name, Title: p.Title, Nav: p.Nav, Crumbs: p.Crumbs, Guide: p.Guide, Live: true, Refresh: 3, Uncompared: true}
	}
	p.Compared = v.Compared
	return p
}

// Send answers with a drawn page.
func (c *Call) Send(status int, d Document) error {
	c.countPage()
	c.Response().Header().Set("Content-Security-Policy", PolicyOf(d.Scripts))
	return c.HTMLBlob(status, d.HTML)
}
