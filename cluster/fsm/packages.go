package fsm

import (
	"slices"
	"strings"
	"time"
)

// Package is the record of a key synchronization package. Its body is not here: nodes keep that in their
// own stores and fetch it by SHA256.
type Package struct {
	ID        string             `json:"id"`
	Slot      string             `json:"slot"`
	Source    string             `json:"source"`
	Receivers []string           `json:"receivers"`      // nodes
	Keys      []string           `json:"keys"`           // fingerprints
	SHA256    string             `json:"sha256"`         // of the package file, hexadecimal
	Head      string             `json:"head,omitempty"` // SHA-256 of its signed header, which receipts name; hexadecimal
	Size      int64              `json:"size"`           // bytes
	Created   time.Time          `json:"created"`
	Expires   time.Time          `json:"expires"`
	By        string             `json:"by"`
	Auto      bool               `json:"auto,omitempty"`     // a node made it by itself, and the receivers fetch it by themselves
	Receipts  map[string]Receipt `json:"receipts,omitempty"` // by node
	Refusals  map[string]Refusal `json:"refusals,omitempty"` // by node

	Backup *FromBackup `json:"backup,omitempty"` // its keys are from a backup, and for the node that recorded it; nil: from a token
	Level  int         `json:"level,omitempty"`  // security level of the token that they were on; 0: not known

	Listed time.Time `json:"listed,omitzero"` // State.LastReport when the token was read: later changes are not in the package
}

// FromBackup says which backup keys were restored from.
type FromBackup struct {
	ID   string    `json:"id"`
	Node string    `json:"node"` // that created it
	Made time.Time `json:"made"`

	Destroyed []string `json:"destroyed,omitempty"` // fingerprints of keys that were destroyed everywhere, and that a person wants back all the same
	Level     int      `json:"level,omitempty"`     // security level of the token that they were on; 0: nobody had said

	Escrow bool `json:"escrow,omitempty"` // the key is from escrow, and ID is the act that was approved

	Uses map[string]string `json:"uses,omitempty"` // by fingerprint: UseCA or UseOCSP, for the keys that have such a purpose
}

// Refusal is a node's word that it does not take a package, or cannot get it.
type Refusal struct {
	Node   string    `json:"node"`
	Time   time.Time `json:"time"`
	Reason string    `json:"reason"` // for people
}

// Receipt is what came of a package on one node.
type Receipt struct {
	Node      string    `json:"node"`
	Time      time.Time `json:"time"`
	Imported  int       `json:"imported"`
	Present   int       `json:"present"` // were there already
	Failed    int       `json:"failed"`
	Conflicts int       `json:"conflicts"`        // another key has the same ID, or a label that they may not share
	Why       string    `json:"why,omitempty"`    // the first of the keys that failed did
	Unkept    string    `json:"unkept,omitempty"` // attributes in which the imported keys are not on the token as the package names them, for people
	Statement string    `json:"statement"`        // signed by the node's identity key (JWS), carried unread; empty where it is too long for that

	Brought string `json:"brought,omitempty"` // by whom it was carried here (see BringReceipt); empty: the node told it itself
	At      string `json:"at,omitempty"`      // the node that keeps a statement which was brought and is too long
}

// RecordPackage says that the node where the actor works made a package. When there are too many
// records, the oldest is forgotten.
type RecordPackage struct {
	Package Package `json:"package"` // Source, Created, By, Receipts, Refusals and Level are set by apply
}

func (c *RecordPackage) Kind() string { return "package.record" }

func (c *RecordPackage) rules() rules {
	return scriptable(ofSlot(c.Package.Slot, c.Package.Keys...).on(c.Package.Receivers...), effects{uses: UsesOfKey, kinds: c.kinds})
}

func (c *RecordPackage) kinds(s *State) []string {
	p, recorded := c.Package, *s
	if p.Backup != nil {
		if s.expectsAll(p.Slot, p.Keys) {
			return nil
		}
		recorded.Packages = with(s.Packages, p.ID, p) // it says what its keys are for
	}
	return recorded.KindsOf(p.Slot, p.Keys)
}

func (c *RecordPackage) describe() (string, string) {
	p := &c.Package
	detail := plural(len(p.Keys), "key") + " of slot/" + p.Slot + " for " + fewNames(p.Receivers)
	if b := p.Backup; b != nil {
		if b.Escrow {
			detail += ", from escrow"
		} else {
			detail += ", from the backup that node/" + b.Node + " created at " + b.Made.UTC().Format(time.RFC3339)
		}
		if len(b.Destroyed) > 0 {
			detail += "; " + plural(len(b.Destroyed), "key") + " of them had been destroyed everywhere: " + strings.Join(b.Destroyed[:min(len(b.Destroyed), 3)], " ")
		}
	}
	return "package/" + p.ID, detail
}

func (c *RecordPackage) validate() error {
	p := &c.Package
	if len(p.Receivers) == 0 || len(p.Keys) == 0 {
		return Errorf(Invalid, "a package needs at least one receiver and one key")
	}
	if len(p.Keys) > maxPackageKeys {
		return Errorf(Invalid, "a package of %d keys is too large: at most %d are allowed", len(p.Keys), maxPackageKeys)
	}
	if err := checkEach(p.Keys, checkFingerprint); err != nil {
		return err
	}
	if p.Size < 1 {
		return Errorf(Invalid, "the size of the package is %d bytes", p.Size)
	}
	if err := optional(p.Head, checkHash("SHA-256 of the package's header", p.Head)); err != nil {
		return err
	}
	if b := p.Backup; b != nil {
		if err := check(checkToken("backup id", b.ID), checkName("node", b.Node), checkInstant("the backup", b.Made), checkRange("security level", b.Level, 0, LevelHighest)); err != nil {
			return err
		}
		for fp, use := range b.Uses {
			if err := check(checkToken("key fingerprint", fp), checkOneOf("use of a key", use, UseCA, UseOCSP)); err != nil {
				return err
			}
		}
		for _, fp := range b.Destroyed {
			if err := checkToken("key fingerprint", fp); err != nil {
				return err
			}
		}
	}
	return check(checkToken("package id", p.ID), checkLabel(p.Slot), checkNames("the package", p.Receivers, maxNodes),
		checkHash("SHA-256 of the package", p.SHA256), checkTime("expiry of the package", p.Expires))
}

