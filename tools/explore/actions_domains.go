package explore

import (
	"slices"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// In a history that begins with the step "with-domain", the second slot has a key domain.
const withDomain = "with-domain"

var domainActions = []action{
	{name: withDomain, when: func(w *world.World, _ world.Target) bool { return w.Domain }, run: func(*world.World, world.Target) error { return nil }},
	{name: "replace-domain", weight: 3, takes: aNode, ops: "HoldCeremony", when: wholeDomain, run: replaceDomain},
	{name: "delete-domain-key", weight: 3, takes: aNode, when: wholeDomain, run: deleteDomainKey},
	{name: "spare-code", weight: 4, takes: aNode, ops: "CreateSpareCode HoldCeremony", when: maySpare, run: createSpare},
	{name: "remove-spare-code", weight: 1, takes: aNode, ops: "HoldCeremony", run: removeSpare,
		when: func(w *world.World, t world.Target) bool { return maySpare(w, t) && len(w.Spares) > 0 }},
}

// wholeDomain reports whether the history has a key domain, and the domain's slot is open on all members.
func wholeDomain(w *world.World, _ world.Target) bool {
	return w.Domain && !slices.ContainsFunc(w.Members, func(m *world.Machine) bool { return !m.Open(world.SlotNames[1]) })
}

// joinDomain lets an open token join the key domain, if Keyferry says that it is outside. Keyferry has created the token, so the recovery
// code is enough.
func joinDomain(w *world.World, m *world.Machine, slot string) error {
	if !w.InDomain(slot) || !m.Open(slot) {
		return nil
	}
	var d struct{ Needs map[string]struct{} }
	if err := m.Get("/slots/"+slot+"/domain", &d); err != nil {
		return err
	}
	if _, outside := d.Needs["join"]; !outside {
		return nil
	}
	return ceremony(w, m, "join", w.Code)
}

// ceremony runs a command of "keyferry domains" that the history cannot go on without, so a refusal is a violation.
func ceremony(w *world.World, m *world.Machine, step, input string, flags ...string) error {
	_, err := w.Change(m, "domain."+step, input, append([]string{"domains", step, world.SlotNames[1]}, flags...)...)
	if world.Refused(err) {
		return w.Broken(remedyFails, "%v", err)
	}
	return err
}

func maySpare(w *world.World, t world.Target) bool {
	return w.Card == "" && wholeDomain(w, t)
}

// spareCheck returns the check value of the spare code that a node promises to accept, or "".
func spareCheck(m *world.Machine) (string, error) {
	var d struct{ Spare struct{ Check string } }
	err := m.Get("/slots/"+world.SlotNames[1]+"/domain", &d)
	return d.Spare.Check, err
}

func createSpare(w *world.World, t world.Target) error {
	code, err := w.WithApprovals(t.M, "domain.spare", func() (string, error) {
		return typeBack(w, t.M, []string{"domains", "spare", world.SlotNames[1]}, w.Code)
	})
	if err != nil {
		return err
	}
	if w.Spares == nil {
		w.Spares = map[string]string{}
	}
	check, err := spareCheck(t.M)
	w.Spares[check] = code
	w.Snapshot = nil
	return err
}

func removeSpare(w *world.World, t world.Target) error {
	w.Snapshot = nil
	_, err := w.Change(t.M, "domain.remove-spare", w.Code, "domains", "spare", "--remove", world.SlotNames[1], "--yes")
	return err
}

// relockDomain follows a new recovery code. If there is a spare code, it acts as if the previous one were lost.
func relockDomain(w *world.World, m *world.Machine, previous string) error {
	othersLeft, err := relockOfficers(w, m, previous)
	if err != nil || !w.Domain {
		return err
	}

	w.Snapshot = nil // the record does not say which code opens the domain
	if err := awaitAlert(w, m, "domain_locked"); err != nil {
		return err
	}

	if check, err := spareCheck(m); err != nil {
		return err
	} else if check != "" {
		return ceremony(w, m, "relock", w.Code+"\n"+w.Spares[check], "--spare")
	}

	input := w.Code
	if previous != w.Code {
		input += "\n" + previous
	}
	if len(w.Codes)%2 == 1 || othersLeft { // both ways get their turn
		return ceremony(w, m, "relock", input)
	}

	_, err = w.Change(m, "domain.relock", input, "backup", "change", "finish")
	if world.Refused(err) {
		return w.Broken(remedyFails, "%v", err)
	}
	return err
}

func replaceDomain(w *world.World, t world.Target) error {
	if _, err := w.Change(t.M, "domain.replace", w.Code, "domains", "replace", world.SlotNames[1], "--yes"); err != nil {
		return err
	}
	w.Snapshot = nil
	for _, m := range w.Others(t.M) {
		if err := rejoinDomain(w, m); err != nil {
			return err
		}
	}
	return nil
}

func deleteDomainKey(w *world.World, t world.Target) error {
	if _, err := asProgram(w, t.M, world.SlotNames[1], p11child.Call{Do: p11child.Distrust}); err != nil {
		return err
	}
	return rejoinDomain(w, t.M)
}

func rejoinDomain(w *world.World, m *world.Machine) error {
	if err := awaitAlert(w, m, "outside_domain"); err != nil {
		return err
	}
	return ceremony(w, m, "join", w.Code)
}
