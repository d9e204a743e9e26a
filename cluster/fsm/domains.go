package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
)

// The tokens of a slot with a key domain share a domain key, which is the only key that can wrap their private keys. The State has the
// domain key only in wrapped form, for the backup key. node/domains/DESIGN.md has the design. The terms are:
//   - A ceremony is an act in which a node handles the domain key.
//   - A lock is an encoded hsm.Lock: the public half of the backup key, and its private half in an encrypted form that only the recovery
//     code or smart cards open. To relock a domain is to wrap its key for a new backup key.
//   - A seal is the domain key, wrapped for a lock.
//   - A code confirms a domain by an HMAC over the seal (Vouch). So a ceremony can detect a domain that a compromised node has made up.

// A Domain is the key domain of a slot. The zero value is none.
type Domain struct {
	ID      string    `json:"id"` // the check value of the domain key
	Created time.Time `json:"created"`
	By      string    `json:"by"`
	Node    string    `json:"node"` // whose HSM has created it

	Sealed SealedDomain `json:"sealed,omitzero"` // left out of lists
}

// Check returns the check value as people compare it, or "" if there is no domain.
func (d Domain) Check() string { return CheckValue(d.ID) }

// DomainOffer bounds the time for which the members of a cluster can join a new domain without the recovery code.
const DomainOffer = 15 * time.Minute

// OfferedUntil returns the time after which joining needs the recovery code. It is zero if that was always so.
func (d Domain) OfferedUntil() time.Time {
	if d.ID == "" || len(d.Sealed.Vouch) > 0 {
		return time.Time{}
	}
	return d.Created.Add(DomainOffer)
}

// DomainOfferWords says until when the members that are not in the domain of a slot can join without the recovery code, or "".
func (s *State) DomainOfferWords(label string, now time.Time) string {
	slot := s.Slots[label]
	until := slot.Domain.OfferedUntil()
	outside := slices.DeleteFunc(sorted(s.Nodes), func(node string) bool {
		return node == slot.Domain.Node || slot.Seats[node].Domain == slot.Domain.ID
	})
	if len(outside) == 0 || !now.Before(until) {
		return ""
	}
	return "After " + until.UTC().Format("15:04 UTC") + ", a token needs the recovery code to join."
}

// SealedDomain holds what a ceremony needs. None of it is secret.
type SealedDomain struct {
	Lock  []byte `json:"lock"`            // of the backup key
	Key   []byte `json:"key"`             // the domain key, wrapped for that
	Cards bool   `json:"cards,omitempty"` // smart cards open that lock

	Code  string `json:"code"`            // the digest of the recovery code at that time
	Vouch []byte `json:"vouch,omitempty"` // lets that code confirm the domain; only the first domain of a slot may lack it

	Carried *CarriedSeal `json:"carried,omitempty"` // the same key for a recovery code that the cluster has forgotten
	Spare   SpareSeal    `json:"spare,omitzero"`
}

// A CarriedSeal is a domain key as a returning node had it. People who have relocked it there may have only that recovery code left.
type CarriedSeal struct {
	Lock  []byte `json:"lock"`
	Key   []byte `json:"key"`
	Cards bool   `json:"cards,omitempty"`
	Code  string `json:"code"`
	Vouch []byte `json:"vouch"`

	Officers map[string]Officer `json:"officers,omitempty"` // of the nodes that have returned
}

// SealedFor returns the slot with the carried seal in place of its own, if the carried seal is for the recovery code with the digest
// code.
func (s Slot) SealedFor(code string) Slot {
	if c := s.Domain.Sealed.Carried; c != nil && c.Code == code {
		s.Domain.Sealed = SealedDomain{Lock: c.Lock, Key: c.Key, Cards: c.Cards, Code: c.Code, Vouch: c.Vouch, Spare: s.Domain.Sealed.Spare}
		s.Officers = c.Officers
	}
	return s
}

// An Officer is the SO PIN of a token that Keyferry has created for a domain, in a form that only the backup key and the spare code open.
type Officer struct {
	Serial string `json:"serial"`
	Lock   string `json:"lock"` // the SHA-256 of the lock of the backup key
	Key    string `json:"key"`  // the key from which the PIN is derived, wrapped for that; in hexadecimal, so that this type is comparable

	SpareLock string `json:"spare_lock,omitempty"` // like Lock, for the spare code
	SpareKey  string `json:"spare_key,omitempty"`  // like Key, for the spare code
}

// Wrapped returns the bytes of Key, or nil if that is malformed.
func (o Officer) Wrapped() []byte {
	b, err := hex.DecodeString(o.Key)
	if err != nil {
		return nil
	}
	return b
}

// LockID identifies the lock of a backup key.
func LockID(lock []byte) string {
	sum := sha256.Sum256(lock)
	return hex.EncodeToString(sum[:])
}

