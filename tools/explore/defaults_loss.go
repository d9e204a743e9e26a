package explore

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

const loseMachine = "lose-machine"

var confirmedKeyLost = world.Kind{Name: "the loss of one machine takes a key that \"keyferry wait\" has confirmed"}

func confirmedKeys(w *world.World) []*world.Key {
	return slices.DeleteFunc(slices.Clone(w.Keys), func(k *world.Key) bool { return !k.Confirmed })
}

// loseOneMachine destroys a machine with its disk and its HSM, and requires that each confirmed key signs on another one. The keys then
// have fewer copies, and need a new confirmation.
func loseOneMachine(w *world.World, t world.Target) error {
	w.Note("%s is lost, with its disk and its HSM.", t.Node)
	lose(w, t.M)
	if err := os.RemoveAll(t.M.Dir); err != nil {
		return err
	}

	if err := continueWithout(w, t.Node); err != nil {
		return fmt.Errorf("the cluster does not continue without %s: %v", t.Node, err)
	}

	for _, k := range confirmedKeys(w) {
		if err := w.Eventually(func() error { return signsSomewhere(w, k) }); err != nil {
			return err
		}
		k.Confirmed = false
	}
	return nil
}

// continueWithout starts the remaining members, and takes a lost node out of their cluster.
func continueWithout(w *world.World, lost string) error {
	for _, m := range w.Members {
		if m.Running() {
			continue
		}
		if err := w.Start(m); err != nil {
			return err
		}
	}

	if len(w.Members) == 1 {
		return forceToContinue(w, w.First())
	}

	err := w.Eventually(func() error { // the lost node may have been the leader
		_, err := w.Change(w.First(), "", "", "nodes", "remove", lost, "--yes")
		return err
	})
	if err != nil {
		return err
	}
	return awaitMember(w, w.First())
}

// signsSomewhere requires that a member signs with a key, after a person has activated its slot there if necessary.
func signsSomewhere(w *world.World, k *world.Key) error {
	var failures []error
	for _, m := range w.Members {
		_, activation := w.Run(m, world.SlotCode+"\n", "slots", "activate", k.Slot)
		for _, purpose := range [][]string{{"--purpose", "ca", "--name", k.Label}, {"--purpose", "tls", "--host", "www.example.test"}} {
			err := signOwnRequest(w, m, k, purpose)
			if err == nil {
				return nil
			}
			failures = append(failures, err)
		}
		failures = append(failures, activation)
	}

	return w.Broken(confirmedKeyLost, "%s: %v", k, errors.Join(failures...))
}

// signOwnRequest has a node sign a certificate request with a key, and verifies it.
func signOwnRequest(w *world.World, m *world.Machine, k *world.Key, flags []string) error {
	out, err := w.Run(m, "", slices.Concat([]string{"keys", "request", k.Slot, k.Label}, flags)...)
	if err != nil {
		return err
	}

	block, _ := pem.Decode([]byte(out))
	if block == nil {
		return fmt.Errorf("%s has printed no request", m.Name)
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return err
	}

	if world.Digest(request.RawSubjectPublicKeyInfo) != k.Fingerprint {
		return fmt.Errorf("%s has signed with another key", m.Name)
	}
	return request.CheckSignature()
}
