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
	"time"
)

// A page is what the console shows.
type page struct{ path, text string }

var markup = regexp.MustCompile(`(?s)^.*<main[^>]*>|<[^>]*>`)

// transport returns the connections to the console, which trust the current owner.
func (m *machine) transport() (*http.Transport, error) {
	owner, err := os.ReadFile(m.path("data/owner.pem"))
	if err == nil && string(owner) != m.https.owner {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(owner)
		m.https.owner = string(owner)
		m.https.transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, IdleConnTimeout: time.Second}
	}
	return m.https.transport, err
}

// browse gets a page in a person's browser, or sends a form.
func (m *machine) browse(person, path string, form url.Values) (page, error) {
	transport, err := m.transport()
	if err != nil {
		return page{}, err
	}
	if m.sessions[person] == nil {
		m.sessions[person], _ = cookiejar.New(nil) // it never fails
	}

	browser := &http.Client{Timeout: commandLimit, Jar: m.sessions[person], Transport: transport}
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
