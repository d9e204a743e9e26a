package explore

import "github.com/keyferry/keyferry/tools/explore/world"

var purposeChanged = world.Kind{Name: "a placeholder changes the purpose of its key"}

// placeholderActions give a key the certificate that only lets Java find it. The actions that store a real one replace it.
var placeholderActions = []action{
	{name: "create-placeholder", weight: 3, takes: seatOfKey, ops: "CreateCertificate", run: createPlaceholder,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && t.K.Certs == ""
		}},
}

// createPlaceholder compares the purpose once the cluster has settled, because the report of each node could change it.
func createPlaceholder(w *world.World, t world.Target) error {
	var before, after struct{ Use string }
	path := "/slots/" + t.Slot + "/key/" + t.K.Fingerprint
	if err := t.M.Get(path, &before); err != nil {
		return err
	}

	var made struct{ Chain []struct{ SHA256 string } }
	if err := w.ChangeInto(&made, t.M, "certificate.issue", "", "keys", "certify", t.Slot, t.K.Fingerprint[:16], "--placeholder"); err != nil {
		return err
	}
	t.K.Placeholder = made.Chain[0].SHA256
	t.K.Certs = t.K.Placeholder

	if err := w.Settle(); err != nil {
		return err
	}
	if err := t.M.Get(path, &after); err != nil || after == before {
		return err
	}
	return w.Broken(purposeChanged, "%s was for %s, and is now for %s", t.K, before.Use, after.Use)
}
