package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"
)

// Escrow keeps wrapped copies of keys in the State. This file adds and drops the copies, and checks their recovery. escrow_masters.go
// manages the keys that open them, and escrow_copy.go their verification.

// Escrow holds copies of keys in case their tokens lose them. Each is wrapped for a master escrow key, so only an HSM with
// that key can open it, and it is passed on only to an approved token.
type Escrow struct {
	Default string               `json:"default,omitempty"` // slot whose active master escrow key new keys are wrapped for
	Masters map[string]MasterKey `json:"masters,omitempty"` // by fingerprint
	Keys    map[string]Escrowed  `json:"keys,omitempty"`    // by fingerprint; State.EscrowVerdict says whether a copy can be relied on

	Replacements map[string]Escrowed `json:"replacements,omitempty"` // new copies that replace failed ones once they are verified; see listCopy
}

// IsZero reports whether there is no escrow.
func (e Escrow) IsZero() bool { return e.Default == "" && len(e.Masters) == 0 && len(e.Keys) == 0 }

// A MasterKey is a key that opens keys in escrow. It is an ordinary key of its slot, which is synchronized and backed up.
type MasterKey struct {
	Slot    string    `json:"slot"`
	Label   string    `json:"label"`
	Public  []byte    `json:"public"`           // uncompressed P-521 point; empty for an RSA key
	Active  bool      `json:"active,omitempty"` // new keys are wrapped for it; at most one in each slot
	Created time.Time `json:"created"`          // set by apply
	By      string    `json:"by"`

	RSA []byte `json:"rsa,omitempty"` // SubjectPublicKeyInfo, where its HSM does not wrap keys by ECDH
}

// Transport returns the public key that keys are wrapped for.
func (k MasterKey) Transport() []byte {
	if len(k.RSA) > 0 {
		return k.RSA
	}
	return k.Public
}

// Escrowed is the copy of a key in escrow.
type Escrowed struct {
	Slot    string    `json:"slot"` // its slot when it was put into escrow
	Node    string    `json:"node"`
	Label   string    `json:"label"`
	Type    string    `json:"type"`            // in words
	Use     string    `json:"use"`             // what it is for: one of KeyKinds
	Level   int       `json:"level,omitempty"` // security level of its token; set by apply
	Master  string    `json:"master"`          // fingerprint of the master escrow key that opens it
	Time    time.Time `json:"time"`            // set by apply
	By      string    `json:"by"`
	SHA256  string    `json:"sha256"`  // of Wrapped
	Wrapped []byte    `json:"wrapped"` // the key with its attributes, as node/backups/escrow writes it; opaque here

	Checks map[string]EscrowCheck `json:"checks,omitempty"` // by node; set by ReportEscrowed
}

// Limits of escrow.
const (
	maxMasters  = 100
	maxEscrowed = 5000     // the planned size of a slot; every node has them in memory, at 1 to 4 KiB each
	maxMLDSA    = 60 << 10 // ML-DSA-87 takes 10 KiB for the key and for each certificate, which keys of any type may have
	pointP521   = 133
	minRSA      = 384  // bytes of SubjectPublicKeyInfo: more than the modulus of RSA 3072
	maxRSA      = 1024 // RSA 4096 has 550
)

const (
	escrowMaster  = "escrow.master"
	escrowPut     = "escrow.put"
	escrowRecover = "escrow.recover"
)

// ActiveMaster returns the master escrow key that new keys are wrapped for, or "".
func (e Escrow) ActiveMaster() string {
	for _, fp := range sorted(e.Masters) {
		if m := e.Masters[fp]; m.Active && m.Slot == e.Default {
			return fp
		}
	}
	return ""
}

// Needing returns the labels of the keys in escrow that are wrapped for a master escrow key.
func (e Escrow) Needing(master string) (labels []string) {
	for _, k := range e.Keys {
		if k.Master == master {
			labels = append(labels, k.Label)
		}
	}
	slices.Sort(labels)
	return labels
}

// checkMasterUnused refuses to destroy a master escrow key while keys in escrow are wrapped for it.
func (s *State) checkMasterUnused(fingerprint string) error {
	if labels := s.Escrow.Needing(fingerprint); len(labels) > 0 {
		return refuse("escrow-needs-it", len(labels), clip(s.Escrow.Masters[fingerprint].Label), joinClipped(labels))
	}
	return nil
}

