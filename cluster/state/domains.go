package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// The tokens of a slot with a key domain share a domain key, which is the only key that can wrap their private keys. The State has the
// domain key only in wrapped form, for the backup key. node/domains/DESIGN.md has the design. The terms are:
//   - A ceremony is an act in which a node handles the domain key.
//   - A lock is an encoded hsm.Lock: the public half of the backup key, and its private half in an encrypted form that only the recovery
//     code or smart cards open. To relock a domain is to wrap its key for a new backup key.
//   - A seal is the domain key, wrapped for a lock.
//   - A code confirms a domain by an HMAC over the seal (Vouch). So a ceremony can detect a domain that a compromised node has made up.

// DomainOfferWords says until when members can join the domain of a slot without the recovery code, or "" if none can.
func (s *State) DomainOfferWords(label string, now time.Time) string {
	slot := s.Slots[label]
	until := slot.Domain.OfferedUntil()
	offered := slices.ContainsFunc(cow.SortedKeys(s.Nodes), func(node string) bool { return s.joinsWithoutCode(slot, node) })
	if !offered || !now.Before(until) {
		return ""
	}
	return "After " + until.UTC().Format("15:04 UTC") + ", a token needs the recovery code to join."
}

// joinsWithoutCode reports whether a node is outside a domain, and could use the offer of its key. That is made only to the members of
// its time, and an SO PIN that Keyferry keeps opens only with the recovery code.
func (s *State) joinsWithoutCode(slot model.Slot, node string) bool {
	if node == slot.Domain.Node || slot.Seats[node].Domain == slot.Domain.ID {
		return false
	}

	_, kept := slot.OfficerOf(node, s.Backup.KeyLock())
	return !kept && !s.Nodes[node].Joined.After(slot.Domain.Created)
}

// InCeremony reports whether a node runs an act that may handle the domain key of a slot.
func (s *State) InCeremony(label, node string) bool { return s.RunsCeremony(label, node, "") }

// RunsCeremony is InCeremony for the act with a name, or for any if that is empty.
func (s *State) RunsCeremony(label, node, name string) bool {
	for _, act := range s.Acts {
		if act.Domain && act.Node == node && act.Object == "slot/"+label && (name == "" || act.Act == name) {
			return true
		}
	}
	return false
}

// DomainEffects returns the acts whose policies apply to a ceremony, during which root on its node can take all keys of the slot.
// Creating a token needs none of them, because the token's admission covers it, unless it gives an existing slot its first domain.
func (s *State) DomainEffects(c *commands.BeginAct) []string {
	slot := s.Labeled(c.Slot)
	if !c.Domain || (c.Act == model.ActSlotCreate && (slot.Label == "" || slot.Domain.ID != "")) {
		return nil
	}
	return append([]string{model.ActSlotCreate, model.ActSeatAdmit}, WrapActs...)
}

// CheckDomainAct refuses escrow in a slot with a domain, and a ceremony for a token that waits for admission.
func (s *State) CheckDomainAct(c *commands.BeginAct, m model.Meta) error {
	relocks := c.Act == "domain.relock" && s.Protocol() >= model.ProtocolOfficerLocks // without a domain, only SO PINs
	switch slot, node := s.Labeled(c.Slot), m.Node; {
	case c.Escrow != "" && slot.Domain.ID != "":
		return model.Refuse("domain-no-escrow", c.Slot)
	case c.Domain && (c.Permission != model.MayManageSlots || c.Object != "slot/"+c.Slot):
		return model.Refuse("domain-no-ceremony", node, c.Slot)
	case c.Domain && slot.Domain.ID == "" && s.HasEscrowed(c.Slot) && !relocks:
		return model.Refuse("domain-after-escrow", c.Slot)
	case c.Domain && c.Act != model.ActSlotCreate && slot.Seats[node].Waits:
		return model.Refuse("outside", node, c.Slot)
	// Authorize checks the allowed accounts only of slots that have tokens, so those of a slot without tokens are checked here.
	case c.Domain && c.Act != model.ActSlotCreate && !s.IsCurrent(slot):
		return slot.Refuses(m.Actor)
	}
	return nil
}

// HasEscrowed reports whether any key of a slot is in escrow.
func (s *State) HasEscrowed(label string) bool {
	for _, e := range s.Escrow.Keys {
		if e.Slot == label {
			return true
		}
	}
	return false
}

// KeepOfficer stores the sealed SO PIN of a node's new token, and forgets those of nodes that have left the cluster.
func (s *State) KeepOfficer(slot *model.Slot, node string, o model.Officer) {
	if len(o.Key) == 0 {
		return
	}
	slot.Officers = cow.With(slot.Officers, node, o)
	for _, name := range cow.SortedKeys(slot.Officers) {
		if _, member := s.Nodes[name]; !member {
			slot.Officers = cow.Without(slot.Officers, name)
		}
	}
}

// WithProtection returns a reported key with ProtectedSince and Born set. A new copy takes them from an earlier one that is protected.
func (s *State) WithProtection(label string, h, old model.Held, at time.Time) model.Held {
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
func (s *State) protectedCopy(label, fp string) model.Held {
	for _, node := range cow.SortedKeys(s.Keys[label]) {
		if other := s.Keys[label][node].List().Get(fp); other.Protected {
			return other
		}
	}
	if s.Replays(earlier.ProtectionsLostInRestore) {
		return model.Held{}
	}
	if s.ListsKey(label, fp) {
		return model.Held{}
	}

	if last, absent := s.AbsentKey(label, fp); absent {
		return last
	}
	lost := s.LostSlot(label).Keys[fp].Latest
	return model.Held{Protected: !lost.ProtectedSince.IsZero(), ProtectedSince: lost.ProtectedSince, Born: lost.Born}
}
