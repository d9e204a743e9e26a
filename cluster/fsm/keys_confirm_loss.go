package fsm

import (
	"slices"
	"strings"
)

// This file has the command with which a person gives up keys that have vanished.

const keysConfirmLoss = "keys.confirm-loss"

// MaxConfirmedKeys limits the keys in one ConfirmLoss, so that it fits a request for approval.
const MaxConfirmedKeys = 500

// The audit entry of a ConfirmLoss has room for the first keys. The others are in further entries.
const (
	describedKeys = 2
	keysPerEntry  = 7
)

// ConfirmLoss is a person's decision that vanished keys are gone for good. Their backups may then be deleted.
type ConfirmLoss struct {
	Slot   string   `json:"slot"`
	Keys   []string `json:"keys"` // fingerprints
	Reason string   `json:"reason"`

	Certificates bool `json:"certificates,omitempty"` // only their certificates have vanished, and the keys stay
}

func (c *ConfirmLoss) Kind() string { return keysConfirmLoss }

func (c *ConfirmLoss) rules() rules {
	return personal(ofSlot(c.Slot, c.Keys...), effects{also: destroyActs}).notByNodes(refuse("deletion-by-node"))
}

func (c *ConfirmLoss) describe() (string, string) {
	what := plural(len(c.Keys), "key")
	if c.Certificates {
		what = "only the certificates of " + what
	}
	return "slot/" + c.Slot, clipTo(what+", "+strings.Join(c.Keys[:min(len(c.Keys), describedKeys)], " ")+": "+c.Reason, maxText-10)
}

func (c *ConfirmLoss) validate() error {
	if strings.TrimSpace(c.Reason) == "" {
		return Errorf(Invalid, "a reason is needed for the audit log")
	}
	return check(checkLabel(c.Slot), checkFingerprints(c.Keys), checkRange("number of keys", len(c.Keys), 1, MaxConfirmedKeys),
		checkText("reason", c.Reason, maxReason))
}

// allowed refuses API tokens. It also refuses to give up a master escrow key that copies in escrow still need.
func (c *ConfirmLoss) allowed(s *State, m Meta) error {
	if c.Certificates {
		return m.Actor.InPerson()
	}
	return check(checkEach(c.Keys, s.checkMasterUnused), m.Actor.InPerson())
}

func (c *ConfirmLoss) apply(s *State, m Meta) error {
	find := s.VanishedKey
	if c.Certificates {
		find = s.VanishedCertificate
	}

	var orders []Destruction
	for _, fp := range c.Keys {
		v, found := find(c.Slot, fp)
		if !found {
			return refuse("not-vanished", clip(fp), c.Slot)
		}
		orders = append(orders, Destruction{Slot: c.Slot, Key: v.Key, Time: m.Time, By: m.Actor.String(), Reason: c.Reason,
			DeletedOn: v.Node, DeletedAt: v.Time})
	}

	for keys := range slices.Chunk(c.Keys[min(len(c.Keys), describedKeys):], keysPerEntry) {
		further := slices.DeleteFunc(slices.Clone(keys), func(fp string) bool { return slices.Contains(c.Keys[:min(len(c.Keys), maxEntryKeys)], fp) })
		s.record(m, Entry{Act: c.Kind(), Object: "slot/" + c.Slot, Result: Done, Scope: NewScope(nil, further...),
			Detail: clipTo("further keys: "+strings.Join(keys, " "), maxText)})
	}

	if c.Certificates {
		s.confirmUncertified(c.Slot, c.Keys)
		return nil
	}
	return s.destroy(EndedByLoss, orders...)
}