// joinClipped joins names, and truncates the result to fit on a line.
func joinClipped(names []string) string { return clipTo(strings.Join(names, ", "), maxText/2) }

// PutEscrowed puts a key of the actor's node into escrow.
type PutEscrowed struct {
	Key      string   `json:"key"` // fingerprint
	Escrowed Escrowed `json:"escrowed"`

	Once bool `json:"once,omitempty"` // it must not replace a copy: see Caller.Once
}

func (c *PutEscrowed) Kind() string { return escrowPut }
func (c *PutEscrowed) rules() rules { return scriptable(ofSlot(c.Escrowed.Slot, c.Key), noEffects) }

func (c *PutEscrowed) describe() (string, string) {
	e := &c.Escrowed
	return "slot/" + e.Slot, clipTo("key "+e.Label+" ("+c.Key+"), SHA-256 "+e.SHA256, maxText)
}

func (c *PutEscrowed) validate() error {
	e := &c.Escrowed
	if sum := sha256.Sum256(e.Wrapped); len(e.Wrapped) == 0 || hex.EncodeToString(sum[:]) != e.SHA256 {
		return Errorf(Invalid, "the SHA-256 of the wrapped key is wrong")
	}
	return check(checkToken("key fingerprint", c.Key), checkLabel(e.Slot), checkText("key label", e.Label, maxKeyLabel),
		checkText("key type", e.Type, maxKeyType), checkOneOf("use of a key", e.Use, KeyKinds()...),
		checkToken("fingerprint of the master escrow key", e.Master), checkRange("size of the wrapped key", len(e.Wrapped), 1, maxMLDSA))
}

func (c *PutEscrowed) apply(s *State, m Meta) error {
	e := c.Escrowed
	_, seat, err := s.seat(e.Slot, m.Node)
	if err != nil {
		return err
	}
	if e.Master != s.Escrow.ActiveMaster() {
		return refuse("escrow-changed")
	}

	_, again := s.Escrow.Keys[c.Key]
	if again && c.Once {
		return refuse("escrow-exists", clip(e.Label))
	}
	if !again && len(s.Escrow.Keys) >= maxEscrowed {
		return refuse("escrow-full", len(s.Escrow.Keys))
	}
	if err := check(s.CheckReplaceEscrowed(c.Key), s.checkEscrowGuards(e, seat)); err != nil {
		return err
	}

	e.By = m.Actor.String()
	e.Node = m.Node
	e.Level = seat.Level
	e.Time = m.Time
	if !s.replays(escrowUnverified) {
		return s.listCopy(c.Key, e, m)
	}
	s.Escrow.Keys = with(s.Escrow.Keys, c.Key, e)
	return nil
}

// checkEscrowGuards refuses to put a key into escrow if a token with the master escrow key has a lower security level than the key's own
// token, if no token has the master key, or if the master key's slot does not allow escrow.
func (s *State) checkEscrowGuards(e Escrowed, seat Seat) error {
	master := s.Escrow.Masters[e.Master]
	slot, err := s.slot(master.Slot)
	if err != nil {
		return err
	}
	if err := slot.Refuses(Actor{}, UseEscrow); err != nil {
		return err
	}

	holders := s.holdersOf(master.Slot, e.Master)
	if len(holders) == 0 {
		return refuse("master-lost", clip(master.Label), master.Slot)
	}

	for _, node := range holders {
		if low := slot.Seats[node].Level; lowers(seat.Level, low) {
			return refuse("escrow-level", e.Slot, seat.Level, clip(master.Label), node, low)
		}
	}
	return nil
}

// CheckEscrow returns why a node's key in a slot cannot be put into escrow now, or nil.
func (s *State) CheckEscrow(slot, node string) error {
	_, seat, err := s.seat(slot, node)
	if err != nil {
		return err
	}
	master := s.Escrow.ActiveMaster()
	if master == "" {
		return refuse("no-active-master")
	}
	return s.checkEscrowGuards(Escrowed{Slot: slot, Master: master}, seat)
}

// DropEscrowed deletes the copy of a key from escrow.
type DropEscrowed struct {
	Key   string `json:"key"`   // fingerprint
	Label string `json:"label"` // as its author saw it
}

