package fsm

import "time"

// Nodes report when they last heard from each signing client, and how many wrong PINs it has sent.

// A Contact records a client's requests to one node. Nodes report it with a delay.
type Contact struct {
	Seen         time.Time `json:"seen,omitzero"`           // its last request
	Used         time.Time `json:"used,omitzero"`           // its last request to use or change a key
	WrongPINs    int       `json:"wrong_pins,omitempty"`    // since its machine enrolled
	LastWrongPIN time.Time `json:"last_wrong_pin,omitzero"` // when the last of them was sent
}

// Add merges a later contact into c, and returns the result.
func (c Contact) Add(next Contact) Contact {
	return Contact{latest(c.Seen, next.Seen), latest(c.Used, next.Used), c.WrongPINs + next.WrongPINs, latest(c.LastWrongPIN, next.LastWrongPIN)}
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Contact sums up the contacts of all nodes.
func (c SigningClient) Contact() (all Contact) {
	for _, contact := range c.Contacts {
		all = all.Add(contact)
	}
	if all.Used.IsZero() { // earlier releases report only signatures
		all.Used = c.Total().Last
	}
	return all
}

// Since returns when the client got its credential. Contacts before that are those of another machine, or of another client.
func (c SigningClient) Since() time.Time { return latest(c.Created, c.Machine.Enrolled) }

// ReportContacts is a node's summary of the clients that it has heard from since its last report.
type ReportContacts struct {
	Clients []ClientContact `json:"clients"`
}

// A ClientContact is a part of ReportContacts.
type ClientContact struct {
	Client  string    `json:"client"`
	Since   time.Time `json:"since"` // see SigningClient.Since
	Contact Contact   `json:"contact"`
}

func (c *ReportContacts) Kind() string               { return "signing.contacts" }
func (c *ReportContacts) rules() rules               { return report(noScope) }
func (c *ReportContacts) describe() (string, string) { return "signing-clients", "" }

func (c *ReportContacts) validate() error {
	for _, r := range c.Clients {
		if err := check(checkName("name of the client", r.Client), checkRange("the number of wrong PINs", r.Contact.WrongPINs, 0, 1<<40)); err != nil {
			return err
		}
	}
	return checkRange("the number of clients", len(c.Clients), 1, maxClients)
}

// apply records only wrong PINs in the audit log.
func (c *ReportContacts) apply(s *State, m Meta) error {
	for _, r := range c.Clients {
		if n := r.Contact.WrongPINs; n > 0 {
			s.record(m, Entry{Act: c.Kind(), Object: "signing-client/" + r.Client, Result: Refused, Detail: plural(n, "wrong PIN")})
		}

		p, ok := s.SigningClients[r.Client]
		if !ok || r.Since.Before(p.Since()) {
			continue
		}

		contact := p.Contacts[m.Node].Add(r.Contact)
		for _, t := range []*time.Time{&contact.Seen, &contact.Used, &contact.LastWrongPIN} {
			if t.After(m.Time) { // a clock that was ahead must not keep a client in contact
				*t = m.Time
			}
		}
		p.Contacts = with(p.Contacts, m.Node, contact)
		s.SigningClients = with(s.SigningClients, p.Name, p)
	}

	return nil
}
