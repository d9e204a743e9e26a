package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/selftests"
)

// HSMs wrap keys in different ways (hsm.Schemes). A seat reports the schemes that its token can use, and the source takes the
// first that both support. An empty value means ECDH alone.

// Values that a seat reports in place of schemes.
const (
	Untested = "untested" // the self-test has not ended yet
	noScheme = "none"
)

// TellSchemes encodes the schemes that a token can use in one direction, for its seat.
func TellSchemes(can []string) string {
	switch {
	case len(can) == 0:
		return noScheme
	case len(can) == 1 && can[0] == hsm.Scheme:
		return ""
	}
	return strings.Join(can, " ")
}

func splitSchemes(schemes string) []string {
	if schemes == "" {
		return []string{hsm.Scheme}
	}
	return strings.Fields(schemes)
}

// Scheme returns the scheme for keys from one node of a slot to another, or "" if there is none.
func Scheme(slot model.Slot, from, to string) string {
	sends := splitSchemes(slot.Seats[from].Sends)
	opens := splitSchemes(slot.Seats[to].Opens)
	if slot.HasWrappingKey(from) && slot.HasWrappingKey(to) && !mayShareScheme(slot, from, to) {
		return hsm.SchemeOwner
	}
	if slot.Seats[to].ReceiverRSA == "" { // it is just being created
		opens = slices.DeleteFunc(opens, byRSA)
	}
	return hsm.CommonScheme(sends, opens)
}

// byRSA reports whether a receiver needs an RSA key for a scheme.
func byRSA(scheme string) bool { return hsm.TransportScheme(scheme) == hsm.SchemeRSA }

// mixedSchemes reports whether the scheme must be determined for each pair of nodes.
func mixedSchemes(slot model.Slot) bool {
	for _, seat := range slot.Seats {
		if seat.Sends != "" || seat.Opens != "" {
			return true
		}
	}
	return false
}

// NeedsRSA reports whether some node of a slot can send keys to another by RSA only.
func NeedsRSA(slot model.Slot, to string) bool {
	opens := splitSchemes(slot.Seats[to].Opens)
	for node, seat := range slot.Seats {
		if node != to && byRSA(hsm.CommonScheme(splitSchemes(seat.Sends), opens)) {
			return true
		}
	}
	return false
}

// MayLackECDH reports whether another node of a slot copies keys only by RSA, or is not tested yet.
func MayLackECDH(slot model.Slot, except string) bool {
	lacks := func(schemes string) bool {
		return schemes != "" && schemes != noScheme && !slices.Contains(splitSchemes(schemes), hsm.Scheme)
	}
	for node, seat := range slot.Seats {
		if node != except && (lacks(seat.Sends) || lacks(seat.Opens)) {
			return true
		}
	}
	return false
}

// Schemes returns the schemes in Sends or Opens of a seat; nil while its token is being tested.
func Schemes(ofSeat string) []string {
	switch ofSeat {
	case Untested:
		return nil
	case noScheme:
		return []string{}
	}
	return splitSchemes(ofSeat)
}

// ForBackups reports whether the token of a seat can wrap keys for backups and escrow. One that is not tested yet may try.
func ForBackups(seat model.Seat) bool { return seat.Sends != noScheme }

// BacksUp reports whether a node can put the keys of a slot into its backups.
func BacksUp(s *state.State, slot, node string) bool {
	seat := s.Slots[slot].Seats[node]
	return BackupUnder(s.Slots[slot], node).ID != "" || ForBackups(seat)
}

// schemeNames are the display names of the schemes.
var schemeNames = map[string]string{hsm.Scheme: "ECDH", hsm.SchemeRSA: "RSA-OAEP with SHA-256", hsm.SchemeWhole: "CKM_RSA_AES_KEY_WRAP"}

