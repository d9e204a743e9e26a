package explore

var purposeChanged = kind{"a placeholder changes the purpose of its key", false}

// placeholderActions give a key the certificate that only lets Java find it. The actions that store a real one replace it.
var placeholderActions = []action{
	{name: "create-placeholder", weight: 3, takes: seatOfKey, ops: "CreateCertificate", run: (*world).createPlaceholder,
		when: func(w *world, t target) bool { return w.program.placeholders && isCurrent(w, t) && t.k.certs == "" }},
}

func (k *key) hasRealCertificate() bool { return k.certs != "" && k.certs != k.placeholder }

// createPlaceholder compares the purpose once the cluster has settled, because the report of each node could change it.
func (w *world) createPlaceholder(t target) error {
	var before, after struct{ Use string }
	path := "/slots/" + t.slot + "/key/" + t.k.fingerprint
	if err := t.m.get(path, &before); err != nil {
		return err
	}

	var made struct{ Chain []struct{ SHA256 string } }
	if err := w.changeInto(&made, t.m, "certificate.issue", "", "keys", "certify", t.slot, t.k.fingerprint[:16], "--placeholder"); err != nil {
		return err
	}
	t.k.placeholder = made.Chain[0].SHA256
	t.k.certs = t.k.placeholder

	if err := w.settle(); err != nil {
		return err
	}
	if err := t.m.get(path, &after); err != nil || after == before {
		return err
	}
	return w.broken(purposeChanged, "%s was for %s, and is now for %s", t.k, before.Use, after.Use)
}
