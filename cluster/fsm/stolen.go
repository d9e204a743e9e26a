package fsm

import (
	"maps"
	"slices"
	"time"
)

// Stolen is what the cluster remembers of a node that is in strange hands: who it was, so that it is never let in
// again, and which keys it held, until people have dealt with each of them.
type Stolen struct {
	Node      string               `json:"node"`
	Time      time.Time            `json:"time"`      // when it was declared stolen
	By        string               `json:"by"`        // who did
	Barred    []string             `json:"barred"`    // KeyHash of each identity key that it had
	Serials   []string             `json:"serials"`   // of its tokens, the admin token first
	Protector string               `json:"protector"` // what protected its stored codes
	Keys      map[string]StolenKey `json:"keys"`      // by StolenKey.Name
	Held      int                  `json:"held"`      // how many keys it held: more than Keys lists, if they were too many
}

// StolenKey is one key in the hands of a stolen node.
type StolenKey struct {
	Slot  string    `json:"slot"`
	Mode  string    `json:"mode"` // of the seat: who had its code
	Key   Held      `json:"key"`
	Dealt time.Time `json:"dealt,omitzero"` // when somebody said that it is dealt with; zero: not yet
	By    string    `json:"by,omitempty"`   // who did

	Escrow bool `json:"escrow,omitempty"` // the node had the master escrow key that opens it, and not the key itself
	Former bool `json:"former,omitempty"` // it may be on a token of the node that had left the slot
}

// Name is the place of the key in Stolen.Keys: one key can be in two slots.
func (k StolenKey) Name() string { return k.Key.Fingerprint + " " + k.Slot }

// Open is how many keys nobody has dealt with.
func (r Stolen) Open() int {
	open := 0
	for _, k := range r.Keys {
		if k.Dealt.IsZero() {
			open++
		}
	}
	return open
}

// Barred tells whether an identity key, by its KeyHash, was in the HSM of a stolen node.
func (s *State) Barred(key string) bool {
	for _, r := range s.Stolen {
		if slices.Contains(r.Barred, key) {
			return true
		}
	}
	return false
}

// barred refuses a node that shows what a stolen one had, in whatever name it comes.
func (s *State) barred(n Node) error {
	for _, id := range sorted(s.Stolen) {
		r := s.Stolen[id]
		switch {
		case slices.Contains(r.Barred, n.Key):
			return refuse("identity-stolen", r.Node, r.Time.UTC().Format(time.RFC3339))
		case n.Serial != "" && slices.Contains(r.Serials, n.Serial):
			return refuse("token-stolen", n.Serial, r.Node, r.Time.UTC().Format(time.RFC3339))
		}
	}
	return nil
}

// wasStolen reports whether a token that is new to a slot has the serial number of one that a stolen node had. A token that other nodes
// still use does not count, and neither does one for which a security officer has set custodians.
func (s *State) wasStolen(slot Slot, seat Seat) bool {
	if s.replays(theftsCoverOnlyTokens) {
		return false
	}
	if slot.hasSharedCode(seat) {
		return false
	}
	for node, other := range slot.Seats {
		if node != seat.Node && other.Serial == seat.Serial && !other.Waits {
			return false
		}
	}
	for _, r := range s.Stolen {
		if slices.Contains(r.Serials, seat.Serial) {
			return true
		}
	}
	return false
}

// stolen remembers a node before it is removed, and takes back what could be used in its name.
func (s *State) stolen(n Node, m Meta) error {
	if len(s.Stolen) >= maxStolen {
		return refuse("stolen-full", maxStolen)
	}
	r := Stolen{Node: n.Name, Time: m.Time, By: m.Actor.String(), Barred: []string{n.Key}, Serials: []string{}, Protector: n.Protector, Keys: map[string]StolenKey{}}
	for _, p := range n.Past {
		r.Barred = append(r.Barred, p.Key)
	}
	if n.Serial != "" {
		r.Serials = append(r.Serials, n.Serial)
	}
	for _, label := range sorted(s.Slots) {
		seat := s.Slots[label].Seats[n.Name]
		if len(r.Serials) < maxStolenSerials && seat.Serial != "" && !slices.Contains(r.Serials, seat.Serial) {
			r.Serials = append(r.Serials, seat.Serial)
		}
	}
	for _, serial := range s.formerSerials(n.Name) {
		if len(r.Serials) < maxStolenSerials && !slices.Contains(r.Serials, serial) {
			r.Serials = append(r.Serials, serial)
		}
	}
	exposed := s.Exposed(n.Name)
	r.Held = len(exposed)
	for _, k := range exposed[:min(len(exposed), maxStolenKeys)] {
		r.Keys[k.Name()] = k
	}
	s.Stolen = with(s.Stolen, n.Key, r)
	s.meet(incident{Meta: m, event: NodeStolen, protocol: s.Protocol(), why: "node " + n.Name + " was stolen", node: n, accounts: sorted(s.Accounts)})
	s.withdrawAll(n.Name, m)
	s.record(m, Entry{Act: actStolen, Object: "node/" + n.Name, Result: Done,
		Detail: "it held " + plural(r.Held, "key") + "; identity key " + n.Key + " and its tokens are barred"})
	return nil
}

