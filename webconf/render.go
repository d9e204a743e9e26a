package webconf

import (
	"html/template"
	"maps"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/people"
	"github.com/keyferry/keyferry/webconf/paths"
)

// functions are what templates can call.
func functions(files *static) template.FuncMap {
	all := template.FuncMap{
		"static": files.url,
		"icon": func(name string) template.HTML {
			return template.HTML(`<svg class="i" aria-hidden="true" focusable="false"><use href="` + files.url("icons.svg") + `#` + template.HTMLEscapeString(name) + `"/></svg>`)
		},

		"columns": columns, "headings": headings, "choices": choices, "input": newInput, "codeInput": newCodeInput,
		"keyName": situation.KeyName, "detailParts": detailParts, "shortDetail": shortDetail,

		"minCode":     func() int { return node.MinCode },
		"minPassword": func() int { return people.MinPassword },

		"jobOutcome": jobOutcome, "openingMark": openingMark, "purposeWord": purposeWord, "shareWord": shareWord,

		"runMark":       runMark,
		"restartReason": words.RestartReason,
		"levelWord":     levelWord, "protectorWord": protectorWord, "guestWords": waitReason,
		"alertMark": alertMark, "objectName": objectName, "objectNoun": objectNoun, "objectWords": objectWords,

		"policyWord": PolicyWord, "approvalMark": approvalMark, "waitList": newWaitList,
		"drillMark": words.DrillMark, "backedUpMark": words.BackedUpMark, "backupAdvice": words.BackupAdvice, "backupCause": words.BackupCause, "drilledMark": drilledKeyMark, "sees": sees, "sameToken": func(nodes []string) string { return words.Stopped(coverage.SameTokenWords(nodes)) },
		"travel": newTravelChoice,
	}
	maps.Copy(all, words.Functions)
	maps.Copy(all, paths.Functions)
	return all
}

// A page is what one template draws.
type page struct {
	Name    string // of the template
	Title   string
	Nav     string  // the path of the tab that it is, or is below
	Crumbs  []crumb // between that tab and the page
	Guide   string  // the guide that explains it, as "name" or "name#heading"; empty: that of its tab
	Live    bool    // it updates itself; not for pages that ask for a confirmation of what they show
	Script  string  // a script of its own
	Refresh int     // seconds after which the browser loads it again; 0: never
	Form    *form
	Data    any

	Compared   time.Time // of the comparison that it shows, if that is not current
	Uncompared bool      // it is replaced by a notice, because there is no comparison yet

	frame
}

// Failed reports whether a form is shown again because something was wrong with it.
func (p page) Failed() bool { return p.Form != nil && !p.Form.ok() }

// show answers with a page.
func (c *call) show(p page) error {
	c.refill(&p)
	status := http.StatusOK
	if p.Failed() {
		status = p.Form.status
	}
	return c.render(status, p)
}

// render answers with a page, whole or not at all.
func (c *call) render(status int, p page) error {
	if c.keys && c.now != nil && c.now.Comparing && status == http.StatusOK {
		p = whileComparing(p, c.now)
	}
	if err := c.conceal(&p); err != nil {
		return err
	}
	if c.answer != nil {
		return c.collect(status, p)
	}
	p.frame = c.frame(p)
	p.Live = p.Live && c.Request().Method == http.MethodGet // the answer to a form cannot be fetched again
	d, err := c.srv.views.renderPage(p)
	if err != nil {
		return err
	}
	return c.send(status, d)
}

// whileComparing marks a page that was made from an earlier comparison, and replaces one that was made without any.
func whileComparing(p page, v *situation.Situation) page {
	if v.Uncompared() {
		return page{Name: p.Name, Title: p.Title, Nav: p.Nav, Crumbs: p.Crumbs, Guide: p.Guide, Live: true, Refresh: 3, Uncompared: true}
	}
	p.Compared = v.Compared
	return p
}

// send answers with a drawn page.
func (c *call) send(status int, d document) error {
	c.Response().Header().Set("Content-Security-Policy", policyOf(d.scripts))
	return c.HTMLBlob(status, d.html)
}
