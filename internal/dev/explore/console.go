package explore

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// A page is what the console shows.
type page struct{ path, text string }

var markup = regexp.MustCompile(`(?s)^.*<main[^>]*>|<[^>]*>`)

// browse gets a page in a person's browser, or sends a form.
func (m *machine) browse(person, path string, form url.Values) (page, error) {
	owner, err := os.ReadFile(m.path("data/owner.pem"))
	if err != nil {
		return page{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(owner)
	if m.sessions[person] == nil {
		m.sessions[person], _ = cookiejar.New(nil) // it never fails
	}
	browser := &http.Client{Timeout: commandLimit, Jar: m.sessions[person], Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	defer browser.CloseIdleConnections()
	var r *http.Response
	if form == nil {
		r, err = browser.Get(m.console + path)
	} else {
		r, err = browser.PostForm(m.console+path, form)
	}
	if err != nil {
		return page{}, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	p := page{r.Request.URL.Path, strings.Join(strings.Fields(markup.ReplaceAllString(string(body), " ")), " ")}
	switch {
	case err != nil || r.StatusCode == http.StatusOK:
		return p, err
	case r.StatusCode >= http.StatusInternalServerError || uncertain.MatchString(p.text):
		return p, fmt.Errorf("%s on %s: %s: %.300s", path, m.name, r.Status, p.text)
	}
	return p, refusal(fmt.Sprintf("%s: %.300s", r.Status, p.text))
}

// visit is browse for a person who logs in if necessary.
func (w *world) visit(m *machine, name, path string, form url.Values) (page, error) {
	p, err := m.browse(name, "/account", nil)
	if err != nil || p.path != "/account" {
		if _, err := m.browse(name, "/login", url.Values{"name": {name}, "password": {w.people[name].password}}); err != nil {
			return page{}, fmt.Errorf("%s cannot log in on %s: %v", name, m.name, err)
		}
	}
	return m.browse(name, path, form)
}
