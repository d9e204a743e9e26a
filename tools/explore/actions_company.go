package explore

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/oidctest"
	"github.com/keyferry/keyferry/tools/explore/world"
)

var (
	companyLoginFails = world.Kind{Name: "a person whose account is bound cannot log in through the provider"}
	providerGives     = world.Kind{Name: "a company login has access that its account does not give it"}
)

// The action removes the provider and the account again, because the record knows only local accounts.
var companyActions = []action{
	{name: "company-login", weight: 1, takes: aNode | aNumber, hows: []string{"new-link", "remove-provider"}, run: tryCompanyLogin,
		ops:  "PutProvider RemoveProvider AddLinkedPerson LinkPerson",
		when: func(w *world.World, _ world.Target) bool { return w.Program.CompanyLogin && !w.HasPolicies() }},
}

const (
	employee     = "cora"
	auditorGroup = "/pki/auditors"
	auditorPage  = "/audit/export"
)

// An employment is the time of one company account.
type employment struct {
	w        *world.World
	m        *world.Machine // where the officer works
	provider *oidctest.Provider
	browser  string
	subject  string
}

func tryCompanyLogin(w *world.World, t world.Target) error {
	e := &employment{w: w, m: t.M, provider: oidctest.Start(), browser: fmt.Sprint(employee, t.Fresh), subject: "first"}
	defer e.provider.Close()

	if err := e.setProvider(); err != nil {
		return err
	}
	link, err := e.link("account.put", "create", employee, "--company-login", "--role", "auditor", "--group", "auditor="+auditorGroup)
	if err != nil {
		return errors.Join(err, e.removeProvider())
	}

	if err := e.work(link); err != nil {
		return err
	}

	end := e.endByNewLink
	if t.How == "remove-provider" {
		end = e.endWithProvider
	}
	if err := end(); err != nil {
		return err
	}

	_, err = w.Change(e.m, "account.remove", "", "people", "remove", employee)
	return err
}

func (e *employment) setProvider() error {
	ca := filepath.Join(e.w.Dir, "provider.pem")
	if err := os.WriteFile(ca, []byte(e.provider.CA), 0o600); err != nil {
		return err
	}

	_, err := e.w.Change(e.m, "provider.set", oidctest.ClientSecret,
		"people", "provider", "set", e.provider.Issuer, "--client-id", oidctest.ClientID, "--issuer-file", ca)
	return err
}

func (e *employment) removeProvider() error {
	_, err := e.w.Change(e.m, "provider.remove", "", "people", "provider", "remove")
	return err
}

// link runs a command of "keyferry people" that prints a one-time link.
func (e *employment) link(act string, args ...string) (string, error) {
	var printed struct{ Link string }
	err := e.w.ChangeInto(&printed, e.m, act, "", append([]string{"people"}, args...)...)
	return printed.Link, err
}

// work binds the account, and uses its role on each node. Then a login lacks the group, which takes the role from all nodes.
func (e *employment) work(link string) error {
	if err := e.admits(e.m, link, auditorGroup); err != nil {
		return err
	}
	if err := cmp.Or(e.refuses(e.m, "stranger", link), e.refuses(e.m, "stranger", "")); err != nil {
		return err
	}

	logIn := func(m *world.Machine) error { return e.admits(m, "", auditorGroup) }
	if err := awaitEach(e.w, e.w.Running(), logIn); err != nil {
		return err
	}
	if err := e.awaitPage(auditorPage, true); err != nil {
		return err
	}

	if err := e.admits(e.m, "", "another group"); err != nil {
		return err
	}
	e.w.Alarmed = true // a page that is denied is a security alert
	return e.awaitPage(auditorPage, false)
}

// endByNewLink gives the account to another person of the provider.
func (e *employment) endByNewLink() error {
	link, err := e.link("account.reset", "link", employee)
	if err != nil {
		return fmt.Errorf("%s gets no new link: %v", employee, err)
	}
	if err := e.checkEnded(); err != nil {
		return err
	}

	earlier := e.subject
	e.subject = "second"
	if err := e.admits(e.m, link, auditorGroup); err != nil {
		return err
	}
	return cmp.Or(e.refuses(e.m, earlier, ""), e.removeProvider())
}

func (e *employment) endWithProvider() error {
	if err := e.removeProvider(); err != nil {
		return fmt.Errorf("the provider is not removed: %v", err)
	}
	return e.checkEnded()
}

// checkEnded requires that the person has no session on any node, and gets no new one.
func (e *employment) checkEnded() error {
	if err := e.awaitPage("/account", false); err != nil {
		return err
	}
	return awaitEach(e.w, e.w.Running(), func(m *world.Machine) error { return e.refuses(m, e.subject, "") })
}

func (e *employment) logIn(m *world.Machine, browser, link string, p oidctest.Person) (in bool, err error) {
	e.w.Note("%s: the subject %q logs in through the provider, with the groups %q and the link %q", m.Name, p.Subject, p.Groups, link)
	err = m.CompanyLogin(browser, link, func(address string) (string, error) { return e.provider.Authorize(address, p) })
	if world.Refused(err) {
		e.w.Note("    %v", err)
	} else if err != nil {
		return false, err
	}
	return m.Shows(browser, "/account")
}

// admits requires that the owner of the account gets a session.
func (e *employment) admits(m *world.Machine, link, group string) error {
	in, err := e.logIn(m, e.browser, link, oidctest.Person{Subject: e.subject, Groups: []string{group}})
	if err != nil || in {
		return err
	}
	return e.w.Broken(companyLoginFails, "on %s", m.Name)
}

// refuses requires that a subject gets no session in another browser, although it has the group.
func (e *employment) refuses(m *world.Machine, subject, link string) error {
	in, err := e.logIn(m, e.browser+"-other", link, oidctest.Person{Subject: subject, Groups: []string{auditorGroup}})
	if err != nil || !in {
		return err
	}
	return e.w.Broken(providerGives, "the subject %q is logged in on %s", subject, m.Name)
}

// awaitPage waits until each running node shows a page to the person's browser, or until none does.
func (e *employment) awaitPage(path string, want bool) error {
	return awaitEach(e.w, e.w.Running(), func(m *world.Machine) error {
		shown, err := m.Shows(e.browser, path)
		switch {
		case err != nil || shown == want:
			return err
		case shown:
			return e.w.Broken(providerGives, "%s still shows %s", m.Name, path)
		}
		return e.w.Broken(companyLoginFails, "%s does not show %s", m.Name, path)
	})
}
