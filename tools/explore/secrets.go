package explore

import (
	"slices"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// An AES key takes part in histories like a key pair. In place of a public key and a signature it has its proof: the bytes whose
// SHA-256 is its fingerprint (syncpkg/FORMAT.md). Only a program that can encrypt with the key can compute them.

// unfit has the actions that are not for a kind of key. HTTPS clients, and the one that is limited to a key, have no right for AES.
var unfit = map[string][]string{
	p11child.Symmetric: {"certify", "import-certificate", "program-certify", "client-certify", "set-purpose", "take-issuer-id", "move-label",
		"grant-key", "request-key", "replace-credential", "client-set-subject"},
	p11child.Frozen: {"rename-key", "client-rename", "program-rename", "take-issuer-id", "move-label", "client-set-subject"},
}

// forMasters has the only actions for a master escrow key.
var forMasters = []string{"remove-key", "destroy-key", "program-delete", "program-delete-everywhere", "decide-deletion", "confirm-loss", "accept-key",
	"restore-key", "remove-master"}

// fits reports whether an action is for the kind of key that a step has or creates.
func fits(w *world.World, t world.Target) bool {
	if t.How == p11child.Wrapping || t.How == p11child.Symmetric || t.How == p11child.Frozen {
		return true
	}
	if t.K != nil && t.K.Kind == p11child.Master {
		return slices.Contains(forMasters, t.Action)
	}
	return t.K == nil || !slices.Contains(unfit[t.K.Kind], t.Action)
}
