package plan

import (
	"cmp"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/outbound"
)

const mail = "mail" // the only kind of recipient without a secret URL

func describeDestination(d model.Destination) (string, description.Destination) {
	described := description.Destination{Address: &d.Address}
	switch outbound.KindOf(d.Address) {
	case outbound.S3:
		described.Region = &d.Region
		described.Issuers = &d.Issuers
	case outbound.SFTP:
		described.HostKey = &d.HostKey
	}
	return d.Name, described
}

func (p *planner) planDestinations() {
	var successors []string
	for name, want := range inOrder(p.want.Destinations) {
		old := find(p.cluster.Destinations, func(d model.Destination) bool { return d.Name == name })
		q := outbound.DestinationSettings{Address: *want.Address, Region: want.Region, HostKey: want.HostKey, Issuers: want.Issuers,
			Version: &old.Saved.Version}
		s := Step{Stage: stageOutbound, Object: named("destination", name), topic: "destination/" + name,
			Call:    calling(api.PutDestination, api.PutDestinationRequest{DestinationRef: api.DestinationRef{Destination: name}, DestinationSettings: q}),
			Request: requestFor(&commands.SetDestination{Destination: model.Destination{Name: name}})}

		have, exists := p.have.Destinations[name]
		stored := storedDestination(name, old, want)
		s.Request = s.Request.judging(func(c *commands.SetDestination) fit {
			_, asked := describeDestination(c.Destination)
			return fitOf(asked, stored, have)
		})

		if exists {
			s.Differences = description.Compare(have, stored)
			p.addChange(s)
			continue
		}

		p.add(newDestination(s, name, want))
		successors = append(successors, s.topic)
	}

	for _, name := range p.toRemove("destinations", undescribed(p.have.Destinations, p.want.Destinations), p.want.Destinations != nil) {
		p.add(Step{Stage: stageRemovals, Action: Remove, Object: named("destination", name), needs: successors,
			Call: calling(api.RemoveDestination, api.DestinationRef{Destination: name}), Request: requestFor(&commands.RemoveDestination{Name: name})})
	}
}

// storedDestination returns the settings of a file as the node would store them, or unchanged if it would refuse them.
func storedDestination(name string, old model.Destination, want description.Destination) description.Destination {
	q := outbound.DestinationSettings{Address: *want.Address, Region: want.Region, HostKey: want.HostKey, Issuers: want.Issuers}
	if outbound.KindOf(q.Address) == outbound.SFTP {
		q.HostKey = cmp.Or(q.HostKey, &old.HostKey)
	}

	d, err := outbound.DestinationOf(name, q)
	if err != nil {
		return want
	}
	return description.Destination{Address: &d.Address, Region: ifGiven(want.Region, d.Region), HostKey: ifGiven(want.HostKey, d.HostKey),
		Issuers: ifGiven(want.Issuers, d.Issuers)}
}

func newDestination(s Step, name string, want description.Destination) Step {
	s.Action = Create
	s.Differences = description.Given(want)
	switch outbound.KindOf(*want.Address) {
	case outbound.S3:
		s.Call = nil
		s.Obstacle = "A person must enter its access key."
		s.Command = command{"backup", "destinations", "create", name, *want.Address}.with("region", value(want.Region)).String()
	case outbound.SFTP:
		s.Remark = "The server takes no backup until the public key of this destination is in the authorized_keys of its user."
		s.Then = command{"backup", "destinations", "list"}.String()
	}
	return s
}

func describeRecipient(r model.Recipient) (string, description.Recipient) {
	d := description.Recipient{Kind: &r.Kind, User: &r.User, TLS: &r.TLS, Issuers: &r.Issuers, Severity: &r.Severity,
		Approvals: &r.Approvals, KeyLabels: &r.KeyLabels}
	if r.Kind == mail {
		d.To = sorted(r.To.Items())
		d.From = &r.From
		d.SMTP = &r.Address
	}
	return r.Name, d
}

func recipientSettings(r description.Recipient) outbound.RecipientSettings {
	return outbound.RecipientSettings{Kind: value(r.Kind), To: value(r.To), From: r.From, SMTP: r.SMTP, User: r.User, TLS: r.TLS,
		Issuers: r.Issuers, Severity: value(r.Severity), Approvals: r.Approvals, KeyLabels: r.KeyLabels}
}

func (p *planner) planRecipients() {
	var successors []string
	for name, want := range inOrder(p.want.Recipients) {
		old := find(p.cluster.Recipients, func(r model.Recipient) bool { return r.Name == name })
		q := api.PutRecipientRequest{RecipientRef: api.RecipientRef{Recipient: name}, RecipientSettings: recipientSettings(want)}
		q.Version = &old.Saved.Version
		s := Step{Stage: stageOutbound, Object: named("recipient", name), topic: "recipient/" + name,
			Call: calling(api.PutRecipient, q), Request: requestFor(&commands.SetRecipient{Recipient: model.Recipient{Name: name}})}

		have, exists := p.have.Recipients[name]
		whole, err := wholeRecipient(name, have, want)
		if err == nil {
			want = storedRecipient(whole, want)
		}
		if !exists {
			_, have = describeRecipient(whole)
		}

		s.Invalid = err
		s.Request = s.Request.judging(func(c *commands.SetRecipient) fit {
			_, asked := describeRecipient(c.Recipient)
			return fitOf(asked, want, have)
		})

		if exists {
			s.Differences = description.Compare(have, want)
			p.addChange(s)
			continue
		}

		p.add(newRecipient(s, name, want))
		successors = append(successors, s.topic)
	}

	for _, name := range p.toRemove("recipients", undescribed(p.have.Recipients, p.want.Recipients), p.want.Recipients != nil) {
		p.add(Step{Stage: stageRemovals, Action: Remove, Object: named("recipient", name), needs: successors,
			Call: calling(api.RemoveRecipient, api.RecipientRef{Recipient: name}), Request: requestFor(&commands.RemoveRecipient{Name: name})})
	}
}

// wholeRecipient returns the recipient that the node would read from a file, with the settings that it cannot do without.
func wholeRecipient(name string, have, want description.Recipient) (model.Recipient, error) {
	whole := want
	whole.Kind = cmp.Or(want.Kind, have.Kind)
	if value(whole.Kind) == value(have.Kind) {
		whole.To = cmp.Or(want.To, have.To)
		whole.From = cmp.Or(want.From, have.From)
		whole.SMTP = cmp.Or(want.SMTP, have.SMTP)
	}
	return outbound.RecipientOf(name, recipientSettings(whole))
}

// storedRecipient returns the settings of a file as the node would store them in a recipient.
func storedRecipient(r model.Recipient, want description.Recipient) description.Recipient {
	want.To = ifGiven(want.To, r.To.Items())
	want.From = ifGiven(want.From, r.From)
	want.SMTP = ifGiven(want.SMTP, r.Address)
	want.User = ifGiven(want.User, r.User)
	want.Issuers = ifGiven(want.Issuers, r.Issuers)
	return want
}

func newRecipient(s Step, name string, want description.Recipient) Step {
	s.Action = Create
	s.Differences = description.Given(want)

	kind := value(want.Kind)
	if (kind == "" || kind == mail) && value(want.User) == "" {
		return s
	}

	c := command{"notifications", "recipients", "create", name}.with("kind", kind)
	c = c.with("to", value(want.To)...).with("from", value(want.From)).with("smtp", value(want.SMTP))
	s.Call = nil
	s.Obstacle = "A person must enter its secrets."
	s.Command = c.with("user", value(want.User)).with("tls", value(want.TLS)).String()
	return s
}
