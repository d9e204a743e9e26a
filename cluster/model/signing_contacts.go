package model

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
func (c Client) Contact() (all Contact) {
	for _, contact := range c.Contacts {
		all = all.Add(contact)
	}
	if all.Used.IsZero() { // earlier releases report only signatures
		all.Used = c.Total().Last
	}
	return all
}

// Since returns when the client got its credential. Contacts before that are those of another machine, or of another client.
func (c Client) Since() time.Time { return latest(c.Created, c.Machine.Enrolled) }

// A ClientContact is a part of ReportContacts.
type ClientContact struct {
	Client  string    `json:"client"`
	Since   time.Time `json:"since"` // see Client.Since
	Contact Contact   `json:"contact"`
}