// KeyLock returns the lock of the current backup key, or nil.
func (b Backup) KeyLock() []byte {
	if b.Cards.Need > 0 {
		return b.Cards.Lock
	}
	return b.Code.Lock
}

// Opens reports whether the current backup key opens the domain, and the current recovery code confirms it.
func (d Domain) Opens(b Backup) bool {
	return bytes.Equal(d.Sealed.Lock, b.KeyLock()) && d.Sealed.Code == b.Code.Digest()
}

// OutsideDomain reports whether the slot has a domain, and a node has not proved that its token is in it.
func (s Slot) OutsideDomain(node string) bool {
	seat, seated := s.Seats[node]
	return seated && s.Domain.ID != "" && seat.Domain != s.Domain.ID
}

// OfficerOf returns the wrapped SO PIN of a node's token, if it is wrapped for the backup key that has the given lock.
func (s Slot) OfficerOf(node string, lock []byte) (Officer, bool) {
	o, there := s.Officers[node]
	return o, there && o.Serial == s.Seats[node].Serial && o.Lock == LockID(lock)
}

// InCeremony reports whether a node runs an act that may handle the domain key of a slot.
func (s *State) InCeremony(label, node string) bool { return s.inCeremony(label, node, "") }

// inCeremony is InCeremony for the act with a name, or for any if that is empty.
func (s *State) inCeremony(label, node, name string) bool {
	for _, act := range s.Acts {
		if act.Domain && act.Node == node && act.Object == "slot/"+label && (name == "" || act.Act == name) {
			return true
		}
	}
	return false
}

// domainEffects returns the acts whose policies apply to a ceremony, during which root on its node can take all keys of the slot.
// Creating a token needs none of them, because the token's admission covers it, unless it gives an existing slot its first domain.
func (s *State) domainEffects(c *BeginAct) []string {
	slot := s.Labeled(c.Slot)
	if !c.Domain || (c.Act == slotCreate && (slot.Label == "" || slot.Domain.ID != "")) {
		return nil
	}
	return append([]string{slotCreate, seatAdmit}, wrapActs...)
}

// checkDomainAct refuses escrow in a slot with a domain, and a ceremony for a token that waits for admission.
func (s *State) checkDomainAct(c *BeginAct, m Meta) error {
	switch slot, node := s.Labeled(c.Slot), m.Node; {
	case c.Escrow != "" && slot.Domain.ID != "":
		return refuse("domain-no-escrow", c.Slot)
	case c.Domain && (c.Permission != MayManageSlots || c.Object != "slot/"+c.Slot):
		return refuse("domain-no-ceremony", node, c.Slot)
	case c.Domain && slot.Domain.ID == "" && s.hasEscrowed(c.Slot):
		return refuse("domain-after-escrow", c.Slot)
	case c.Domain && c.Act != slotCreate && slot.Seats[node].Waits:
		return refuse("outside", node, c.Slot)
	// Authorize checks the allowed accounts only of slots that have tokens, so those of a slot without tokens are checked here.
	case c.Domain && c.Act != slotCreate && !s.isCurrent(slot):
		return slot.Refuses(m.Actor)
	}
	return nil
}

// domainID is the length of a check value in hexadecimal.
const domainID = 32

// hasEscrowed reports whether any key of a slot is in escrow.
func (s *State) hasEscrowed(label string) bool {
	for _, e := range s.Escrow.Keys {
		if e.Slot == label {
			return true
		}
	}
	return false
}

// wrappedForBackups is the size of a key that is wrapped for the backup key: an ephemeral point, and the key by RFC 5649.
const wrappedForBackups = 133 + 40

func (o Officer) validate() error {
	if o.SpareLock != "" || o.SpareKey != "" {
		if err := o.ForSpare().validate(); err != nil {
			return err
		}
	}
	return check(checkLine("token serial", o.Serial, maxSerial), checkHash("ID of the lock", o.Lock),
		checkRange("size of the wrapped SO PIN", len(o.Wrapped()), wrappedForBackups, wrappedForBackups))
}

// SetDomain is a node's report of a ceremony: the slot has a new domain, or its domain is wrapped for the current backup key.
type SetDomain struct {
	Slot     string             `json:"slot"`
	ID       string             `json:"id"`
	Sealed   SealedDomain       `json:"sealed"`
	Replaces string             `json:"replaces,omitempty"` // ID of the domain that the slot has
	Officers map[string]Officer `json:"officers,omitempty"` // by node: wrapped again, for the same backup key
	By       Actor              `json:"by"`
}

func (c *SetDomain) Kind() string { return "domain.set" }
func (c *SetDomain) rules() rules { return report(naming(c.Slot)) }

