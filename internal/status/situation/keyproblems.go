package situation

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Stuck lists the keys that cannot travel to nodes that lack them, and that nobody has accepted.
func (v *Situation) Stuck() (list []coverage.KeyCoverage) {
	for _, k := range v.Coverage {
		if k.Stuck() {
			list = append(list, k)
		}
	}
	return list
}

// StuckProblems tell of keys for which there is a decision to take, and nothing else to do.
func (v *Situation) StuckProblems() []Problem {
	keys := v.Stuck()
	if len(keys) == 0 {
		return nil
	}
	const remedy = "No package can copy %s to other nodes, and if the HSM fails without a backup, %s. Accept that %s there, or create a new key that can be copied and use it instead."
	if len(keys) == 1 {
		k := keys[0]
		return []Problem{{keysStuck.of("", ""), Warn, fmt.Sprintf("The key %s cannot be copied from %s.", KeyName(k.Key), words.And(k.Holders)), fmt.Sprintf(remedy, "it", "it is lost", "it stays"), paths.Key(k.Slot, k.Key.Fingerprint), "Decide"}}
	}
	return []Problem{{keysStuck.of("", ""), Warn, fmt.Sprintf("%s cannot be copied to other nodes.", words.Plural(len(keys), "key")), fmt.Sprintf(remedy, "them", "they are lost", "they stay"), KeyFilter{Show: showStuck}.Path("/coverage"), "Show keys"}}
}

// CertificateProblems are certificates that expire, and keys that have none yet.
func (v *Situation) CertificateProblems() []Problem {
	var list []Problem
	var waiting []string
	path := ""
	for _, t := range v.Tasks {
		if t.Ends.IsZero() {
			waiting, path = append(waiting, t.Label), paths.Certificate(t.Slot, t.Fingerprint)
			continue
		}
		severity, verb := Warn, "expires"
		if v.Now.After(t.Ends) {
			severity, verb = Bad, "expired"
		}
		list = append(list, Problem{certificateExpires.of("", t.Slot, t.Fingerprint), severity, fmt.Sprintf("The certificate of key %s in slot %s %s %s.", t.Label, t.Slot, verb, words.Relative(t.Ends, v.Now)),
			"Programs reject it once it has expired. Renew it on its page, with the same key.", paths.Certificate(t.Slot, t.Fingerprint), "Renew certificate"})
	}
	switch {
	case len(waiting) == 1:
		list = append(list, Problem{certificateLacking.of("", ""), Info, fmt.Sprintf("Key %s has no certificate yet.", waiting[0]), "Create its certificate, or import it when the CA has signed it.", path, "Add certificate"})
	case len(waiting) > 1:
		names := waiting[:min(len(waiting), 5)]
		if more := len(waiting) - len(names); more > 0 {
			names = append(slices.Clone(names), strconv.Itoa(more)+" more")
		}
		list = append(list, Problem{certificateLacking.of("", ""), Info, fmt.Sprintf("%s have no certificate yet: %s.", words.Plural(len(waiting), "key"), words.And(names)), "Create the certificates, or import them when the CA has signed them.", "/certificates?show=needed", "Show keys"})
	}
	return list
}

// TasksOf are those of one slot, or of one key in it.
func (v *Situation) TasksOf(slot, fingerprint string) []issuing.Task {
	return slices.DeleteFunc(slices.Clone(v.Tasks), func(t issuing.Task) bool { return t.Slot != slot || fingerprint != "" && t.Fingerprint != fingerprint })
}

// destructionProblems: a node that still has a key which is to be destroyed is a problem until it has not.
func (v *Situation) destructionProblems() []Problem {
	open, on := 0, map[string]bool{}
	for _, d := range coverage.Destructions(v.State) {
		if d.Open() == 0 {
			continue
		}
		open++
		for name, n := range d.Nodes {
			if n.Time.IsZero() {
				on[name] = true
			}
		}
	}
	if open == 0 {
		return nil
	}
	return []Problem{{destructionOpen.of("", ""), Warn, fmt.Sprintf("%s ordered to be destroyed %s still on %s.", words.Plural(open, "key"), words.Are(open), words.And(slices.Sorted(maps.Keys(on)))),
		"A node destroys its copy once its slot is active.", "/coverage/destroyed", "Show keys"}}
}

// guestProblems are the tokens that get no keys until somebody has decided about them.
func (v *Situation) guestProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, g := range slots.Guests(v.State, label) {
			if g.Custodians {
				list = append(list, Problem{notAdmitted.of(g.Node, label), Warn, fmt.Sprintf("Slot %s on %s waits for its custodians.", label, g.Node),
					"It gets no keys until they have taken part under Activation, which gives the new token their shared code.", paths.Slot(label) + "/custody", "Show custodians"})
				continue
			}
			list = append(list, Problem{notAdmitted.of(g.Node, label), Warn, fmt.Sprintf("%s has not been admitted to slot %s yet.", g.Node, label),
				"The keys of this slot are guarded. They are copied there only after a security officer has admitted the node, on the slot’s page or with keyferry slots admit.", paths.Slot(label) + "#guests", "Show slot"})
		}
	}
	return list
}
