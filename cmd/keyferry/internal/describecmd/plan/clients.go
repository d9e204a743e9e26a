package plan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/clients/signing"
)

func describeClient(c signing.ClientStatus) (string, description.Client) {
	rights := slices.DeleteFunc(model.ClientRights(), func(right string) bool { return !c.May(right) })
	d := description.Client{Kind: new(clientKind(c.Client)), Slot: &c.Slot, Purposes: sorted(c.Uses), Rights: &rights,
		PerMinute: &c.PerMinute, Record: &c.Record}

	switch {
	case c.OwnKeys:
		d.OwnKeys = new(true)
	case c.AllKeys():
		d.AllKeys = new(true)
	default:
		d.Keys = sorted(c.Keys)
	}

	if c.May(model.RightCreate) {
		d.NewKeys = &c.NewKeys
	}
	if c.OnNodes {
		d.Owner = &c.Owner
	}
	if c.InPeriod() || (c.Closed && !c.InDoubt()) { // so the file does not depend on the time
		d.Closed = new(true)
	}
	return c.Name, d
}

func clientKind(c model.Client) string {
	switch {
	case c.OnNodes:
		return description.OnNodes
	case c.Replicas:
		return description.Replicas
	case c.PKCS11:
		return description.PKCS11
	}
	return description.HTTPS
}

func (p *planner) planClients() {
	var successors []string
	for name, want := range inOrder(p.want.Clients) {
		s := Step{Stage: stagePrograms, Object: named("client", name), topic: "client/" + name}
		have, exists := p.have.Clients[name]
		if exists {
			p.addChange(p.changedClient(s, name, have, want))
			continue
		}

		p.add(p.newClient(s, name, want))
		successors = append(successors, s.topic)
	}

	for _, name := range p.toRemove("clients", undescribed(p.have.Clients, p.want.Clients), p.want.Clients != nil) {
		p.add(Step{Stage: stageRemovals, Action: Remove, Object: named("client", name), needs: successors,
			Call: calling(api.RevokeSigningClient, api.SigningClientRef{Name: name}), Request: requestFor(&commands.RevokeClient{Name: name})})
	}
}

// keyTopics returns the topics of the keys that a client names.
func keyTopics(slot string, labels *[]string) (topics []string) {
	for _, label := range value(labels) {
		topics = append(topics, KeyName{slot, label}.topic())
	}
	return topics
}

func (p *planner) newClient(s Step, name string, want description.Client) Step {
	s.Action = Create
	s.Differences = description.Given(want)
	s.needs = slices.Concat(slotTopics(value(want.Slot)), keyTopics(value(want.Slot), want.Keys))

	kind := cmp.Or(value(want.Kind), description.HTTPS)
	q := signing.NewClient{
		Name: name, Slot: value(want.Slot), Keys: value(want.Keys), AllKeys: value(want.AllKeys), Uses: value(want.Purposes),
		Rights: value(want.Rights), NewKeys: value(want.NewKeys), PerMinute: value(want.PerMinute), Record: value(want.Record),
		Owner: value(want.Owner), Days: value(want.Days), Closed: value(want.Closed),
		PKCS11: kind != description.HTTPS, Replicas: kind == description.Replicas, OnNodes: kind == description.OnNodes,
	}
	whole := q.WithDefaults(p.cluster.slot(q.Slot))
	s.Request = newClientRequest(whole)
	s.Invalid = termsOf(whole).CheckTerms()

	if kind == description.HTTPS && !p.hasToken() { // for an API token, the node creates no secret until a person asks for it
		s.Obstacle = "A person must create it, because its client secret is shown only then."
		s.Command = createClientCommand(name, want).String()
		return s
	}

	s.Call = calling(api.AddSigningClient, q)
	if kind == description.OnNodes { // the nodes write its PIN to a file
		return s
	}
	return p.withSecret(s, command{"clients", "new-code", name})
}