func (c *SetDomain) describe() (string, string) {
	detail := "check value " + CheckValue(c.ID)
	if c.Replaces != "" && c.Replaces != c.ID {
		detail += ", instead of " + CheckValue(c.Replaces)
	}
	if spare := c.Sealed.Spare.Code; spare != "" {
		detail += "; spare code with the check value " + CheckValue(spare)
	}
	return "slot/" + c.Slot, detail
}

func (c *SetDomain) validate() error {
	if c.Sealed.Carried != nil {
		return Errorf(Invalid, "a ceremony wraps a domain key for one backup key only")
	}
	for node, o := range c.Officers {
		if err := check(checkName("node name", node), o.validate()); err != nil {
			return err
		}
	}
	return check(checkLabel(c.Slot), c.By.validate(), c.Sealed.Spare.validate(), checkID("check value of the domain", c.ID, domainID),
		checkRange("length of the check value", len(c.ID), domainID, domainID),
		checkText("domain to replace", c.Replaces, domainID), checkRange("size of the lock", len(c.Sealed.Lock), 1, maxKeyLock),
		checkRange("size of the wrapped domain key", len(c.Sealed.Key), wrappedForBackups, wrappedForBackups),
		checkRange("size of the confirmation", len(c.Sealed.Vouch), min(len(c.Replaces), 1), sha256.Size), checkHash("digest of the code", c.Sealed.Code))
}

func (c *SetDomain) apply(s *State, m Meta) error {
	slot, err := s.labeled(c.Slot)
	seat, seated := slot.Seats[m.Node]
	spare, refused := c.nextSpare(s, m, slot.Domain.Sealed.Spare)
	switch next := (Domain{c.ID, m.Time, c.By.String(), m.Node, c.Sealed}); {
	case err != nil:
		return err
	case seat.Waits || (!seated && c.ID != c.Replaces): // only an admitted token can bring a new domain key
		return refuse("outside", m.Node, c.Slot)
	case !s.InCeremony(c.Slot, m.Node):
		return refuse("domain-no-ceremony", m.Node, c.Slot)
	case slot.Domain.ID != c.Replaces || !next.Opens(s.Backup): // the domain, backup key or recovery code has changed meanwhile
		return refuse("domain-changed", c.Slot)
	case refused != nil:
		return refused
	case slot.Domain.ID == "" && slot.WrappingKey().ID != "":
		return refuse("wrapping-key-in-domain", c.Slot)
	case c.ID == c.Replaces: // the same domain key with a new seal
		slot.Domain.Sealed = c.Sealed
	default:
		slot.Domain = next
	}

	// Take an SO PIN that was wrapped again only if the slot still has the SO PIN of the same token.
	for _, node := range sorted(c.Officers) {
		if slot.Officers[node].Serial == c.Officers[node].Serial {
			slot.Officers = with(slot.Officers, node, c.Officers[node])
		}
	}

	slot.Domain.Sealed.Spare = spare
	slot.dropStaleSpares()
	s.putLabeled(slot)
	return nil
}

// keepOfficer stores the sealed SO PIN of a node's new token, and forgets those of nodes that have left the cluster.
func (s *State) keepOfficer(slot *Slot, node string, o Officer) {
	if len(o.Key) == 0 {
		return
	}
	slot.Officers = with(slot.Officers, node, o)
	for _, name := range sorted(slot.Officers) {
		if _, member := s.Nodes[name]; !member {
			slot.Officers = without(slot.Officers, name)
		}
	}
}

// withProtection returns a reported key with ProtectedSince and Born set. A new copy takes them from an earlier one that is protected.
func (s *State) withProtection(label string, h, old Held, at time.Time) Held {
	switch {
	case !h.Protected:
		h.ProtectedSince = time.Time{}
		h.Born = false
	case old.Protected:
		h.ProtectedSince = old.ProtectedSince
		h.Born = old.Born
	case old.Fingerprint != "": // the node had the key before, without protection
		h.ProtectedSince = at
		h.Born = false
	default:
		h.ProtectedSince = at
		if earlier := s.protectedCopy(label, h.Fingerprint); earlier.Protected {
			h.ProtectedSince = earlier.ProtectedSince
			h.Born = earlier.Born || h.Born
		}
	}

	return h
}

// protectedCopy returns a protected copy of a key on some node. For a key that comes back from a backup, it returns the last copy.
func (s *State) protectedCopy(label, fp string) Held {
	for _, node := range sorted(s.Keys[label]) {
		if other := s.Keys[label][node].List().Get(fp); other.Protected {
			return other
		}
	}
	if s.replays(protectionsLostInRestore) {
		return Held{}
	}
	if s.listsKey(label, fp) {
		return Held{}
	}

	if last, absent := s.AbsentKey(label, fp); absent {
		return last
	}
	lost := s.lostSlot(label).Keys[fp].Latest
	return Held{Protected: !lost.ProtectedSince.IsZero(), ProtectedSince: lost.ProtectedSince, Born: lost.Born}
}
