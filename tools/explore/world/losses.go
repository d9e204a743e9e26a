package world

import (
	"regexp"
	"slices"
	"strings"
)

// A loss is something that a command would take away for good, such as the last copy of a key. Keyferry must refuse such a command and name
// the loss, until a person repeats it with --accept-loss. This file checks that nothing is lost, and no protection ends, in any other way.

var (
	lossUnnamed    = Kind{"a command takes the last working copy of a key, and nobody has named that loss", false}
	previewLacks   = Kind{"the losses of a node lack a key that has no other working copy", true}
	TokenLost      = Kind{"a token can no longer be opened, and nobody has named that loss", false}
	CustodianLost  = Kind{"a slot loses a custodian that it needs, and nobody has named that loss", true}
	protectionLost = Kind{"a key loses a protection by an action that does not say so", false}
	EarlierLock    = Kind{"backups are good, but need a recovery code or card that was replaced", false}
)

var lossID = regexp.MustCompile(`--accept-loss ([0-9a-f]+-\d+)`)

// Accepting repeats a command that was refused for a loss, as a person who accepts it. Commands that run together accept none.
func (w *World) Accepting(args []string, command func(args []string) (string, error)) (string, error) {
	out, err := command(args)
	if !Refused(err) || w.Turn != nil {
		return out, err
	}
	id := lossID.FindStringSubmatch(err.Error())
	if id == nil {
		return out, err
	}
	w.Named += " " + err.Error()
	w.Reviews.accepted = true
	return command(append(slices.Clone(args), "--accept-loss", id[1]))
}

// Copies returns the holders of a key whose tokens work.
func (w *World) Copies(k *Key) []*Machine {
	return slices.DeleteFunc(w.Holders(k), func(m *Machine) bool { return m.Failed(k.Slot) })
}

// ListedOnlyOn reports whether a person would see m as the only node with a key. For a token that has stayed closed since its return or its
// rollback, the person has only Keyferry's list, which may be out of date.
func (w *World) ListedOnlyOn(m *Machine, k *Key) bool {
	r, _ := w.Last.Row(k)
	listed := slices.DeleteFunc(w.Seated(k.Slot), func(o *Machine) bool {
		if o.Unread[k.Slot] {
			return !slices.Contains(r.Holders, o.Name)
		}
		return !o.Holds(k)
	})
	return slices.Equal(listed, []*Machine{m})
}

// checkLosses: only a fault, a program or a person who has named the key takes its last working copy.
func (w *World) checkLosses(*View) error {
	for _, k := range w.Keys {
		// The loss of the last copy is explained by a fault, by another program's deletion, by an expected order to destroy the key, or by
		// an accepted refusal that named the key.
		if k.Usable() && k.hadCopy && len(w.Copies(k)) == 0 && !w.Faulted && !k.Deleted && k.MayEnd == NotEnded && !mentions(w.Named, k) {
			return w.Broken(lossUnnamed, "%s", k)
		}
	}
	return nil
}

// CheckPreview: the losses of a node name each key that has its only working copy there.
func (w *World) CheckPreview(m *Machine) error {
	return w.Eventually(func() error {
		var losses struct {
			Keys []struct{ Fingerprint string } `json:"backed_up"`
		}
		if err := w.Other(m).Get("/cluster/nodes/"+m.Name+"/losses", &losses); err != nil {
			return err
		}
		for _, k := range w.Keys {
			named := slices.Contains(losses.Keys, struct{ Fingerprint string }{k.Fingerprint})
			if r, _ := w.Last.Row(k); k.Usable() && !named && len(r.Holders) == len(w.Holders(k)) && slices.Equal(w.Copies(k), []*Machine{m}) {
				return w.Broken(previewLacks, "%s on %s", k, m.Name)
			}
		}
		return nil
	})
}

var AllUses = []string{"new-ca", "new-ocsp", "new-other", "ca", "ocsp", "other"}

// protections returns what a slot protects its keys with. The first word of each is its type.
func (s ListedSlot) protections() (list []string) {
	if s.Domain.ID != "" {
		list = append(list, "domain")
	}
	if s.Isolated {
		list = append(list, "isolation")
	}
	if p := s.Partition; p.Accounts != "" && p.Accounts != "all" && !slices.Contains(p.Selected, Staff) {
		list = append(list, "accounts without "+Staff)
	}

	for _, use := range AllUses {
		if s.Partition.Version > 0 && !slices.Contains(s.Partition.Uses, use) {
			list = append(list, "purposes without "+use)
		}
	}

	for act := range s.Policies {
		list = append(list, "policy "+act)
	}
	return list
}

// checkProtections: a key on a token has each protection that it had, whatever has happened to its slot in between.
func (w *World) checkProtections(v *View) error {
	for _, k := range w.Keys {
		s, _ := v.slot(w.First(), k.Slot)
		for _, p := range k.protections {
			if v.signs(k) && !k.Ordered && !slices.Contains(s.protections(), p) {
				return w.Broken(protectionLost, "%s had %q, and has %q", k, k.protections, s.protections())
			}
		}
	}
	return nil
}

// Weaken records that a person has ended those protections of a slot that begin with a text.
func (w *World) Weaken(slot, text string) {
	for _, k := range w.Keys {
		if k.Slot == slot {
			k.protections = slices.DeleteFunc(slices.Clone(k.protections), func(p string) bool { return strings.HasPrefix(p, text) })
		}
	}
}
