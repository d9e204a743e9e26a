package explore

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var notRecorded = world.Kind{Name: "a signature of a client with a record is not in the audit log exactly once", Tolerable: true}

// recordActions switch the record of a client on for one step only, because the attempts after each step would reach its daily limit.
var recordActions = []action{
	{name: "record-uses", weight: 6, takes: seatOfKey | aClient, hows: []string{"", "kill"}, run: recordUses,
		when: func(w *world.World, t world.Target) bool {
			c := w.Clients[t.Client]
			return c.InForce() && c.Request == "" && !c.Credential.UsesModule() && c.Names(t.K) && w.Current(t.M, t.K) &&
				len(w.Running()) == len(w.Members)
		}},
}

// recordUses: each signature that the client gets has one record, also if its node is killed right afterwards.
func recordUses(w *world.World, t world.Target) error {
	if _, err := w.Change(t.M, "signing.change", "", "clients", "change", t.Client, "--record"); err != nil {
		return err
	}

	var signatures []string
	for range 3 {
		w.Note("%s$ curl %s/api/v1/sign", t.Client, t.M.Name)
		if signature := t.M.Sign(w.Clients[t.Client].Credential.Token, t.K.Fingerprint); signature != nil { // its purpose may forbid that
			signatures = append(signatures, fmt.Sprintf("signature/%x", sha256.Sum256(signature)))
		}
	}

	if t.How != "" {
		if err := restart(w, t.How, t.M); err != nil {
			return err
		}
	}

	if err := w.Eventually(func() error { return checkRecords(w, t, signatures) }); err != nil {
		return err
	}
	_, err := w.Change(t.M, "signing.change", "", "clients", "change", t.Client, "--record=false")
	return err
}

// checkRecords requires one entry for each of the signatures, which are named as the audit log names them.
func checkRecords(w *world.World, t world.Target, signatures []string) error {
	type entry struct{ Related string }
	var entries []entry
	if err := t.M.Get("/audit?act=signing.use&client="+t.Client, &entries); err != nil {
		return err
	}

	for _, signature := range signatures {
		if n := len(slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.Related != signature })); n != 1 {
			return w.Broken(notRecorded, "%s of %s has %d entries", signature, t.Client, n)
		}
	}
	return nil
}