// Exposed lists the keys that a thief gets with a node: those on its tokens, those that may be on its removed tokens, and then those in
// escrow that a master escrow key among them opens. The Mode of a key in escrow is that of the token with the master escrow key.
func (s *State) Exposed(node string) (keys []StolenKey) {
	for _, label := range sorted(s.Slots) {
		seat, ok := s.Slots[label].Seats[node]
		if !ok {
			continue
		}
		held := s.Keys[label][node].List()
		for _, fp := range slices.Sorted(held.Fingerprints()) {
			keys = append(keys, StolenKey{Slot: label, Mode: seat.Mode, Key: held.Get(fp)})
		}
	}

	if s.replays(theftsCoverOnlyTokens) {
		return keys
	}

	keys = s.withFormerKeys(keys, node)
	masters := map[string]string{} // modes, by fingerprint
	listed := map[string]bool{}
	for _, k := range keys {
		listed[k.Name()] = true
		if _, is := s.Escrow.Masters[k.Key.Fingerprint]; is {
			masters[k.Key.Fingerprint] = k.Mode
		}
	}

	for _, fp := range sorted(s.Escrow.Keys) {
		e := s.Escrow.Keys[fp]
		mode, opens := masters[e.Master]
		k := StolenKey{Slot: e.Slot, Mode: mode, Key: Held{Fingerprint: fp, Label: e.Label, Type: e.Type}, Escrow: true}
		if opens && !listed[k.Name()] {
			keys = append(keys, k)
		}
	}
	return keys
}

// actStolen stands in the trail beside node.remove, which policies are about.
const actStolen = "node.stolen"

// withdrawAll withdraws the packages from and for a stolen node, and its place in applications.
func (s *State) withdrawAll(node string, m Meta) {
	for _, id := range sorted(s.Packages) {
		p := s.Packages[id]
		_, done := p.Receipts[node]
		to := slices.Index(p.Receivers, node)
		if p.Source != node && (to < 0 || done) {
			continue
		}
		if p.Source != node {
			p.Receivers = slices.Delete(slices.Clone(p.Receivers), to, to+1)
		}
		if (p.Source == node || len(p.Receivers) == 0) && m.Time.Before(p.Expires) {
			p.Expires = m.Time
		}
		s.Packages = with(s.Packages, id, p)
	}
	for _, name := range sorted(s.Apps) {
		if app := s.Apps[name]; len(app.Nodes) > 1 && slices.Contains(app.Nodes, node) {
			app.Nodes = slices.DeleteFunc(slices.Clone(app.Nodes), func(n string) bool { return n == node })
			s.Apps = with(s.Apps, name, app)
		}
	}
}

// SettleStolen says that keys which a stolen node held are dealt with: replaced, revoked, or of no use any more.
type SettleStolen struct {
	Record string `json:"record"`        // KeyHash of the identity key that the node had last
	Key    string `json:"key,omitempty"` // StolenKey.Name, or "" for all of them
}

func (c *SettleStolen) Kind() string { return "stolen.settle" }
func (c *SettleStolen) rules() rules { return scriptable(ofKey(c.Key), noEffects) }
func (c *SettleStolen) describe() (string, string) {
	if c.Key == "" {
		return "stolen/" + c.Record, "all keys"
	}
	return "stolen/" + c.Record, "key " + c.Key
}

func (c *SettleStolen) validate() error {
	return check(checkHash("record of the stolen node", c.Record), checkText("key", c.Key, maxText))
}

func (c *SettleStolen) apply(s *State, m Meta) error {
	r, ok := s.Stolen[c.Record]
	if !ok {
		return refuse("no-stolen-node")
	}
	if _, ok := r.Keys[c.Key]; c.Key != "" && !ok {
		return refuse("no-stolen-key", r.Node)
	}
	keys := maps.Clone(r.Keys)
	for name, k := range r.Keys {
		if (c.Key == "" || c.Key == name) && k.Dealt.IsZero() {
			k.Dealt, k.By = m.Time, m.Actor.String()
			keys[name] = k
		}
	}
	r.Keys = keys
	s.Stolen = with(s.Stolen, c.Record, r)
	return nil
}
