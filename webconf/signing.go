package webconf

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/listing"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/words"
)

// signingPath is the page of the programs that request signatures.
const signingPath = "/signing-clients"

// clientKeys is what pages need of signing.Signing.
type clientKeys interface {
	Keys(slot string) []signing.Key
	Warnings(cluster.SigningClient) []string
}

// A clientView is one signing client.
type clientView struct {
	cluster.SigningClient
	Sum      cluster.Signed // of all nodes
	For      []string       // what the keys are for, in words
	Named    []signing.Key  // one that the slot does not have has only a label
	Warnings []string
	Expired  bool
	URL      string // to which it sends requests
}

func newClientView(c cluster.SigningClient, keys clientKeys, now time.Time) clientView {
	v := clientView{SigningClient: c, Sum: c.Total(), Warnings: keys.Warnings(c), Expired: !now.Before(c.Until)}
	for _, kind := range c.Uses {
		v.For = append(v.For, purposeWords[kind])
	}
	if len(c.Keys) > 0 {
		all := keys.Keys(c.Slot)
		for _, name := range c.Keys {
			v.Named = append(v.Named, keyNamed(all, name))
		}
	}
	return v
}

func keyNamed(keys []signing.Key, name string) signing.Key {
	if i := slices.IndexFunc(keys, func(k signing.Key) bool { return k.HasName(name) }); i >= 0 {
		return keys[i]
	}
	return signing.Key{Held: cluster.Held{Label: name}}
}

// Mark is whether the client may sign. It does not say whether its slot is active.
func (v clientView) Mark() words.Mark {
	switch {
	case v.Expired:
		return words.Mark{Tone: "warn", Icon: "warn", Word: "Expired"}
	case v.Suspended:
		return words.Mark{Tone: "warn", Icon: "warn", Word: "Suspended"}
	case len(v.Warnings) > 0:
		return words.Mark{Tone: "warn", Icon: "warn", Word: "Cannot use a key"}
	}
	return words.Mark{Tone: "ok", Icon: "ok", Word: "Valid"}
}

var clientColumns = []listing.Column[cluster.SigningClient]{
	{Title: "Client", Key: "name", Compare: func(a, b cluster.SigningClient) int { return cmp.Compare(a.Name, b.Name) }},
	{Title: "State"},
	{Title: "Slot", Key: "slot", Compare: func(a, b cluster.SigningClient) int { return cmp.Compare(a.Slot, b.Slot) }},
	{Title: "Keys", Class: "extra"},
	{Title: "Valid until", Class: "extra", Key: "until", Compare: func(a, b cluster.SigningClient) int { return a.Until.Compare(b.Until) }},
	{Title: "Signatures", Class: "num extra", Key: "signatures", Compare: func(a, b cluster.SigningClient) int { return cmp.Compare(a.Total().Count, b.Total().Count) }},
}

func clientsPageOf(r listing.Request, clients []cluster.SigningClient, keys clientKeys, now time.Time) page {
	list := listing.Map(listing.New(r, clients, objectRows, clientColumns...), func(c cluster.SigningClient) clientView { return newClientView(c, keys, now) })
	return page{Name: "signing", Title: "Signing clients", Nav: signingPath, Live: true, Data: list}
}

func signingClientsPage(c *call) error { return showSigningClients(c, nil) }

func showSigningClients(c *call, f *form) error {
	r, err := c.listing(signingPath)
	if err != nil {
		return err
	}
	p := clientsPageOf(r, c.m.Signing.Clients(), c.m.Signing, time.Now())
	p.Form = f
	return c.show(p)
}

func clientPageOf(v clientView) page {
	return page{Name: "client", Title: "Signing client " + v.Name, Nav: signingPath, Live: true, Data: v}
}

func signingClientPage(c *call) error {
	client, err := c.m.Signing.Client(c.Param("name"))
	if err != nil {
		return err
	}
	v := newClientView(client, c.m.Signing, time.Now())
	v.URL = c.signURL()
	return c.show(clientPageOf(v))
}

func (c *call) signURL() string { return c.m.Node().WebURL() + api.Prefix + api.Sign.Path }

// managedClient returns the client in the path, if the person has a role for its slot.
func (c *call) managedClient() (cluster.SigningClient, error) {
	client, err := c.m.Signing.Client(c.Param("name"))
	if err != nil {
		return client, err
	}
	return client, c.authorize(cluster.MayManageKeys, client.Slot)
}

func revokeClientPage(c *call) error {
	client, err := c.managedClient()
	if err != nil {
		return err
	}
	path := paths.SigningClient(client.Name)
	return c.show(dialog{Title: "Revoke " + client.Name, Nav: signingPath, Crumbs: []crumb{{client.Name, path}}, Back: path,
		Text:   []string{"The program can no longer request signatures from any node. This cannot be undone."},
		Hidden: []given{{"name", client.Name}}, Action: signingPath + "/revoke", Button: "Revoke signing client", Danger: true}.page(newForm("revoke", nil)))
}

func revokeSigningClient(c *call) error {
	f := c.readForm("revoke")
	name := f.text("name")
	if err := c.m.Signing.Revoke(c.Request().Context(), c.actor, name); err != nil {
		return c.again(f, "", err, showSigningClients)
	}
	return c.done(signingPath, fmt.Sprintf("The signing client %s has been revoked on all nodes.", name))
}

func resumeSigningClient(c *call) error {
	f := c.readForm("resume")
	name := f.text("name")
	if err := c.m.Signing.Resume(c.Request().Context(), c.actor, name); err != nil {
		return c.again(f, "", err, showSigningClients)
	}
	return c.done(signingPath, fmt.Sprintf("The signing client %s has been resumed.", name))
}
