package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// ClientWith finds the HTTPS client with a credential, by the hash of its token or certificate.
func (s *State) ClientWith(hash string) (model.Client, bool) {
	for _, c := range s.Clients {
		if hash != "" && (c.Token == hash || c.Certificate == hash) {
			return c, true
		}
	}
	return model.Client{}, false
}

// MayLetSign refuses a client for key purposes that its slot does not allow.
func (s *State) MayLetSign(p model.Client, actor model.Actor) error {
	slot, err := s.FindSlot(p.Slot)
	if err != nil {
		return err
	}
	for _, kind := range p.Uses {
		if err := slot.Refuses(actor, model.UsesOfKey(kind)...); err != nil {
			return err
		}
	}
	return nil
}

// authorizeClient is Authorize for clients. What the command does is checked too: see rules.ClientMay.
func (s *State) authorizeClient(a model.Actor, p model.Permission, slot string) error {
	c, there := s.Clients[a.Name]
	switch {
	case p == model.MayEndAct:
		return nil
	case !there || !c.PKCS11:
		return model.Refuse("client-gone", a.Name)
	case c.Closed:
		return model.Refuse("signing-suspended", a.Name)
	case p != model.MayManageKeys || slot != c.Slot || !slices.ContainsFunc(c.Rights, model.ChangesSlot):
		return model.Refuse("not-permitted", a, p)
	}
	return nil
}

// GuardsDestruction reports whether destroying a key needs approval, so that no client can do it.
func (s *State) GuardsDestruction() bool { return s.GuardsDestructionIn("") }

// GuardsDestructionIn is GuardsDestruction with the policies of a slot.
func (s *State) GuardsDestructionIn(slot string) bool {
	return s.Covers(slot, model.ActKeyDestroy) || s.Covers(slot, model.ActKeyRemoveHere)
}

// ChangedAttributes returns what clients have changed about a key in a slot.
func (s *State) ChangedAttributes(slot, fingerprint string) model.AttributeOrder {
	return s.AttributeRecords[model.DestructionName(slot, fingerprint)].Order
}

// FollowsChange reports whether a node changes its token for an AttributeRecord. It does not if it is left out of the synchronization, or
// distrusts a member that has ordered the change. A token that waits for admission follows, because its keys are not reported again then.
func (s *State) FollowsChange(node string, change model.AttributeRecord) bool {
	for _, source := range change.Sources {
		_, member := s.Nodes[source]
		if member && source != node && !s.Trusts(node, source) {
			return false
		}
	}
	return s.Slots[change.Slot].Sync.Takes(node)
}

// LoosensNewKeys reports whether the keys that a client creates get a less strict purpose, and so become usable for other clients.
func (s *State) LoosensNewKeys(before, after model.Client) bool {
	was, _ := s.NewKeyPurpose(before)
	is, allowed := s.NewKeyPurpose(after)
	if s.Replays(earlier.ReportsSetPurposes) {
		return false
	}
	return after.May(model.RightCreate) && allowed && commands.StricterUse(HeldUse(is), HeldUse(was)) != HeldUse(is)
}

// SwitchBy returns the record of who opens or closes a client with the current command.
func (s *State) SwitchBy(m model.Meta, reason string) model.ClientSwitch {
	return model.ClientSwitch{Index: s.Index, Time: m.Time, By: m.Actor.String(), Reason: reason}
}

// OpeningRequested reports whether a request to open a client waits for approval.
func OpeningRequested(s *State, client string, now time.Time) bool {
	for _, a := range s.Approvals {
		if a.OpensClient(client) && a.StateAt(now) == model.ApprovalWaiting {
			return true
		}
	}
	return false
}

// ClientsClosedByEvents lists the signing clients that an event has closed, and that nobody has opened, revoked or kept closed, by name.
func (s *State) ClientsClosedByEvents() []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Clients), func(name string) bool { return !s.Clients[name].AwaitsDecision() })
}

