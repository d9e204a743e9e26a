package world

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

// A Page is what the console shows.
type Page struct {
	path, Text string
	onward     string // where a browser goes next without being asked
}

var (
	markup  = regexp.MustCompile(`(?s)^.*<main[^>]*>|<[^>]*>`)
	refresh = regexp.MustCompile(`<meta http-equiv="refresh" content="0; url=([^"]*)"`)
)

// transport returns the connections to the console, which trust the current owner.
func (m *Machine) transport() (*http.Transport, error) {
	owner, err := os.ReadFile(m.Path("data/owner.pem"))
	if err == nil && string(owner) != m.https.owner {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(owner)
		m.https.owner = string(owner)
		m.https.transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, IdleConnTimeout: time.Second}
	}
	return m.https.transport, err
}

// Browse gets a page in a person's browser, or sends a form.
func (m *Machine) Browse(person, path string, form url.Values) (Page, error) {
	transport, err := m.transport()
	if err != nil {
		return Page{}, err
	}
	if m.sessions[person] == nil {
		m.sessions[person], _ = cookiejar.New(nil) // it never fails
	}

	browser := &http.Client{Timeout: CommandLimit, Jar: m.sessions[person], Transport: transport}
	var r *http.Response
	if form == nil {
		r, err = browser.Get(m.console + path)
	} else {
		r, err = browser.PostForm(m.console+path, form)
	}
	if err != nil {
		return Page{}, err
	}
	defer r.Body.Close()

	body, err := io.ReadAll(r.Body)
	p := Page{path: r.Request.URL.Path, Text: strings.Join(strings.Fields(markup.ReplaceAllString(string(body), " ")), " ")}
	if found := refresh.FindSubmatch(body); found != nil {
		p.onward = html.UnescapeString(string(found[1]))
	}

	switch {
	case err != nil || r.StatusCode == http.StatusOK:
		return p, err
	case r.StatusCode >= http.StatusInternalServerError || uncertain.MatchString(p.Text):
		return p, fmt.Errorf("%s on %s: %s: %.300s", path, m.Name, r.Status, p.Text)
	}
	return p, Refusal(fmt.Sprintf("%s: %.300s", r.Status, p.Text))
}

// Visit is browse for a person who logs in if necessary.
func (w *World) Visit(m *Machine, name, path string, form url.Values) (Page, error) {
	p, err := m.Browse(name, "/account", nil)
	if err != nil || p.path != "/account" {
		if _, err := m.Browse(name, "/login", url.Values{"name": {name}, "password": {w.People[name].Password}}); err != nil {
			return Page{}, fmt.Errorf("%s cannot log in on %s: %v", name, m.Name, err)
		}
	}
	return m.Browse(name, path, form)
}
