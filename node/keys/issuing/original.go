// This file imports the original file of a key that a slot has, but that no node can copy. The file goes into a token that lacks the key,
// from which the key is then copied and backed up as usual. A token that has the key is never changed: a second object with its names
// would break programs such as Java, and replacing the object would end their sessions.

package issuing

import (
	"bytes"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/issuers"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// uncopyable returns the record of a key if some nodes have it, and none of them can copy it.
func uncopyable(s *state.State, slot, fingerprint string) (model.Held, bool) {
	nodes := holders(s, slot, fingerprint)
	canCopy := func(node string) bool { return s.Keys[slot][node].List().Get(fingerprint).Obstacle == "" }
	if len(nodes) == 0 || slices.ContainsFunc(nodes, canCopy) || s.Slots[slot].Sync.Mode == model.ByDevice {
		return model.Held{}, false
	}
	return s.Keys[slot][nodes[0]].List().Get(fingerprint), true
}

// originalOf is uncopyable for the key pair with a public key, which may be nil.
func (i *Issuing) originalOf(slot string, public []byte) (model.Held, bool) {
	if len(public) == 0 {
		return model.Held{}, false
	}
	return uncopyable(i.h.State(), slot, keyforms.Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: public}))
}

// takersOf returns the nodes whose tokens lack a key, and can get it from its file now.
func takersOf(s *state.State, label, fingerprint string) []string {
	slot := s.Slots[label]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool {
		_, removed := s.Keys[label][node].Gone[fingerprint]
		return removed || s.Keys[label][node].List().Has(fingerprint) || slot.Seats[node].State != model.Active || !slot.Takes(node)
	})
}

// noTaker explains what to do if takersOf finds no node.
const noTaker = "the file needs an active token of the slot that lacks the key, and there is none: " +
	"create or activate the slot on another node, or import the file into another slot"

// publicUsages has the usages of a public key that go with those of its private key, besides verifying.
var publicUsages = map[hsm.Usage]hsm.Usage{
	hsm.UseDecrypt:     hsm.UseEncrypt,
	hsm.UseUnwrap:      hsm.UseWrap,
	hsm.UseSignRecover: hsm.UseVerifyRecover,
}

// asOriginal gives a key from a file the names and usages that the slot has for it. n is what the user has asked for.
func (i *Issuing) asOriginal(slot string, held model.Held, key hsm.Key, n NewKey) (hsm.Key, error) {
	s := i.h.State()
	if s.Keys[slot][i.h.Name()].List().Has(held.Fingerprint) {
		return key, refuseOnHolder(s, slot, held, n)
	}

	if n.Label != "" && n.Label != held.Label {
		return key, fieldError{"label", acts.Refuse("slot %q has this key with the label %q, which its copies get too: use that label", slot, held.Label)}
	}
	if n.ID != "" && !strings.EqualFold(n.ID, held.ID) {
		return key, idError{acts.Refuse("slot %q has this key with the ID %q, which its copies get too: leave out the ID", slot, held.ID)}
	}

	var exact bool
	if key.ID, key.Label, exact = exactNames(held); !exact {
		return key, acts.Refuse("the cluster knows only the start of the label or ID of the key %q: give it shorter ones first", held.Label)
	}
	key.PublicStored = hsm.Stored{ID: key.ID, Label: key.Label}

	details := coverage.KeyDetails{Copies: []coverage.KeyCopy{{Held: held}}}
	if usage, known := details.Usage(); known {
		key.Usage = usage
	}
	for private, public := range publicUsages {
		if key.Usage&private != 0 {
			key.PublicUsage |= public
		}
	}
	return key, nil
}

// refuseOnHolder says where the file of a key must go instead of this node, which has the key.
func refuseOnHolder(s *state.State, slot string, held model.Held, n NewKey) error {
	advice := noTaker
	if takers := takersOf(s, slot, held.Fingerprint); len(takers) > 0 {
		advice = "import the file on a node that lacks the key, such as " + takers[0]
	}

	refusal := acts.Refuse("this key is already in slot %q, with the label %q. It cannot be copied from there, so %s", slot, held.Label, advice)
	if n.Label == held.Label {
		return acts.Because(acts.KeyImported, refusal)
	}
	return refusal
}

// exactNames returns CKA_ID and CKA_LABEL of a key. Its record has a label for display, which may be escaped, shortened, or that of a
// certificate, so the digests in its entry decide.
func exactNames(held model.Held) (id []byte, label string, exact bool) {
	id, err := hex.DecodeString(held.ID)
	if err != nil {
		return nil, "", false
	}

	candidates := []string{held.Label, ""}
	if unescaped, err := strconv.Unquote(`"` + held.Label + `"`); err == nil {
		candidates = append(candidates, unescaped)
	}

	want := held.Entry.Decode()
	for _, label := range candidates {
		got := entries.Of(hsm.Key{ID: id, Label: label}, nil)
		if got.ID.Digest == want.ID.Digest && got.Label.Digest == want.Label.Digest {
			return id, label, true
		}
	}
	return nil, "", false
}

// checkOriginalNames is checkNamesFree for an original. Its names are already in use on other nodes, so only the objects of this token
// count, by the same rule as for a copy in a package.
func (i *Issuing) checkOriginalNames(objects hsm.Objects, spec hsm.KeySpec, public []byte) error {
	for _, k := range objects.Keys {
		sameID := len(spec.ID) > 0 && bytes.Equal(k.ID, spec.ID)
		mayShareLabel := len(spec.ID) > 0 && model.MayShareLabel(string(k.Class), hex.EncodeToString(k.ID))
		if sameID || (k.Label == spec.Label && !mayShareLabel) {
			return acts.Refuse("on %s, the key %s has the label or ID of this key: rename it first", i.h.Name(), k.Name())
		}
	}

	if err := issuers.CheckID(objects.Certificates, public, spec.ID); err != nil {
		return acts.Refusing(err)
	}
	return nil
}
