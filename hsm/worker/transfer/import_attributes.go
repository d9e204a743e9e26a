// This file saves those attributes of an imported key that its module cannot store (tokens/attribute_files.go).

package transfer

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
)

// saveIncomingAttributes saves the subject and the rules of a key that is about to be imported.
func saveIncomingAttributes(w *tokens.Worker, tr *Transfer, k hsm.Incoming) error {
	return w.SaveAttributes(tr.Session, k.Key, func(p *tokens.SavedAttributes) {
		*p = tokens.SavedAttributes{
			Subject:     k.PublicStored.Subject,
			HasRules:    w.Profile.Terse,
			Rules:       k.Rules & tokens.ConstantRules,
			PublicRules: k.PublicStored.Rules & tokens.ConstantRules,
		}
	})
}

// saveAttributesAndImport imports a key. It saves the attributes first, so that no listing shows the key without them.
func saveAttributesAndImport(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) (hsm.Arrived, error) {
	if err := saveIncomingAttributes(w, tr, k); err != nil {
		return hsm.Arrived{}, err
	}
	if err := saveCheckValue(w, tr, k, challenge); err != nil {
		return hsm.Arrived{}, err
	}

	arrived, made, err := importOne(w, tr, k, challenge)
	for _, o := range made {
		if len(k.PublicStored.Subject) > 0 {
			// After a failure, a needless file stays, which does no harm.
			w.WithReadLock(func() error { return w.SaveSubject(tr.Session, o.Handle, k.Key) })
		}
	}
	return arrived, err
}
