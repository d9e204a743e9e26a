package signing

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A ClientState says whether a client can work. It does not say whether its slot is active.
type ClientState string

// The states of all clients.
const (
	ClientExpired ClientState = "expired"
	ClientClosed  ClientState = "suspended"     // closed: on purpose, or by a restore, a forced recovery or the theft of a node
	AwaitsSecret  ClientState = "awaits-secret" // an API token has created it, and no person has collected its secret or enrollment code
	ClientValid   ClientState = "valid"         // an HTTPS client or a client on the nodes that may send requests
)

// The states of PKCS#11 clients.
const (
	AwaitsEnrollment   ClientState = "awaits-enrollment"
	CodeExpired        ClientState = "code-expired" // before a machine has enrolled
	CertificateExpired ClientState = "certificate-expired"
	NoContact          ClientState = "no-contact" // no node has heard from its machine recently
	PartContact        ClientState = "some-nodes" // a node with its slot has not
	InContact          ClientState = "in-contact" // all nodes with its slot have
)

// A ClientStatus is a client with its state, derived from the reports of the nodes.
type ClientStatus struct {
	model.Client
	State   ClientState   `json:"state"`
	LastUse time.Time     `json:"last_use,omitzero"` // its last request to use or change a key; nodes report it within about a minute
	Nodes   []NodeContact `json:"nodes"`             // all members of the cluster, by name

	CredentialAdvice string `json:"credential_advice,omitempty"` // why the credential of a client for replicas must be replaced, and how
}

// A NodeContact holds one node's last contacts with a client.
type NodeContact struct {
	Node string `json:"node"`
	model.Contact
	HasSlot bool `json:"has_slot"`
	Recent  bool `json:"recent"` // it has reported a request from the last 20 minutes
}

// StatusOf returns the state of a client.
func StatusOf(s *state.State, c model.Client, now time.Time) ClientStatus {
	c = c.At(now)
	v := ClientStatus{Client: c, LastUse: c.Contact().Used, CredentialAdvice: CredentialAdvice(s, c, now)}
	v.Copies = c.CopiesInContact(now)
	reached := 0
	missed := 0
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		n := NodeContact{Node: name, Contact: c.Contacts[name]}
		_, n.HasSlot = s.Slots[c.Slot].Seats[name]
		if n.Recent = now.Sub(n.Seen) < recentContact; n.Recent {
			reached++
		} else if n.HasSlot {
			missed++
		}
		v.Nodes = append(v.Nodes, n)
	}

	mustEnroll := c.PKCS11 && !c.OnNodes && !now.Before(c.Machine.Certificate.Until)
	switch {
	case !now.Before(c.Until):
		v.State = ClientExpired
	case c.Unseen && !c.InDoubt():
		v.State = AwaitsSecret
	case c.InDoubt() || (c.Closed && !mustEnroll):
		v.State = ClientClosed
	case !c.PKCS11 || c.OnNodes:
		v.State = ClientValid
	case mustEnroll && c.Code.Works(now):
		v.State = AwaitsEnrollment
	case !c.Enrolled():
		v.State = CodeExpired
	case mustEnroll:
		v.State = CertificateExpired
	case reached == 0:
		v.State = NoContact
	case missed > 0:
		v.State = PartContact
	default:
		v.State = InContact
	}

	return v
}

// Among returns the status if only some nodes are online. The others are not reached, whatever they last reported.
func (v ClientStatus) Among(online func(node string) bool) ClientStatus {
	v.Nodes = slices.Clone(v.Nodes)
	for i, n := range v.Nodes {
		if !online(n.Node) {
			v.Nodes[i].Recent = false
			if n.HasSlot && v.State == InContact {
				v.State = PartContact
			}
		}
	}
	if (v.State == InContact || v.State == PartContact) && len(v.Reached()) == 0 {
		v.State = NoContact
	}
	return v
}

// Reached returns the nodes that have recently heard from the client.
func (v ClientStatus) Reached() (nodes []string) {
	for _, n := range v.Nodes {
		if n.Recent {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// Statuses is Clients with the status of each.
func (s *Signing) Statuses() []ClientStatus {
	state := s.h.State()
	now := s.h.Now()
	all := []ClientStatus{}
	for _, c := range s.Clients() {
		all = append(all, StatusOf(state, c, now))
	}
	return all
}

// AllWarnings returns the Warnings, the RightWarnings and the NodeWarnings of a client.
func (s *Signing) AllWarnings(c model.Client) []string {
	state := s.h.State()
	return slices.Concat(s.Warnings(c), RightWarnings(state, c), NodeWarnings(state, c), singleCopyWarnings(state, c))
}

// RightWarnings returns a sentence for each right of a client that a policy or its slot keeps it from using.
func RightWarnings(s *state.State, c model.Client) (list []string) {
	slot := s.Slots[c.Slot]
	switch {
	case !c.May(model.RightCreate):
	case !slot.AllowsNew(c.Uses):
		list = append(list, fmt.Sprintf("the client %s cannot create keys: slot %q allows no new keys for its purposes", c.Name, c.Slot))
	case c.May(model.RightSingleCopies):
	case slot.Sync.Mode == model.Automatic && !copiesAutomatically(slot):
		list = append(list, fmt.Sprintf("the client %s cannot create permanent keys, because slot %q has no second HSM to copy them to: "+
			"add one, or grant the right to create single copies", c.Name, c.Slot))
	case !copiesAutomatically(slot):
		list = append(list, fmt.Sprintf("the client %s cannot create permanent keys, because slot %q does not copy keys to a second HSM automatically: "+
			"change that, or grant the right to create single copies", c.Name, c.Slot))
	}

	if (c.May(model.RightAES) || c.May(model.RightHMAC)) && !slices.Contains(c.Uses, model.UseOther) {
		list = append(list, fmt.Sprintf("the client %s cannot use secret keys: they have the purpose %q, which it lacks", c.Name, model.UseOther))
	}
	if c.May(model.RightDelete) && s.GuardsDestructionIn(c.Slot) {
		list = append(list, fmt.Sprintf("the client %s cannot destroy keys: a policy requires approval for that, which a program cannot request", c.Name))
	}
	return list
}

// WhyClosed says why a closed client cannot use keys, and what to do. It begins with "because".
func WhyClosed(c model.Client) string {
	switch c.ClosingEvent() {
	case model.OnPurpose:
		if c.Switched.By == "" {
			return "because its period ended on " + formatMinute(c.OpenUntil) + ": a crypto officer can open it"
		}
		if c.Switched.Time.Equal(c.Created) {
			return "because it has not been opened since it was created on " + formatMinute(c.Created) + ": a crypto officer can open it"
		}
		return "because a person closed it on " + formatMinute(c.OpenUntil) + ": a crypto officer can open it"
	case model.NodeStolen:
		return "because its client secret has ended, since a stolen node may have seen it: a crypto officer has to revoke the client and add it again"
	case model.ForcedRecovery:
		return "because a node continued alone, and may have missed its revocation: a crypto officer can open or revoke it"
	}
	return "because the cluster was restored from a backup, and it may have been revoked since: a crypto officer can open or revoke it"
}
