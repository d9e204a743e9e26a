package explore

import (
	"slices"
)

// In a history that begins with the step "with-domain", the second slot has a key domain.
const withDomain = "with-domain"

var keyTaken = kind{"the code of a slot takes a key out of its domain", false}

var domainActions = []action{
	{name: withDomain, when: func(w *world, _ target) bool { return w.domain }, run: func(*world, target) error { return nil }},
	{name: "replace-domain", weight: 3, takes: aNode, ops: "HoldCeremony", when: wholeDomain, run: (*world).replaceDomain},
	{name: "delete-domain-key", weight: 3, takes: aNode, when: wholeDomain, run: (*world).deleteDomainKey},
	{name: "spare-code", weight: 4, takes: aNode, ops: "CreateSpareCode HoldCeremony", when: maySpare, run: (*world).createSpare},
	{name: "remove-spare-code", weight: 1, takes: aNode, ops: "HoldCeremony", run: (*world).removeSpare,
		when: func(w *world, t target) bool { return maySpare(w, t) && len(w.spares) > 0 }},
}

func (w *world) inDomain(slot string) bool { return w.domain && slot == slotNames[1] }

// wholeDomain reports whether the history has a key domain, and the domain's slot is open on all members.
func wholeDomain(w *world, _ target) bool {
	return w.domain && !slices.ContainsFunc(w.members, func(m *machine) bool { return !m.open(slotNames[1]) })
}

// joinDomain lets an open token join the key domain, if Keyferry says that it is outside. Keyferry has created the token, so the recovery
// code is enough.
func (w *world) joinDomain(m *machine, slot string) error {
	if !w.inDomain(slot) || !m.open(slot) {
		return nil
	}
	var d struct{ Needs map[string]struct{} }
	if err := m.get("/slots/"+slot+"/domain", &d); err != nil {
		return err
	}
	if _, outside := d.Needs["join"]; !outside {
		return nil
	}
	return w.ceremony(m, "join", w.code)
}

// ceremony runs a command of "keyferry domains" that the history cannot go on without, so a refusal is a violation.
func (w *world) ceremony(m *machine, step, input string, flags ...string) error {
	_, err := w.change(m, "domain."+step, input, append([]string{"domains", step, slotNames[1]}, flags...)...)
	if refused(err) {
		return w.broken(remedyFails, "%v", err)
	}
	return err
}

func maySpare(w *world, t target) bool { return w.program.spares && w.card == "" && wholeDomain(w, t) }

// spareCheck returns the check value of the spare code that a node promises to accept, or "".
func spareCheck(m *machine) (string, error) {
	var d struct{ Spare struct{ Check string } }
	err := m.get("/slots/"+slotNames[1]+"/domain", &d)
	return d.Spare.Check, err
}

func (w *world) createSpare(t target) error {
	code, err := w.withApprovals(t.m, "domain.spare", func() (string, error) {
		return w.typeBack(t.m, []string{"domains", "spare", slotNames[1]}, w.code)
	})
	if err != nil {
		return err
	}
	if w.spares == nil {
		w.spares = map[string]string{}
	}
	check, err := spareCheck(t.m)
	w.spares[check] = code
	w.snapshot = nil
	return err
}

func (w *world) removeSpare(t target) error {
	w.snapshot = nil
	_, err := w.change(t.m, "domain.remove-spare", w.code, "domains", "spare", "--remove", slotNames[1], "--yes")
	return err
}

// relockDomain follows a new recovery code. If there is a spare code, it acts as if the previous one were lost.
func (w *world) relockDomain(m *machine, previous string) error {
	if !w.domain {
		return nil
	}

	w.snapshot = nil // the record does not say which code opens the domain
	if err := w.awaitAlert(m, "domain_locked"); err != nil {
		return err
	}

	if check, err := spareCheck(m); err != nil {
		return err
	} else if check != "" {
		return w.ceremony(m, "relock", w.code+"\n"+w.spares[check], "--spare")
	}

	input := w.code
	if previous != w.code {
		input += "\n" + previous
	}
	if !w.program.carries || len(w.codes)%2 == 1 { // both ways get their turn
		return w.ceremony(m, "relock", input)
	}

	_, err := w.change(m, "domain.relock", input, "backup", "change", "finish")
	if refused(err) {
		return w.broken(remedyFails, "%v", err)
	}
	return err
}

func (w *world) replaceDomain(t target) error {
	if _, err := w.change(t.m, "domain.replace", w.code, "domains", "replace", slotNames[1], "--yes"); err != nil {
		return err
	}
	w.snapshot = nil
	for _, m := range w.others(t.m) {
		if err := w.rejoinDomain(m); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) deleteDomainKey(t target) error {
	if _, err := w.asProgram(t.m, slotNames[1], call{Do: distrust}); err != nil {
		return err
	}
	return w.rejoinDomain(t.m)
}

func (w *world) rejoinDomain(m *machine) error {
	if err := w.awaitAlert(m, "outside_domain"); err != nil {
		return err
	}
	return w.ceremony(m, "join", w.code)
}

// checkDomain: the code takes no key out of a domain. It takes those of the other slot, so that a failure means something.
func (w *world) checkDomain(v *view) error {
	for at, t := range v.tokens {
		for _, k := range w.keys {
			switch h, has := t[k.fingerprint]; {
			case !has || k.slot != at.slot || k.kind == symmetric: // domains do not protect it
			case w.inDomain(k.slot) && h.taken:
				return w.broken(keyTaken, "%s on %s", k, at.node)
			case !w.inDomain(k.slot) && !k.stays() && !h.taken:
				return w.broken(notSettled, "the explorer cannot take %s on %s, which nothing protects", k, at.node)
			}
		}
	}
	return nil
}