func (c *DropEscrowed) Kind() string { return "escrow.drop" }
func (c *DropEscrowed) rules() rules { return scriptable(ofKey(c.Key), effects{also: destroyActs}) } // it may be the last copy
func (c *DropEscrowed) describe() (string, string) {
	return "escrow/" + c.Key, clipTo("key "+c.Label, maxText)
}
func (c *DropEscrowed) validate() error {
	return check(checkToken("key fingerprint", c.Key), checkText("key label", c.Label, maxKeyLabel))
}

func (c *DropEscrowed) apply(s *State, _ Meta) error {
	if e, kept := s.Escrow.Keys[c.Key]; !kept || e.Label != c.Label {
		return refuse("not-in-escrow", clip(c.Label))
	}
	s.Escrow.Keys = without(s.Escrow.Keys, c.Key)
	s.dropReplacement(c.Key)
	return nil
}

// mayRecover refuses the recovery of a key if its approvals cannot be obtained, or if it could not succeed.
func (s *State) mayRecover(c *BeginAct, m Meta) error {
	// Other nodes hand out the key for this act, so the permission that its sender names is not enough.
	if err := Authorize(s, m.Actor, m.Node, MayRecover, c.Slot); err != nil {
		return err
	}

	keys := c.Keys.Items()
	if len(keys) != 1 || c.Object != "slot/"+c.Slot {
		return refuse("escrow-one-key")
	}

	fp := keys[0].Fingerprint
	e, kept := s.Escrow.Keys[fp]
	if !kept || e.Label != keys[0].Label { // approvers read the label
		return refuse("not-in-escrow", clip(keys[0].Label))
	}

	slot, seat, err := s.seat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if !s.replays(waitingTokensRecover) {
		if seat.Waits {
			return refuse("outside", m.Node, c.Slot)
		}
	}

	// For another slot the key comes from elsewhere, so that slot must allow existing keys of its kind. Its own slot may allow new ones
	// instead.
	uses := []string{e.Use}
	if e.Slot == c.Slot {
		uses = UsesOfKey(e.Use)
	}
	if err := slot.Refuses(m.Actor, uses...); err != nil {
		return err
	}
	if high := s.levelOf(e); lowers(high, seat.Level) {
		return tooLow(e.Slot, e.Node, high, m.Node, seat.Level)
	}

	p, set := s.Policies[escrowRecover]
	if !set {
		return refuse("recovery-no-policy")
	}

	// Count the people who could approve a request for this recovery.
	asked := Approval{Asker: m.Actor, Node: m.Node, Slot: c.Slot, From: ListOf(labels(s.withIDs(c.origins(s)))...)}
	able := 0
	for _, account := range s.Accounts {
		if s.eligible(account, asked, p.Role) && (!p.Signed || account.canSignApprovals()) {
			able++
		}
	}

	if need := asked.needs(p); able < need {
		return refuse("recovery-few-people", need, p.Role, able)
	}
	return nil
}

// levelOf returns the security level that a token needs to receive a key from escrow.
func (s *State) levelOf(e Escrowed) int { return max(e.Level, s.Slots[e.Slot].Seats[e.Node].Level) }

// completeRecoveryPackage completes the record of a package with a key from escrow. The package must be for the approved token.
func (s *State) completeRecoveryPackage(p *Package, m Meta) error {
	// Such a package names the act of recovery in place of a backup. The act must be running on the sending node, for this key and slot.
	act := s.Acts[p.Backup.ID]
	if len(p.Keys) != 1 || act.Act != escrowRecover || act.Recovers != p.Keys[0] || act.Node != m.Node || act.Object != "slot/"+p.Slot {
		return refuse("recovery-not-approved")
	}

	e, kept := s.Escrow.Keys[act.Recovers]
	if !kept {
		return refuse("not-in-escrow", clip(act.Recovers))
	}

	p.Backup = &FromBackup{ID: act.ID, Node: e.Node, Made: e.Time, Escrow: true, Level: s.levelOf(e)}
	use := heldUse(e.Use) // a certificate may have made the key a CA key since it was put in escrow
	for _, slot := range s.allSlots() {
		use = stricterUse(use, s.useIn(slot, act.Recovers))
	}

	if !s.replays(recoveryDropsPurpose) {
		if use != "" {
			p.Backup.Uses = map[string]string{act.Recovers: use}
		}
	}
	if _, ordered := s.Destruction(p.Slot, act.Recovers); ordered {
		p.Backup.Destroyed = p.Keys
	}
	return nil
}
