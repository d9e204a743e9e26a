package world

import (
	"fmt"
	"net/url"
	"strings"
)

// An Authorizer logs a person in at the identity provider, and returns the address to which the browser is sent back.
type Authorizer func(address string) (callback string, err error)

// CompanyLogin logs a browser in through the identity provider. link is a one-time link, or empty.
func (m *Machine) CompanyLogin(browser, link string, authorize Authorizer) error {
	_, code, _ := strings.Cut(link, "?code=")
	leaving, err := m.Browse(browser, "/login/company", url.Values{"link": {code}, "next": {"/account"}})
	if err != nil {
		return err
	}

	callback, err := authorize(leaving.onward)
	if err != nil {
		return fmt.Errorf("at the provider: %w", err)
	}
	path, isHere := strings.CutPrefix(callback, m.console)
	if !isHere {
		return fmt.Errorf("a login on %s returns to %s", m.Name, callback)
	}

	arriving, err := m.Browse(browser, path, nil)
	if err != nil {
		return err
	}
	_, err = m.Browse(browser, arriving.onward, nil)
	return err
}

// Shows reports whether a browser gets a page, and is neither refused nor sent to the login.
func (m *Machine) Shows(browser, path string) (bool, error) {
	p, err := m.Browse(browser, path, nil)
	if Refused(err) {
		return false, nil
	}
	return p.path == path, err
}
