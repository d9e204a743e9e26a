package world

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// Caller returns the client that makes the calls of a step.
func (t Target) Caller() string { return cmp.Or(t.Client, AppOf(t.Slot)) }

// Servers returns the nodes on which a slot is open.
func (w *World) Servers(slot string) []*Machine {
	return slices.DeleteFunc(w.Running(), func(m *Machine) bool { return !m.Open(slot) })
}

func (w *World) Serves(slot string) bool { return len(w.Servers(slot)) > 0 }

// ClientSees reports whether a client gets the same key from each node that it may ask.
func ClientSees(w *World, t Target) bool {
	return w.Serves(t.Slot) && !w.Slots[t.Slot].Limited && w.Twin(t.K) == nil &&
		!slices.ContainsFunc(w.Members, func(m *Machine) bool { return m.Open(t.Slot) && !w.Current(m, t.K) })
}

var closedSigns = Kind{"a client signs although it was closed, or its period has ended", true}

func Switchable(w *World, t Target) bool {
	c := w.Clients[t.Client]
	return slices.Contains(Guests, t.Client) && c.Slot != "" && !c.Suspended && c.Credential.Ended == "" && c.Request == ""
}

// The names of signing clients are used again after a revocation. Each slot also has an application with all rights.
const Server = "server" // uses the module, and can replace its key

var (
	Guests      = []string{"build", "deploy", Server, Local}
	ClientNames = append(slices.Clone(Guests), AppOf(SlotNames[0]), AppOf(SlotNames[1]))
)

func AppOf(slot string) string { return slot + "-app" }

// A Client is a signing client.
type Client struct {
	Terms      // empty while the request to add it waits
	Credential *Credential
	Suspended  bool // by a restore, a forced recovery or a theft
	Closed     bool // on purpose
	EverClosed bool // so a backup may have it closed

	Request string // waits for approval
	Asked   Terms
}

func (c Client) InForce() bool {
	return c.Slot != "" && !c.Suspended && !c.Closed && c.Credential.Ended == ""
}

// Terms say which keys a client may use.
type Terms struct {
	Slot, Uses string
	Name       string // the label or fingerprint of a key; empty for all keys
	Key        int    // the key that had the name when the terms were written
	Later      []int  // the keys that shared the name then, or have got it since the terms are in force
	Replicas   bool   // for a client that is added
}

func (t Terms) String() string {
	if t.Slot == "" {
		return "nothing"
	}
	return fmt.Sprintf("%.16s of slot %s for %s", cmp.Or(t.Name, "all keys"), t.Slot, t.Uses)
}

// Names reports whether the terms certainly cover a key, if its purpose is right.
func (t Terms) Names(k *Key) bool {
	return t.Slot == k.Slot && (t.Name == "" || t.Name == k.Fingerprint || (t.Name == k.Label && t.Key == k.Number))
}

// reaches reports whether the terms may cover a key. A label passes to the keys that replace the one with it.
func (t Terms) reaches(k *Key) bool {
	return t.Slot == k.Slot && (t.Name == "" || t.Key == k.Number || slices.Contains(t.Later, k.Number) || Stems.FindString(t.Name) == k.Stem)
}

// surelySigns reports whether the terms cover a key pair and its known purpose.
func (t Terms) surelySigns(k *Key) bool {
	return t.Names(k) && k.Kind != p11child.Symmetric && k.Use != "" && strings.Contains(t.Uses, k.Use)
}

// Resumable reports whether a suspended client would work again once it is resumed: its credential has not ended and is not lost, and its
// agent, if it has one, still knows a member.
func Resumable(w *World, t Target) bool {
	c := w.Clients[t.Client]
	return c.Suspended && c.Request == "" && w.Last.suspends(t.Client) && c.Credential.Ended == "" && !w.lostPIN(c.Credential) &&
		(c.Credential.Agent == nil || (t.Client == Server && c.Credential.Agent.Knows(w.Members)))
}

// clientRemedy returns the action against a client that waits, is suspended, or has lost its PIN.
func (w *World) clientRemedy(name string) string {
	switch c, t := w.Clients[name], (Target{Step: Step{Client: name}}); {
	case c.Request != "":
		return "withdraw-grant"
	case c.Slot != "" && w.lostPIN(c.Credential):
		return "revoke-client"
	case c.Slot == "" || c.InForce():
		return ""
	case Resumable(w, t) || (c.Closed && Switchable(w, t)):
		return "resume-client"
	}
	return "revoke-client"
}

func (w *World) HasReplicas() bool {
	c := w.Clients[Server].Credential
	return c != nil && c.Agent.File != ""
}

// APIToken returns the API token that has not ended. There is at most one.
func (w *World) APIToken() *Credential {
	if i := slices.IndexFunc(w.Credentials, func(c *Credential) bool { return c.IsAPIToken() && c.Ended == "" }); i >= 0 {
		return w.Credentials[i]
	}
	return nil
}
