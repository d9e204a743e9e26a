package fsm

import (
	"strings"
	"time"
)

// Destruction is the order to destroy a key on every node, and what came of it. It stays when the key is gone, so
// that a copy which turns up later is destroyed, too.
type Destruction struct {
	Slot   string               `json:"slot"`
	Key    Held                 `json:"key"` // the key as it was
	Time   time.Time            `json:"time"`
	By     string               `json:"by"`
	Reason string               `json:"reason,omitempty"` // why it is destroyed, for people
	Nodes  map[string]Destroyed `json:"nodes"`            // the progress on each node that had the key then, or has reported it since

	DeletedOn string    `json:"deleted_on,omitempty"` // node on which another program has deleted it, which the others follow; empty: people have ordered it
	DeletedAt time.Time `json:"deleted_at,omitzero"`

	EndedBy Ender `json:"ended_by,omitempty"` // who has decided it; empty for orders of earlier versions
}

// Destroyed is what a node says about a key that it is to destroy.
type Destroyed struct {
	Time    time.Time `json:"time,omitzero"`     // when it reported that the key is gone; zero until then
	Problem string    `json:"problem,omitempty"` // why its last attempt failed
}

// Name is the place of the order in State.Destroyed.
func (d Destruction) Name() string { return destructionName(d.Slot, d.Key.Fingerprint) }

func destructionName(slot, fp string) string { return fp + " " + slot }

// Open is how many nodes have not said yet that the key is gone.
func (d Destruction) Open() int {
	open := 0
	for _, n := range d.Nodes {
		if n.Time.IsZero() {
			open++
		}
	}
	return open
}

// Destruction finds the order to destroy a key.
func (s *State) Destruction(slot, fp string) (Destruction, bool) {
	if len(s.Destroyed) == 0 { // as usual, for each of many keys
		return Destruction{}, false
	}
	d, ok := s.Destroyed[destructionName(slot, fp)]
	return d, ok
}

// DestroyKey orders every node to destroy a key, for good. A node that is away does so when it is back.
type DestroyKey struct {
	Slot   string `json:"slot"`
	Key    string `json:"key"`   // fingerprint
	Label  string `json:"label"` // as its author saw it
	Reason string `json:"reason,omitempty"`
}

func (c *DestroyKey) Kind() string { return keyDestroy }

func (c *DestroyKey) rules() rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{also: destroyActs, right: RightDelete})
}

func (c *DestroyKey) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(strings.TrimSuffix("key "+c.Label+" ("+c.Key+") on every node: "+c.Reason, ": "), maxText-10)
}

func (c *DestroyKey) validate() error {
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key), checkBlob("key label", c.Label, maxKeyLabel), checkText("reason", c.Reason, maxReason))
}

// allowed keeps nodes from ordering it, and people from destroying what keys in escrow need.
func (c *DestroyKey) allowed(s *State, m Meta) error {
	if m.Actor.Kind == ByNode {
		return refuse("destroy-by-node")
	}
	return check(s.checkMasterUnused(c.Key), s.checkListed(c.Slot, c.Key), s.destroyable(c.Slot, c.Key))
}

// destroyable refuses an order that no node with the key can carry out. It would stay open for good, and remove the key's certificates.
func (s *State) destroyable(slot, fp string) error {
	var holders []string
	for _, node := range sorted(s.Keys[slot]) {
		if s.Keys[slot][node].List().Has(fp) {
			if !s.Slots[slot].Seats[node].NoDestroy {
				return nil
			}
			holders = append(holders, node)
		}
	}
	if len(holders) == 0 {
		return nil
	}
	return refuse("destroy-unable", clip(fp), slot, strings.Join(holders, ", "))
}

func (c *DestroyKey) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}
	d := Destruction{Slot: c.Slot, Time: m.Time, By: m.Actor.String(), Reason: c.Reason, Nodes: map[string]Destroyed{}}
	called := false // on some node: other programs may have renamed it on others
	for _, node := range sorted(s.Keys[c.Slot]) {
		if h, has := s.Keys[c.Slot][node].List().Lookup(c.Key); has {
			d.Key, d.Nodes[node], called = h, Destroyed{}, called || h.Label == c.Label
		}
	}
	v, vanished := s.Vanished[destructionName(c.Slot, c.Key)]
	if vanished { // so that a copy which appears later is destroyed
		d.Key, called = v.Key, v.Key.Label == c.Label
	}
	switch old, ordered := s.Destruction(c.Slot, c.Key); {
	case ordered && old.DeletedOn == "":
		return refuse("destroyed-already", clip(c.Key), c.Slot, by(old.By), old.Time.UTC().Format(time.RFC3339))
	case len(d.Nodes) == 0 && !vanished:
		return refuse("no-key", clip(c.Key), c.Slot)
	case !called:
		return refuse("destroy-another", clip(c.Key), c.Slot, clip(d.Key.Label), clip(c.Label))
	}
	return s.destroy(enderOf(m.Actor), d)
}

// turnsUp makes a node that shows a destroyed key destroy it. One that others have deleted stays on nodes that take no part.
func (s *State) turnsUp(slot, fp, node string) {
	d, ordered := s.Destruction(slot, fp)
	if !ordered || d.DeletedOn != "" && !s.Slots[slot].Takes(node) || s.restoring(d, node) {
		return
	}
	d.Nodes = with(d.Nodes, node, Destroyed{Problem: d.Nodes[node].Problem})
	s.Destroyed = with(s.Destroyed, d.Name(), d)
}

// ReportDestroyed is a node's word that it has destroyed a key by order, or why it could not.
type ReportDestroyed struct {
	Slot    string `json:"slot"`
	Key     string `json:"key"`               // fingerprint
	Problem string `json:"problem,omitempty"` // empty: the key is gone
}

func (c *ReportDestroyed) Kind() string { return "key.destroyed" }
func (c *ReportDestroyed) rules() rules { return report(naming(c.Slot, c.Key)) }

func (c *ReportDestroyed) describe() (string, string) {
	return "slot/" + c.Slot, clipTo(strings.TrimSuffix("key "+c.Key+": "+c.Problem, ": "), maxText-10)
}

func (c *ReportDestroyed) validate() error {
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key), checkText("problem", c.Problem, maxText))
}

func (c *ReportDestroyed) apply(s *State, m Meta) error {
	d, ordered := s.Destruction(c.Slot, c.Key)
	if !ordered {
		return refuse("not-ordered", clip(c.Key), c.Slot)
	}
	now := Destroyed{Problem: c.Problem}
	result := Failed
	if c.Problem == "" {
		now.Time, result = m.Time, Done
	}
	if old, asked := d.Nodes[m.Node]; asked && old.Problem == now.Problem && old.Time.IsZero() == now.Time.IsZero() {
		return nil
	}
	if !s.replays(destructionsAnonymous) {
		if result == Done && d.Untouched() {
			s.forgetCertificates(c.Slot, c.Key)
		}
	}
	d.Nodes = with(d.Nodes, m.Node, now)
	s.Destroyed = with(s.Destroyed, d.Name(), d)
	object, detail := c.describe()
	s.record(m, Entry{Act: c.Kind(), Object: object, Result: result, Detail: detail, Scope: s.scopeOf(c)})
	return nil
}
