package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file checks acts on keys against the uses of their slot. Authorize checks the slot's accounts with each permission.

// CheckUses refuses a command that the uses of its slot do not allow. A node's automatic commands pass, because they only
// copy keys that the slot already has.
func CheckUses(s *state.State, cmd commands.Command, a model.Actor) error {
	act, begins := cmd.(*commands.BeginAct)
	if begins && act.Signer != "" {
		if err := s.Slots[act.Signer].Refuses(a, model.UsesOfKey(model.UseCA)...); err != nil {
			return err
		}
	}

	r := Of(cmd)
	slot, there := s.Slots[r.Slot]
	if begins && act.Act == commands.ActEscrowCreate {
		return slot.Refuses(a, model.UseEscrow)
	}
	if r.Uses == nil || !there || slot.Settings.Version == 0 || a.Kind == model.ByNode {
		return nil
	}
	if r.kinds == nil {
		r.kinds = func(s *state.State) []string { return s.KindsOf(r.Slot, r.Keys) }
	}

	for _, kind := range r.kinds(s) {
		uses := r.Uses(kind)
		switch {
		case begins && changesKind(act, s, kind):
			uses = []string{model.NewKeyPrefix + kind}
		case begins && act.Brings: // the keys come from elsewhere, so the use for new keys is not enough
			uses = []string{kind}
		}
		if err := slot.Refuses(a, uses...); err != nil {
			return err
		}
	}

	return nil
}

// changesKind reports whether a certificate changes the kind of a key. That counts as creating such a key.
func changesKind(c *commands.BeginAct, s *state.State, kind string) bool {
	certifies := c.Act == model.ActCertificateIssue || c.Act == commands.ActCertificateImport || c.Act == commands.ActCertificateRequest
	keys := c.Keys.Items()
	return certifies && len(keys) == 1 && s.KeyKind(c.Slot, keys[0].Fingerprint) != kind
}
