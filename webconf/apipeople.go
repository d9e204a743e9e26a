package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/people"
)

func apiPeople(c *call) ([]people.Person, error) { return whole(c.m.Accounts.People()), nil }

// A passworded answer carries a temporary password, once.
type passworded struct {
	people.Person
	Password string `json:"temporary_password"`
	Waits    string `json:"waits,omitempty"` // for whose approval; until then it is good for nothing
}

func (p passworded) status() int { return waitStatus(p.Waits) }

// passwordOf answers with a new password, also with one that others have to approve first.
func (c *call) passwordOf(name, password string, err error) (passworded, error) {
	if httperr.Approval(err) != "" {
		return passworded{people.Person{Name: name, Roles: []cluster.RoleGrant{}}, password, httperr.Classify(err).Message}, nil
	}
	if err != nil {
		return passworded{}, err
	}
	p, err := c.m.Accounts.Person(name)
	return passworded{p, password, ""}, err
}

func apiAddPerson(c *call, n people.NewPerson) (passworded, error) {
	password, err := c.m.Accounts.Add(c.Request().Context(), c.actor, n)
	return c.passwordOf(n.Name, password, err)
}

// apiChangePerson changes what the body names, and leaves the rest.
func apiChangePerson(c *call, p people.Person, q struct {
	FullName *string              `json:"full_name"`
	Roles    *[]cluster.RoleGrant `json:"roles"`
	Disabled *bool                `json:"disabled"`
}) (people.Person, error) {
	change := people.PersonChange{FullName: p.FullName, Roles: p.Roles, Disabled: p.Disabled, Replaces: &p.Version}
	set(&change.FullName, q.FullName)
	set(&change.Roles, q.Roles)
	set(&change.Disabled, q.Disabled)
	if err := c.m.Accounts.Change(c.Request().Context(), c.actor, p.Name, change); err != nil {
		return p, err
	}
	return c.person()
}

func apiResetPerson(c *call, p people.Person, _ struct{}) (passworded, error) {
	password, err := c.m.Accounts.ResetPassword(c.Request().Context(), c.actor, p.Name)
	return c.passwordOf(p.Name, password, err)
}

func apiRemovePerson(c *call) (nothing, error) {
	p, err := c.person()
	if err != nil {
		return nothing{}, err
	}
	return nothing{}, c.m.Accounts.Remove(c.Request().Context(), c.actor, p.Name)
}
