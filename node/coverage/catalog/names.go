package catalog

import (
	"encoding/hex"
	"regexp"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// The state has the last label and ID of each key, so a restore can give them to a key from an earlier backup. It has only digests of
// certificates, so those must be in the backup.

// altered matches the escapes and the mark with which the state lists labels that are not printable or are too long.
var altered = regexp.MustCompile(`\\[xuU][0-9a-f]{2}|… sha256:[0-9a-f]{32}$`)

// areExact reports whether the state has a label and an ID as the token has them.
func areExact(label, id string) bool {
	_, err := hex.DecodeString(id)
	return err == nil && !altered.MatchString(label)
}

// Renames reports whether a restore gives the last names to a key from a backup. A device that exports keys under its owner's wrapping key
// wraps their names too.
func Renames(l model.LatestCopy, m backup.Manifest, slot string) bool {
	return l.Label != "" && !slices.ContainsFunc(m.Parts, func(p backup.Part) bool { return p.Slot == slot && p.Under != "" })
}

// RestoresLatest reports whether a key comes back from a backup as its lost cluster had it last: the backup has it like that, or only under
// earlier names. then is the state in the backup.
func RestoresLatest(l model.LatestCopy, m backup.Manifest, then *state.State, slot, fingerprint string) bool {
	if IsLatest(l, m, then, slot, fingerprint) {
		return true
	}

	h := then.Keys[slot][m.Node].List().Get(fingerprint)
	renamed := h.Label != l.Label || h.ID != l.ID
	return Renames(l, m, slot) && h.Certs == l.Certs && (renamed || h.Certs == "") // otherwise a certificate may have another label
}