// termsOf returns the client that the node would create for a request with its defaults.
func termsOf(q signing.NewClient) model.Client {
	return model.Client{Name: q.Name, Slot: q.Slot, Keys: q.Keys, OwnKeys: len(q.Keys) == 0 && !q.AllKeys, Uses: q.Uses,
		Rights: *sorted(signing.WithImpliedRights(q.Rights)), NewKeys: q.NewKeys, Record: q.Record, Owner: q.Owner, Until: time.Now(),
		PerMinute: q.PerMinute, PKCS11: q.PKCS11, Replicas: q.Replicas, OnNodes: q.OnNodes}
}

func askedClient(c model.Client) description.Client {
	_, d := describeClient(signing.ClientStatus{Client: c})
	return d
}

func newClientRequest(q signing.NewClient) Request {
	return requestFor(&commands.AddClient{Client: model.Client{Name: q.Name}}).judgingAt(func(c *commands.AddClient, made time.Time) fit {
		sameDays := c.Client.Until.Sub(made.AddDate(0, 0, q.Days)).Abs() < time.Hour
		f := fitOf(askedClient(c.Client), askedClient(termsOf(q)), description.Client{})
		return f.provided(sameDays && c.Closed == q.Closed && c.Client.Certificate == "")
	})
}

func createClientCommand(name string, want description.Client) command {
	c := command{"clients", "create", name}.with("slot", value(want.Slot))
	c = c.with("key", value(want.Keys)...).withSwitch("all-keys", want.AllKeys)
	c = c.with("purpose", strings.Join(value(want.Purposes), ","))
	c = c.with("rights", strings.Join(value(want.Rights), ","))
	if want.PerMinute != nil {
		c = c.with("per-minute", strconv.Itoa(*want.PerMinute))
	}
	if want.Days != nil {
		c = c.with("days", strconv.Itoa(*want.Days))
	}
	return c.withSwitch("record", want.Record).withSwitch("closed", want.Closed)
}

func (p *planner) changedClient(s Step, name string, have, want description.Client) Step {
	if s.Differences = description.Compare(have, description.Client{Kind: want.Kind}); len(s.Differences) > 0 {
		s.Obstacle = "A client keeps its kind. Give the new one another name, or remove this one first."
		s.Command = command{"clients", "remove", name}.String()
		return s
	}

	client := find(p.cluster.Clients, func(c signing.ClientStatus) bool { return c.Name == name })
	change := signing.ClientChange{Slot: value(want.Slot), Keys: want.Keys, AllKeys: value(want.AllKeys), OwnKeys: value(want.OwnKeys),
		Uses: value(want.Purposes), Rights: value(want.Rights), NewKeys: want.NewKeys, PerMinute: value(want.PerMinute),
		Record: want.Record, Owner: want.Owner, Version: &client.Version}

	slot := client.Slot
	if want.Slot != nil && *want.Slot != slot {
		slot = *want.Slot
		s.needs = slotTopics(slot)
	}

	s.needs = append(s.needs, keyTopics(slot, want.Keys)...)
	want.Rights = ifGiven(want.Rights, signing.WithImpliedRights(value(want.Rights)))
	s.Differences = description.Compare(have, want)
	s.Call = calling(api.ChangeSigningClient, api.ChangeSigningClientRequest{SigningClientRef: api.SigningClientRef{Name: name}, ClientChange: change})
	s.Request = requestFor(&commands.ChangeClient{Name: name}).judging(func(c *commands.ChangeClient) fit {
		asked := askedClient(c.AppliedTo(client.Client))
		return fitOf(asked, want, restOfClient(have, want, asked)).provided(c.Until.Equal(client.Until))
	})
	return s
}

// restOfClient returns a client without the settings that a change replaces by others.
func restOfClient(have, want, asked description.Client) description.Client {
	if want.Keys != nil || value(want.AllKeys) || value(want.OwnKeys) {
		have.Keys = nil
		have.AllKeys = nil
		have.OwnKeys = nil
	}

	keepsNewKeys := slices.Contains(value(asked.Rights), model.RightCreate) && slices.Contains(value(asked.Purposes), value(have.NewKeys))
	if !keepsNewKeys {
		have.NewKeys = nil
	}
	return have
}
