// This file decides which purpose, such as CA or OCSP, is reported for a private key. A token does not store purposes, so they follow
// from the key's certificates, or from what the key was created for.

package inventory

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// An intention is the purpose that a key was created or imported for.
type intention struct {
	kind     string
	reported map[string]bool // the slots in which the cluster has the purpose; a person may change it afterwards
}

// Intend sets the purpose of a new key that has no certificate. The next scan reports it, and the cluster remembers it.
func (k *Keys) Intend(fingerprint, kind string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.intended[fingerprint] = intention{kind, map[string]bool{}}
}

// intendedFor returns the purpose from Intend that the cluster does not have yet, or "".
func (k *Keys) intendedFor(label, fingerprint string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	in := k.intended[fingerprint]
	if in.reported[label] {
		return ""
	}
	return in.kind
}

// markIntended notes which purposes from Intend the cluster has recorded in a slot.
func (k *Keys) markIntended(label string) {
	listed := k.h.State().Keys[label][k.h.Name()].List()
	k.mu.Lock()
	defer k.mu.Unlock()
	for fp, in := range k.intended {
		if h, has := listed.Lookup(fp); has && !h.Guessed && keyforms.Stricter(h.Use, in.kind) == h.Use {
			in.reported[label] = true
		}
	}
}

// withPurpose returns a key with the purpose to report: that of its certificates or, if they do not decide it, that from Intend.
// Without either, the cluster keeps the purpose that it knows, or guesses one.
func (k *Keys) withPurpose(s *state.State, label string, h model.Held, undecided bool) model.Held {
	if h.Class != model.PrivateKey {
		return h
	}

	certified := h.Certificates > 0 && (!undecided || h.Use != "")
	intended := ""
	if !certified {
		intended = k.intendedFor(label, h.Fingerprint)
		h.Use = keyforms.Stricter("", intended)
	}

	carried := ""
	if !s.Keys[label][k.h.Name()].List().Has(h.Fingerprint) && k.Carried != nil && s.LastKnown(label, "", h.Fingerprint).Fingerprint == "" {
		carried = k.Carried(label, h.Fingerprint)
		h.Use = keyforms.Stricter(h.Use, carried)
	}

	h.Guessed = !certified && intended == "" && carried == ""
	return h
}
