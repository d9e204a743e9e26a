// Package selftests tells the cluster for which kinds of keys the self-test of a token has failed, and answers questions about that.
//
// A failure is a prediction, not a proof: the test has one size and one usage of each kind, and two modules of one maker may understand
// an encoding that no other does. So it explains a copy or backup that fails, and ends the attempts, but never prevents the first.
package selftests

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// separator is between the kinds of a list in a seat. A kind without a curve stands for its whole type.
const separator = ","

// Report sets the fields of a seat that follow from the tests of single kinds, and of certificates.
func Report(w *model.Wrapping, tested []hsm.Ability) {
	w.NotSent = failed(tested, func(a hsm.Ability) bool { return !a.Works(hsm.OnlySend) })
	w.NotReceived = failed(tested, func(a hsm.Ability) bool { return !a.Works(hsm.OnlyReceive) })
	w.NotBackedUp = failed(tested, func(a hsm.Ability) bool { return a.BackupNote != "" })
	w.NoCertificates = slices.ContainsFunc(tested, func(a hsm.Ability) bool { return a.Name == hsm.HoldCertificates && !a.OK })
}

// Expect is Report for a module whose results are known before its test has ended.
func Expect(w *model.Wrapping, profile hsm.Profile) {
	if profile.NoEdwards {
		w.NotSent = pubkey.Ed25519
		w.NotReceived = pubkey.Ed25519
		w.NotBackedUp = pubkey.Ed25519
	}
}

// failed lists the types of which each test has failed, and the single curves of the others.
func failed(tested []hsm.Ability, fails func(hsm.Ability) bool) string {
	var list []string
	for _, a := range tested {
		if a.Kind() == "" || !fails(a) {
			continue
		}
		name := typeOf(a.Kind())
		if slices.ContainsFunc(tested, func(other hsm.Ability) bool { return typeOf(other.Kind()) == name && !fails(other) }) {
			name = a.Kind()
		}
		list = append(list, name)
	}
	return strings.Join(slices.Compact(list), separator)
}

func typeOf(kind string) string {
	typ, _, _ := strings.Cut(kind, " ")
	return typ
}

// Among reports whether a list of a seat covers a kind of key, such as "RSA 4096".
func Among(list, kind string) bool {
	for name := range strings.SplitSeq(list, separator) {
		if name != "" && (name == kind || name == typeOf(kind)) {
			return true
		}
	}
	return false
}

// mayNotSend reports whether the self-test says that keys of a kind do not leave the token of a node. It says nothing about copies
// under a wrapping key.
func mayNotSend(slot model.Slot, node, kind string) bool {
	return Among(slot.Seats[node].NotSent, kind) && !slot.HasWrappingKey(node)
}

// mayNotReceive is mayNotSend for keys that come.
func mayNotReceive(slot model.Slot, node, kind string) bool {
	return Among(slot.Seats[node].NotReceived, kind) && !slot.HasWrappingKey(node)
}

// Doubt says why the self-tests expect no key of a kind to get to a node from any of the holders. It is empty if they expect one to.
func Doubt(slot model.Slot, kind string, holders []string, to string) string {
	switch {
	case mayNotReceive(slot, to, kind):
		return "the HSM of " + to + " has failed its self-test for importing " + kind + " keys"
	case len(holders) > 0 && len(Senders(slot, kind, holders)) == 0:
		return "the HSM of " + holders[0] + " has failed its self-test for exporting " + kind + " keys"
	}
	return ""
}

// Senders returns those of the holders whose self-test does not speak against sending a kind.
func Senders(slot model.Slot, kind string, holders []string) []string {
	return slices.DeleteFunc(slices.Clone(holders), func(node string) bool { return mayNotSend(slot, node, kind) })
}

// Line returns the line of a self-test that covers a kind, and whether there is one.
func Line(tested []hsm.Ability, kind string) (hsm.Ability, bool) {
	at := slices.IndexFunc(tested, func(a hsm.Ability) bool { return a.Kind() == kind })
	if at < 0 {
		at = slices.IndexFunc(tested, func(a hsm.Ability) bool { return a.Kind() != "" && typeOf(a.Kind()) == typeOf(kind) })
	}
	if at < 0 {
		return hsm.Ability{}, false
	}
	return tested[at], true
}
