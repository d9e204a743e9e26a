package coverage

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
)

// Values of Wrapping.Relay, which describes the admin token that helps to back up a token without ECDH: see package rewrap.
// It is empty for an admin token in an HSM that has not refused.
const (
	RelaySoftware = "software"
	RelayRefused  = "refused" // in the last backup
)

// NeedsRelay reports whether a token wraps keys only by RSA.
func NeedsRelay(w cluster.Wrapping) bool {
	sends := Schemes(w.Sends)
	return len(sends) > 0 && !slices.Contains(sends, hsm.Scheme)
}

// FailsTrial reports whether a token that wraps keys only by RSA unwraps none, so that no key passes its test for a backup.
func FailsTrial(w cluster.Wrapping) bool { return NeedsRelay(w) && w.Opens == noScheme }

// ThroughSoftware returns the nodes whose backups pass the package keys of a token with level 2 or 3 through software.
func ThroughSoftware(slot cluster.Slot) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool {
		return slot.Seats[node].Level <= cluster.LevelSoftware || slot.Seats[node].Relay != RelaySoftware
	})
}
