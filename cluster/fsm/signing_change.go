package fsm

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file changes a signing client without replacing its credential, and decides whether such a change adds access.

const signingChange = "signing.change"

// ChangeSigningClient replaces what a program may sign, and keeps its credential. It needs a role for both the old and the new
// slot. A change that adds access needs the same approvals as a new client.
type ChangeSigningClient struct {
	Name      string    `json:"name"`
	Slot      string    `json:"slot"`
	Keys      []string  `json:"keys,omitempty"`
	Uses      []string  `json:"uses"`
	Until     time.Time `json:"until"`
	PerMinute int       `json:"per_minute"`
	Replaces  uint64    `json:"replaces"` // the version that its author saw
	Rights    []string  `json:"rights,omitempty"`
	NewKeys   string    `json:"new_keys,omitempty"`
	Record    bool      `json:"record,omitempty"`
	Owner     string    `json:"owner,omitempty" since:"8"`
}

func (c *ChangeSigningClient) Kind() string { return signingChange }

func (c *ChangeSigningClient) rules() rules {
	return personal(ofClient(c.appliedTo(SigningClient{})), effects{access: c.addedAccess, alsoNow: sealingActs(c.Name, c.Slot, c.Rights)})
}

func (c *ChangeSigningClient) describe() (string, string) {
	keys := "all keys"
	if len(c.Keys) > 0 {
		keys = fmt.Sprintf("%s (%s)", plural(len(c.Keys), "key"), clipTo(strings.Join(c.Keys, ", "), maxLabel*4))
	}
	return "signing-client/" + c.Name, fmt.Sprintf("signs with %s of slot %s for %s until %s, %d requests per minute, with the same credential",
		keys, c.Slot, strings.Join(c.Uses, ", "), c.Until.UTC().Format(time.RFC3339), c.PerMinute) + describeRights(c.Rights) + describeNewKeys(c.NewKeys) +
		describeRecord(c.Record) + describePINOwner(c.Owner)
}

// appliedTo returns the client p as it is after the change.
func (c *ChangeSigningClient) appliedTo(p SigningClient) SigningClient {
	p.Name = c.Name
	p.Slot = c.Slot
	p.Keys = c.Keys
	p.Uses = c.Uses
	p.Until = c.Until
	p.PerMinute = c.PerMinute
	p.Rights = c.Rights
	p.NewKeys = c.NewKeys
	p.Record = c.Record
	p.Owner = c.Owner
	return p
}

func (c *ChangeSigningClient) validate() error { return c.appliedTo(SigningClient{}).checkTerms() }

func (c *ChangeSigningClient) versions(s *State) (*uint64, uint64) {
	return &c.Replaces, s.SigningClients[c.Name].Version
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *ChangeSigningClient) allowed(s *State, m Meta) error {
	p, ok := s.SigningClients[c.Name]
	if !ok {
		return refuse("no-signing-client", c.Name)
	}
	if err := check(Authorize(s, m.Actor, m.Node, MayManageKeys, p.Slot), s.unchanged(c)); err != nil {
		return err
	}

	switch {
	case p.Ended():
		return refuse("signing-exposed", c.Name)
	case p.InDoubt(): // it has no grant, so the change would need no approval
		return refuse("signing-suspended", c.Name)
	case c.Until.Equal(p.Until): // an end that does not change is not checked again
	case !m.Time.Before(c.Until):
		return refuse("signing-past", c.Until.UTC().Format(time.RFC3339))
	case c.Until.After(m.Time.AddDate(maxClientYears, 0, 0)):
		return refuse("signing-long", maxClientYears)
	case c.Until.After(p.Until) && p.Certificate != "": // the State does not know when the certificate ends
		return refuse("signing-extended", c.Name)
	}

	return check(s.mayLetSign(c.appliedTo(p), m.Actor), s.mayGrant(c.appliedTo(p), p))
}

func (c *ChangeSigningClient) apply(s *State, _ Meta) error {
	p := c.appliedTo(s.SigningClients[c.Name])
	p.Version = s.Index
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}

// addedAccess returns the access that the change adds. Unless it only removes access, the client counts as new.
func (c *ChangeSigningClient) addedAccess(s *State, _ Meta) []access.Change {
	p, ok := s.SigningClients[c.Name]
	if !ok || (p.covers(c.appliedTo(p)) && !s.loosensNewKeys(p, c.appliedTo(p))) {
		return nil
	}
	slot := Slot{Label: c.Slot}
	return access.Widened(nil, inSlot(c.Slot, accessInputs{clients: map[string]SigningClient{p.Name: c.appliedTo(p)}}.signerGrants(slot, nil)))
}

// loosensNewKeys reports whether the keys that a client creates get a less strict purpose, and so become usable for other clients.
func (s *State) loosensNewKeys(before, after SigningClient) bool {
	was, _ := s.NewKeyPurpose(before)
	is, allowed := s.NewKeyPurpose(after)
	if s.replays(reportsSetPurposes) {
		return false
	}
	return after.May(RightCreate) && allowed && stricterUse(heldUse(is), heldUse(was)) != heldUse(is)
}

// covers reports whether a client may do everything that another one may. Keys are compared by name, as labels can pass to other keys.
func (c SigningClient) covers(other SigningClient) bool {
	within := func(some, all []string) bool {
		return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
	}
	keys := len(c.Keys) == 0 || (len(other.Keys) > 0 && within(other.Keys, c.Keys))
	return other.Slot == c.Slot && keys && within(other.Uses, c.Uses) && within(other.Granted(), c.Granted()) &&
		!other.Until.After(c.Until) && other.PerMinute <= c.PerMinute && (other.Record || !c.Record) && (other.Owner == c.Owner || other.Owner == "")
}
