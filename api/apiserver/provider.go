package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
)

func providerRoutes() []route {
	return []route{
		handle(api.GetProvider, getProvider),
		handle(api.PutProvider, putProvider),
		handle(api.RemoveProvider, removeProvider),
		handle(api.AddLinkedPerson, addLinkedPerson),
		handleObject(api.LinkPerson, findPerson, linkPerson),
	}
}

func getProvider(c *call, _ api.None) (outbound.ProviderStatus, error) {
	return c.m.Outbound.ProviderStatus(c.ctx), nil
}

func putProvider(c *call, q outbound.ProviderSettings) (outbound.ProviderStatus, error) {
	err := c.m.Outbound.SetProvider(c.ctx, c.caller(), q)
	return c.m.Outbound.ProviderStatus(c.ctx), err
}

func removeProvider(c *call, _ api.None) (api.None, error) {
	return api.None{}, c.m.Outbound.RemoveProvider(c.ctx, c.caller())
}

func addLinkedPerson(c *call, q api.AddPersonRequest) (api.PersonLink, error) {
	link, err := c.m.Accounts.AddLinked(c.ctx, c.caller(), people.NewPerson(q))
	return personLink(c, q.Name, link, err)
}

func linkPerson(c *call, p people.Person, _ api.PersonRef) (api.PersonLink, error) {
	link, err := c.m.Accounts.Link(c.ctx, c.caller(), p.Name)
	return personLink(c, p.Name, link, err)
}

// personLink returns a link even if it still needs approval or this node has not seen its account yet, because it is shown only once.
func personLink(c *call, name, link string, err error) (api.PersonLink, error) {
	l := api.PersonLink{Person: people.Person{Name: name, Roles: []model.RoleGrant{}, Factors: []string{}}, Link: link}
	l.Warning = words.LinkWarning(c.m.Passkeys.Offered())
	if l.Pending, err = pending(err); err != nil || l.Approval != "" {
		return l, err
	}

	if p, err := c.m.Accounts.Person(name); err == nil {
		l.Person = p
	}
	return l, nil
}
