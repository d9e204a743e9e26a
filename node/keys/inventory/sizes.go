// This file supplies the sizes of imported secret keys. SoftHSM does not tell the size of a secret key that it has unwrapped, so a
// node takes the size from the package, and repeats it in later reports.

package inventory

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// ExpectType notes the type and size of a secret key that is about to be imported, such as "AES 256".
func (k *Keys) ExpectType(fingerprint, kind string) { k.types.Store(fingerprint, kind) }

// withSize returns a key with its size, if the token does not tell that and it is known.
func (k *Keys) withSize(s *state.State, label string, h model.Held) model.Held {
	if h.Class != model.SecretKey {
		return h
	}
	take := func(kind string) {
		if strings.HasPrefix(kind, h.Type+" ") {
			h.Type = kind
		}
	}
	take(s.Keys[label][k.h.Name()].List().Get(h.Fingerprint).Type)
	if kind, imported := k.types.Load(h.Fingerprint); imported {
		take(kind.(string))
	}
	return h
}