// MayRegister refuses a certificate for a client that cannot work, or one that lasts too long or belongs to another client.
func (s *State) MayRegister(p model.Client, c model.MachineCertificate, now time.Time) error {
	switch {
	case p.InDoubt():
		return model.Refuse("signing-suspended", p.Name)
	case !now.Before(p.Until):
		return p.Expired()
	case !now.Before(c.Until) || c.Until.After(now.Add(model.MaxCertificateLife)):
		return model.Refuse("client-certificate", c.Until.UTC().Format(time.RFC3339))
	}
	return s.CheckCredentialUnused(c.Hash, p.Name)
}

// CheckCredentialUnused refuses a credential or a code that another client has.
func (s *State) CheckCredentialUnused(hash, client string) error {
	for _, name := range cow.SortedKeys(s.Clients) {
		c := s.Clients[name]
		_, has := c.Machine.With(hash)
		if name != client && (has || hash == c.Token || hash == c.Certificate || hash == c.Code.Hash || c.HasAgentWith(hash)) {
			return model.Refuse("signing-credential", name)
		}
	}
	return nil
}

// CheckFreeze returns an error unless a client may make a key unmodifiable.
func (s *State) CheckFreeze(slot, fingerprint string, now time.Time) error {
	if s.Slots[slot].Sync.Seal {
		return model.Errorf(model.Conflict, "slot %q seals its keys, and a key with CKA_MODIFIABLE=false cannot be sealed", slot)
	}
	if s.Seals[model.DestructionName(slot, fingerprint)].Cause == model.SealForRestore {
		return model.Errorf(model.Conflict, "the key was non-extractable before it was restored, and could not become so again with CKA_MODIFIABLE=false")
	}
	if s.sealedForClient(slot, fingerprint) && s.Protocol() >= model.ProtocolPromises {
		return model.Refuse("freeze-sealed", slot)
	}
	if s.sealedForClient(slot, fingerprint) {
		return model.Errorf(model.Conflict, "a key with CKA_MODIFIABLE=false stays extractable: leave it modifiable, or take the right %q from its client",
			model.RightSeal)
	}
	for _, inv := range s.Keys[slot] {
		if h, has := inv.List().Lookup(fingerprint); has && now.Sub(h.Since) > model.FreezeWithin {
			return model.Errorf(model.Conflict, "a client can set CKA_MODIFIABLE=false only in the first %.0f minutes of a key", model.FreezeWithin.Minutes())
		}
	}
	return nil
}

// NodeKeys returns the identity keys and addresses of all nodes. A credential for replicas names them when it is written.
func (s *State) NodeKeys() (keys []string) {
	for _, name := range cow.SortedKeys(s.Nodes) {
		keys = append(keys, s.Nodes[name].KeyAndAddress())
	}
	return keys
}

// KnownNodes counts the nodes through which a starting copy of a client for replicas can find the cluster.
func (s *State) KnownNodes(c model.Client) (known int) {
	for _, n := range s.Nodes {
		if slices.Contains(c.Machine.NodeKeys, n.KeyAndAddress()) {
			known++
		}
	}
	return known
}

// MayGrant refuses rights that the kind of client cannot have. It also refuses a new right to create keys, or a new purpose for them, that
// the slot does not allow. Anyone who may add a client has all other rights, and so may grant them. p is the client as it will be; before
// is the client as it was, or zero for a new one.
func (s *State) MayGrant(p, before model.Client) error {
	if i := slices.IndexFunc(p.Rights, model.NeedsModule); i >= 0 && !p.PKCS11 {
		return model.Refuse("client-right-kind", p.Rights[i])
	}
	if s.Protocol() >= model.ProtocolPromises && p.May(model.RightSeal) && !before.May(model.RightSeal) {
		return model.Refuse("client-right-unknown", model.RightSeal)
	}
	if p.Owner != "" && !p.OnNodes {
		return model.Refuse("client-no-pin-file", p.Name)
	}

	had := before.May(model.RightCreate) && before.Slot == p.Slot
	if p.May(model.RightCreate) && !had && !s.Slots[p.Slot].AllowsNew(p.Uses) {
		return model.Refuse("client-right-create", p.Slot)
	}
	if _, allowed := s.NewKeyPurpose(p); !allowed && p.NewKeys != "" && (p.NewKeys != before.NewKeys || before.Slot != p.Slot) {
		return model.Refuse("client-new-keys", p.Slot, p.NewKeys)
	}
	return nil
}