// NoScheme returns why keys cannot be sent from one node of a slot to another, with the remedy, or "" if they can.
func NoScheme(slot model.Slot, from, to string) string {
	if Scheme(slot, from, to) != "" {
		return ""
	}

	sends := slot.Seats[from].Sends
	opens := slot.Seats[to].Opens
	switch {
	case sends == Untested:
		return fmt.Sprintf("the HSM of %s is being tested", from)
	case opens == Untested:
		return fmt.Sprintf("the HSM of %s is being tested", to)
	case !mayShareScheme(slot, from, to) && NoWrappingKey(slot, from, to) != "":
		return NoWrappingKey(slot, from, to)
	case sends == noScheme:
		return fmt.Sprintf("the HSM of %s does not wrap keys for others", from)
	case opens == noScheme:
		return fmt.Sprintf("the HSM of %s does not unwrap keys of others", to)
	case hsm.CommonScheme(splitSchemes(sends), splitSchemes(opens)) != "":
		return fmt.Sprintf("%s is creating the key to receive them with", to)
	}

	return fmt.Sprintf("the HSM of %s wraps keys by %s only, and that of %s unwraps them by %s only. "+
		"Allow the same mechanism on both, or add a node whose HSM can use both ways: keys then go through it",
		from, schemeNames[splitSchemes(sends)[0]], to, schemeNames[splitSchemes(opens)[0]])
}

// Settling reports whether it will be known within seconds how keys get from one node of a slot to another: an HSM is being
// tested, or creates the key to receive them with.
func Settling(slot model.Slot, from, to string) bool {
	return Scheme(slot, from, to) == "" && mayShareScheme(slot, from, to)
}

// mayShareScheme reports whether two tokens have one of hsm.Schemes in common, or are still being tested.
func mayShareScheme(slot model.Slot, from, to string) bool {
	sends := slot.Seats[from].Sends
	opens := slot.Seats[to].Opens
	return sends == Untested || opens == Untested || hsm.CommonScheme(splitSchemes(sends), splitSchemes(opens)) != ""
}

// A Gap says that keys cannot get from some nodes of a slot to others, also not through a third one.
type Gap struct {
	From, To []string
	Why      string // and what to do
}

// Gaps returns the gaps between HSMs that wrap keys in different ways. It ignores HSMs that support no scheme.
func Gaps(slot model.Slot) (gaps []Gap) {
	if !mixedSchemes(slot) {
		return nil
	}

	// Group the nodes by what decides their scheme, and clear the other fields. One node then stands for its group.
	alike := map[model.Wrapping][]string{} // nodes whose HSMs do the same
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		w := slot.Seats[node].Wrapping
		w.MLDSA = ""
		w.Relay = ""
		w.Domain = ""
		w.NoDomain = ""
		if w.ReceiverRSA != "" {
			w.ReceiverRSA = "any"
		}
		selftests.Report(&w, nil) // a gap concerns all kinds
		alike[w] = append(alike[w], node)
	}

	groups := slices.SortedFunc(maps.Values(alike), func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	for _, from := range groups {
		// Search breadth-first for the groups that keys can reach, directly or through others.
		reached := [][]string{from}
		for i := 0; i < len(reached); i++ {
			for _, to := range groups {
				open := Scheme(slot, reached[i][0], to[0]) != "" || Settling(slot, reached[i][0], to[0])
				if open && !slices.ContainsFunc(reached, func(g []string) bool { return g[0] == to[0] }) {
					reached = append(reached, to)
				}
			}
		}

		for _, to := range groups {
			different := hsm.CommonScheme(splitSchemes(slot.Seats[from[0]].Sends), hsm.Schemes()) != "" &&
				hsm.CommonScheme(hsm.Schemes(), splitSchemes(slot.Seats[to[0]].Opens)) != ""
			if different && !slices.ContainsFunc(reached, func(g []string) bool { return g[0] == to[0] }) {
				gaps = append(gaps, Gap{from, to, NoScheme(slot, from[0], to[0])})
			}
		}
	}

	return gaps
}

// Values of Wrapping.Relay, which describes the admin token that helps to back up a token without ECDH: see package rewrap.
// It is empty for an admin token in an HSM that has not refused.
const (
	RelaySoftware = "software"
	RelayRefused  = "refused" // in the last backup
)

// NeedsRelay reports whether a token wraps keys only by RSA.
func NeedsRelay(w model.Wrapping) bool {
	sends := Schemes(w.Sends)
	return len(sends) > 0 && !slices.Contains(sends, hsm.Scheme)
}

// FailsTrial reports whether a token that wraps keys only by RSA unwraps none, so that no key passes its test for a backup.
func FailsTrial(w model.Wrapping) bool { return NeedsRelay(w) && w.Opens == noScheme }

// ThroughSoftware returns the nodes whose backups pass the package keys of a token with level 2 or 3 through software.
func ThroughSoftware(slot model.Slot) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool {
		return slot.Seats[node].Level <= model.LevelSoftware || slot.Seats[node].Relay != RelaySoftware
	})
}
