// This file concludes from the results of a self-test whether keys can be copied to or from a token.

package hsm

import (
	"cmp"
	"fmt"
	"strings"
)

// Travels returns why no private key can be sent, or received, according to a self-test. It is empty if any kind can.
func Travels(tested []Ability, way string) (why string) {
	hasScheme := len(SchemesOf(tested, way)) > 0
	var ofKey string // it has the error of the scheme that got furthest
	for _, a := range tested {
		switch {
		case a.ofKeyPairs() && a.Works(way):
			return copyObstacle(tested, way)
		case a.Name == moveKeys:
			return sentence(a.Note)
		case a.Name == HoldIdentity, a.Name == HoldCertificates, a.Name == KeepDomain, hasScheme && isSchemeTest(a): // copies do not need that
		case a.Kind() != "" && !a.Works(way):
			ofKey = cmp.Or(ofKey, fmt.Sprintf("The test failed to %s: %s.", a.Name, a.Cause(way)))
		case !a.OK && a.Only != way:
			why = cmp.Or(why, fmt.Sprintf("The test failed to %s: %s.", a.Name, a.Cause(way)))
		}
	}

	return cmp.Or(ofKey, why)
}

func isSchemeTest(a Ability) bool {
	return a.Name == AgreeInside || a.Name == WrapForRSA || a.Name == WrapWhole
}

// copyObstacle returns why no keys of any kind can be copied in one direction.
func copyObstacle(tested []Ability, way string) string {
	if len(SchemesOf(tested, way)) > 0 {
		return ""
	}
	var why []string
	for _, a := range tested {
		if isSchemeTest(a) {
			why = append(why, fmt.Sprintf("The test failed to %s: %s.", a.Name, a.Cause(way)))
		}
	}
	return strings.Join(why, " ")
}
