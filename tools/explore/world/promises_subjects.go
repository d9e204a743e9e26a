package world

var (
	subjectDiffers = Kind{"a private key lacks the subject that a client has set", true}
	SubjectHarms   = Kind{"a key is no longer present after a client has set its subject", false}
)

// checkSubjects: each open token that has a key has the subject that a client has set last. Later copies and certificates keep it.
func (w *World) checkSubjects(v *View) error {
	for _, k := range w.Keys {
		if k.Subject == "" || !k.Usable() {
			continue
		}

		for _, m := range w.Running() {
			h, has := v.tokens[Place{m.Name, k.Slot}][k.Fingerprint]
			if has && h.privateSubject != k.Subject {
				return w.Broken(subjectDiffers, "%s has %q on %s instead of %q", k, h.privateSubject, m.Name, k.Subject)
			}
		}
	}

	return nil
}

// ForgetSubjects is called when old copies of keys may come back. Each node follows a change only once, so they keep their earlier subjects.
func (r *Record) ForgetSubjects() {
	for _, k := range r.Keys {
		k.Subject = ""
	}
}
