package explore

import (
	"regexp"
	"slices"
	"strings"
)

// A loss is something that a command would take away for good, such as the last copy of a key. Keyferry must refuse such a command and name
// the loss, until a person repeats it with --accept-loss. This file checks that nothing is lost, and no protection ends, in any other way.

var (
	lossUnnamed    = kind{"a command takes the last working copy of a key, and nobody has named that loss", false}
	previewLacks   = kind{"the losses of a node lack a key that has no other working copy", true}
	tokenLost      = kind{"a token can no longer be opened, and nobody has named that loss", false}
	custodianLost  = kind{"a slot loses a custodian that it needs, and nobody has named that loss", true}
	protectionLost = kind{"a key loses a protection by an action that does not say so", false}
	earlierLock    = kind{"backups are good, but need a recovery code or card that was replaced", false}
)

var lossID = regexp.MustCompile(`--accept-loss ([0-9a-f]+-\d+)`)

// accepting repeats a command that was refused for a loss, as a person who accepts it. Commands that run together accept none.
func (w *world) accepting(args []string, command func(args []string) (string, error)) (string, error) {
	out, err := command(args)
	if !refused(err) || w.turn != nil {
		return out, err
	}
	id := lossID.FindStringSubmatch(err.Error())
	if id == nil {
		return out, err
	}
	w.named += " " + err.Error()
	w.reviews.accepted = true
	return command(append(slices.Clone(args), "--accept-loss", id[1]))
}

// copies returns the holders of a key whose tokens work.
func (w *world) copies(k *key) []*machine {
	return slices.DeleteFunc(w.holders(k), func(m *machine) bool { return m.failed(k.slot) })
}

// listedOnlyOn reports whether a person would see m as the only node with a key. For a token that has stayed closed since its return or its
// rollback, the person has only Keyferry's list, which may be out of date.
func (w *world) listedOnlyOn(m *machine, k *key) bool {
	r, _ := w.last.row(k)
	listed := slices.DeleteFunc(w.seated(k.slot), func(o *machine) bool {
		if o.unread[k.slot] {
			return !slices.Contains(r.Holders, o.name)
		}
		return !o.holds(k)
	})
	return slices.Equal(listed, []*machine{m})
}

// checkLosses: only a fault, a program or a person who has named the key takes its last working copy.
func (w *world) checkLosses(*view) error {
	for _, k := range w.keys {
		// The loss of the last copy is explained by a fault, by another program's deletion, by an expected order to destroy the key, or by
		// an accepted refusal that named the key.
		if k.usable() && k.hadCopy && len(w.copies(k)) == 0 && !w.faulted && !k.deleted && k.mayEnd == notEnded && !mentions(w.named, k) {
			return w.broken(lossUnnamed, "%s", k)
		}
	}
	return nil
}

// checkPreview: the losses of a node name each key that has its only working copy there.
func (w *world) checkPreview(m *machine) error {
	return w.eventually(func() error {
		var losses struct {
			Keys []struct{ Fingerprint string } `json:"backed_up"`
		}
		if err := w.other(m).get("/cluster/nodes/"+m.name+"/losses", &losses); err != nil {
			return err
		}
		for _, k := range w.keys {
			named := slices.Contains(losses.Keys, struct{ Fingerprint string }{k.fingerprint})
			if r, _ := w.last.row(k); k.usable() && !named && len(r.Holders) == len(w.holders(k)) && slices.Equal(w.copies(k), []*machine{m}) {
				return w.broken(previewLacks, "%s on %s", k, m.name)
			}
		}
		return nil
	})
}

var allUses = []string{"new-ca", "new-ocsp", "new-other", "ca", "ocsp", "other"}

// protections returns what a slot protects its keys with. The first word of each is its type.
func (s listedSlot) protections() (list []string) {
	if s.Domain.ID != "" {
		list = append(list, "domain")
	}
	if s.Isolated {
		list = append(list, "isolation")
	}
	if p := s.Partition; p.Accounts != "" && p.Accounts != "all" && !slices.Contains(p.Selected, staff) {
		list = append(list, "accounts without "+staff)
	}

	for _, use := range allUses {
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
func (w *world) checkProtections(v *view) error {
	for _, k := range w.keys {
		s, _ := v.slot(w.first(), k.slot)
		for _, p := range k.protections {
			if v.signs(k) && !k.ordered && !slices.Contains(s.protections(), p) {
				return w.broken(protectionLost, "%s had %q, and has %q", k, k.protections, s.protections())
			}
		}
	}
	return nil
}

// weaken records that a person has ended those protections of a slot that begin with a text.
func (w *world) weaken(slot, text string) {
	for _, k := range w.keys {
		if k.slot == slot {
			k.protections = slices.DeleteFunc(slices.Clone(k.protections), func(p string) bool { return strings.HasPrefix(p, text) })
		}
	}
}