func (c *RecordPackage) apply(s *State, m Meta) error {
	p := c.Package
	if _, ok := s.Packages[p.ID]; ok {
		return refuse("package-exists", p.ID)
	}
	if _, _, err := s.seat(p.Slot, m.Node); err != nil {
		return err
	}
	for _, name := range p.Receivers {
		if _, err := s.node(name); err != nil {
			return err
		}
	}
	for _, name := range append([]string{m.Node}, p.Receivers...) {
		if s.Slots[p.Slot].Seats[name].Waits {
			return refuse("outside", name, p.Slot)
		}
	}
	if s.Slots[p.Slot].Sync.Mode == ByDevice && p.Backup == nil {
		return refuse("copied-by-device", p.Slot)
	}
	if slices.Contains(p.Receivers, m.Node) && p.Backup == nil {
		return refuse("package-for-itself", p.ID, m.Node)
	}
	if p.Backup != nil {
		if err := s.admitRestoredKeys(&p, m); err != nil {
			return err
		}
	}
	if err := s.keepsLevel(&p, m.Node); err != nil {
		return err
	}
	if !m.Time.Before(p.Expires) {
		return refuse("package-late", p.ID)
	}
	if p.Auto {
		if err := s.checkTransfer(&p, m); err != nil {
			return err
		}
	}
	p.Source, p.Created, p.By, p.Receipts, p.Refusals = m.Node, m.Time, m.Actor.String(), nil, nil
	if len(s.Packages) >= maxPackages {
		s.forgetPackage(m.Time)
	}
	s.Packages = with(s.Packages, p.ID, p)
	return nil
}

// forgetPackage drops the oldest record: first of those that travelled by themselves and have arrived, which are
// many, and then of all.
func (s *State) forgetPackage(now time.Time) {
	arrived := func(id string) bool {
		p := s.Packages[id]
		return p.Auto && !slices.ContainsFunc(p.Receivers, func(node string) bool {
			live, _, _ := p.transferStatus(node, s.Keys[p.Slot][node], now)
			return live
		})
	}
	oldest := slices.MinFunc(sorted(s.Packages), func(a, b string) int {
		if x, y := arrived(a), arrived(b); x != y {
			return map[bool]int{true: -1, false: 1}[x]
		}
		return s.Packages[a].Created.Compare(s.Packages[b].Created)
	})
	s.Packages = without(s.Packages, oldest)
}

// packageFor finds a package of which node is a receiver.
func (s *State) packageFor(id, node string) (Package, error) {
	p, ok := s.Packages[id]
	if !ok {
		return p, refuse("no-package", id)
	}
	if !slices.Contains(p.Receivers, node) {
		return p, refuse("package-of-others", id, node)
	}
	return p, nil
}

// RecordReceipt says what came of a package on the node where the actor works. A later receipt replaces
// an earlier one.
type RecordReceipt struct {
	Package string  `json:"package"` // id
	Receipt Receipt `json:"receipt"` // Node, Time, Brought and At are set by apply

	Back List[string] `json:"back,omitzero"` // fingerprints of the destroyed keys in a package from a backup that are on the token again
}

func (c *RecordReceipt) Kind() string { return "package.receipt" }
func (c *RecordReceipt) rules() rules { return scriptable(noScope, noEffects) }
func (c *RecordReceipt) describe() (string, string) {
	detail := c.Receipt.summary()
	if c.Receipt.Unkept != "" {
		detail += "; " + c.Receipt.Unkept
	}
	return "package/" + c.Package, detail
}

func (r Receipt) summary() string {
	var parts []string
	for _, part := range []struct {
		n    int
		what string
	}{{r.Imported, "imported"}, {r.Present, "present already"}, {r.Failed, "failed"}, {r.Conflicts, "in conflict"}} {
		if part.n > 0 {
			parts = append(parts, plural(part.n, "key")+" "+part.what)
		}
	}
	if r.Why != "" {
		return clipTo(strings.Join(parts, ", ")+": "+r.Why, maxText)
	}
	return strings.Join(parts, ", ")
}

func (c *RecordReceipt) validate() error {
	r := &c.Receipt
	for _, n := range []int{r.Imported, r.Present, r.Failed, r.Conflicts} {
		if err := checkRange("number of keys", n, 0, maxPackageKeys); err != nil {
			return err
		}
	}
	if err := checkRange("number of keys that are back", len(c.Back.Items()), 0, maxPackageKeys); err != nil {
		return err
	}
	return check(checkToken("package id", c.Package), checkText("reason", r.Why, maxText), checkText("what was not kept", r.Unkept, MaxUnkept), checkBlob("receipt", r.Statement, maxStatement))
}

func (c *RecordReceipt) apply(s *State, m Meta) error {
	p, err := s.packageFor(c.Package, m.Node)
	if err != nil {
		return err
	}
	r := c.Receipt
	r.Node, r.Time, r.Brought, r.At = m.Node, m.Time, "", ""
	orders := s.revived(p)
	p.Receipts = with(p.Receipts, m.Node, r)
	s.Packages = with(s.Packages, p.ID, p)
	s.endOrders(orders, c.Back.Items(), m.Node)
	return nil
}
