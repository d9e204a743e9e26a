package explore

import (
	"crypto/sha256"
	"fmt"
	"slices"
)

var notRecorded = kind{"a signature of a client with a record is not in the audit log exactly once", true}

// recordActions switch the record of a client on for one step only, because the attempts after each step would reach its daily limit.
var recordActions = []action{
	{name: "record-uses", weight: 6, takes: seatOfKey | aClient, hows: []string{"", "kill"}, run: (*world).recordUses,
		when: func(w *world, t target) bool {
			c := w.clients[t.client]
			return w.program.records && c.inForce() && c.request == "" && !c.credential.usesModule() && c.names(t.k) && w.current(t.m, t.k) &&
				len(w.running()) == len(w.members)
		}},
}

// recordUses: each signature that the client gets has one record, also if its node is killed right afterwards.
func (w *world) recordUses(t target) error {
	if _, err := w.change(t.m, "signing.change", "", "clients", "change", t.client, "--record"); err != nil {
		return err
	}

	var signatures []string
	for range 3 {
		w.note("%s$ curl %s/api/v1/sign", t.client, t.m.name)
		if signature := t.m.sign(w.clients[t.client].credential.token, t.k.fingerprint); signature != nil { // its purpose may forbid that
			signatures = append(signatures, fmt.Sprintf("signature/%x", sha256.Sum256(signature)))
		}
	}

	if t.how != "" {
		if err := w.restart(t.how, t.m); err != nil {
			return err
		}
	}

	if err := w.eventually(func() error { return w.checkRecords(t, signatures) }); err != nil {
		return err
	}
	_, err := w.change(t.m, "signing.change", "", "clients", "change", t.client, "--record=false")
	return err
}

// checkRecords requires one entry for each of the signatures, which are named as the audit log names them.
func (w *world) checkRecords(t target, signatures []string) error {
	type entry struct{ Related string }
	var entries []entry
	if err := t.m.get("/audit?act=signing.use&client="+t.client, &entries); err != nil {
		return err
	}

	for _, signature := range signatures {
		if n := len(slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.Related != signature })); n != 1 {
			return w.broken(notRecorded, "%s of %s has %d entries", signature, t.client, n)
		}
	}
	return nil
}
