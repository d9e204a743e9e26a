package people

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Person is an account, without its password.
type Person struct {
	Name       string            `json:"name"` // the name for logging in
	FullName   string            `json:"full_name"`
	Roles      []model.RoleGrant `json:"roles"`
	Disabled   bool              `json:"disabled"`                  // a disabled account cannot log in
	MustChange bool              `json:"must_change"`               // the password is temporary
	Unseen     bool              `json:"password_unseen,omitempty"` // an API token has created it, and nobody has its password yet
	Created    time.Time         `json:"created"`
	By         string            `json:"by"`                  // who created it
	Version    uint64            `json:"version"`             // increases when the full name, the roles or Disabled change
	LastLogin  time.Time         `json:"last_login,omitzero"` // zero if the audit log has no login
	// Factors lists the login methods besides the password: model.FactorTOTP, model.FactorPasskey or model.FactorCertificate.
	Factors  []string `json:"factors"`
	LockedOn []string `json:"locked_on,omitempty"` // nodes that currently refuse its password, after too many wrong ones

	Company *CompanyAccount `json:"company_login,omitempty"` // set if it logs in through the identity provider, and has no password
}

// A PersonChange holds a security officer's changes to an account.
type PersonChange struct {
	FullName string
	Roles    []model.RoleGrant
	Disabled bool
	Replaces *uint64 // the version of the account that the officer saw; nil for any
}

// A NewPerson is an account to be created.
type NewPerson struct {
	Name     string            `json:"name"`
	FullName string            `json:"full_name"`
	Roles    []model.RoleGrant `json:"roles"`
}

// temporarySize is the length of a temporary password, in characters of 5 random bits.
const temporarySize = 20

// People lists the accounts by name.
func (a *Accounts) People() []Person {
	s := a.h.State()
	seen := lastLogins(s)
	var list []Person
	for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
		list = append(list, personOf(s, s.Accounts[name], seen[name]))
	}
	return list
}

// Person finds one account.
func (a *Accounts) Person(name string) (Person, error) {
	s := a.h.State()
	account, ok := s.Accounts[name]
	if !ok {
		return Person{}, noAccount(name)
	}
	return personOf(s, account, lastLogins(s)[name]), nil
}

// Account returns an account with its credentials.
func (a *Accounts) Account(name string) (model.Account, error) {
	account, ok := a.h.State().Accounts[name]
	if !ok {
		return account, noAccount(name)
	}
	return account, nil
}

func noAccount(name string) error {
	return &model.Error{Code: model.NotFound, Message: "there is no account \"" + acts.Line(name) + "\""}
}

// Other is Account for managing the login methods of others. It refuses the actor's own account, which requires the password.
func (a *Accounts) Other(actor model.Actor, name string) (model.Account, error) {
	account, err := a.Account(name)
	if err == nil && actor.Kind == model.ByAccount && name == actor.Name {
		err = &model.Error{Code: model.Conflict, Message: `this is your own account: change its login methods on the page "Your account"`}
	}
	return account, err
}

func personOf(s *state.State, a model.Account, seen time.Time) Person {
	p := Person{Name: a.Name, FullName: a.FullName, Roles: a.Roles, Disabled: a.Disabled, MustChange: a.MustChange && !a.IsCompany(),
		Unseen: a.Given.Unseen, Created: a.Created, By: a.By, Version: a.Version, LastLogin: seen, Company: companyAccountOf(a, s.Provider)}
	if p.Roles == nil {
		p.Roles = []model.RoleGrant{}
	}
	p.Factors = factorKinds(a.Factors)
	for _, l := range a.Locks {
		if time.Now().Before(l.Until) {
			p.LockedOn = append(p.LockedOn, l.Node)
		}
	}
	return p
}

// lastLogins returns the last login of each account, from the audit log.
func lastLogins(s *state.State) map[string]time.Time {
	seen := map[string]time.Time{}
	for i := len(s.Audit) - 1; i >= 0 && len(seen) < len(s.Accounts); i-- {
		e := s.Audit[i]
		name, ok := strings.CutPrefix(e.Object, "account/")
		if !ok || e.Act != model.NoteLogin || e.Result != model.Done {
			continue
		}

		account, known := s.Accounts[name]
		if known && seen[name].IsZero() && !e.Time.Before(account.Created) { // earlier logins are those of a removed account
			seen[name] = e.Time
		}
	}
	return seen
}

// Add creates an account with a temporary password, which is returned and not stored, and must be changed at the first login. If the
// error asks for approval, the password works once it is approved.
func (a *Accounts) Add(ctx context.Context, caller callers.Caller, p NewPerson) (password string, err error) {
	if err := model.CheckAccountName(p.Name); err != nil {
		return "", acts.Refusing(err)
	}
	password, hash, err := a.temporary(ctx)
	if err != nil {
		return "", err
	}
	_, err = a.h.Cluster.Apply(ctx, &commands.PutAccount{Name: p.Name, FullName: strings.TrimSpace(p.FullName), Roles: p.Roles,
		New: true, Hash: hash, Temporary: true}, caller)
	if caller.Token != "" { // its owner sets another one
		return "", err
	}
	return password, unlessBehind(err)
}

// Change updates an account; disabling it ends its sessions. It returns model.Changed if the account is no longer at c.Replaces.
func (a *Accounts) Change(ctx context.Context, caller callers.Caller, name string, c PersonChange) error {
	_, err := a.h.Cluster.Apply(ctx, &commands.PutAccount{Name: name, FullName: strings.TrimSpace(c.FullName), Roles: c.Roles,
		Disabled: c.Disabled, Replaces: c.Replaces}, caller)
	return err
}

// Disable disables or enables an account.
func (a *Accounts) Disable(ctx context.Context, caller callers.Caller, name string, disabled bool) error {
	p, err := a.Person(name)
	if err != nil {
		return err
	}
	if p.Disabled == disabled {
		return acts.Refuse("the account %q is already %s", name, map[bool]string{true: "disabled", false: "enabled"}[disabled])
	}
	return a.Change(ctx, caller, name, PersonChange{FullName: p.FullName, Roles: p.Roles, Disabled: disabled, Replaces: &p.Version})
}

// ResetPassword gives an account a temporary password as Add does. Its sessions end.
func (a *Accounts) ResetPassword(ctx context.Context, caller callers.Caller, name string) (password string, err error) {
	if _, err := a.Person(name); err != nil {
		return "", err
	}
	password, hash, err := a.temporary(ctx)
	if err != nil {
		return "", err
	}
	return password, unlessBehind(a.h.Apply(ctx, &commands.ResetPassword{Name: name, Hash: hash}, caller))
}

// unlessBehind drops the error of a node that has not seen its change yet: the password is set, and can be shown only now.
func unlessBehind(err error) error {
	if errors.Is(err, model.Behind) {
		return nil
	}
	return err
}

// Remove deletes an account. Its name stays in the audit log.
func (a *Accounts) Remove(ctx context.Context, caller callers.Caller, name string) error {
	return a.h.Apply(ctx, &commands.RemoveAccount{Name: name}, caller)
}

func (a *Accounts) temporary(ctx context.Context) (password, hash string, err error) {
	password = string(acts.NewCode(temporarySize))
	hash, err = a.hash(ctx, password)
	return password, hash, err
}
