package words

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Unconfirmed says what it means that some nodes have not confirmed the closing of a client, and what to do. It has no full stop.
func Unconfirmed(nodes []string) string {
	verb := " has"
	if len(nodes) > 1 {
		verb = " have"
	}
	return And(nodes) + verb + " not confirmed it. A node that is cut off, or starts without a majority, serves the client until it reaches the others. " +
		"Stop Keyferry on such a node, or deactivate the client's slot there if that is in manual mode"
}

// RecordNote returns what to say after a change that switches the record of a client on, and otherwise "". wanted is nil if the change
// leaves the record alone. No review says this, because such a change needs no confirmation.
func RecordNote(had bool, wanted *bool) string {
	if had || wanted == nil || !*wanted {
		return ""
	}
	return "The audit log gets the SHA-256 of each signature. If the program derives secrets from its signatures, switch the record off."
}

// NoNodeModule stands in for the path of the PKCS#11 module for nodes, where that is missing.
const NoNodeModule = "not installed: put keyferry-node-pkcs11.so from the release beside the program keyferry"

// ClientKeys says which keys a client has, for a table.
func ClientKeys(c model.Client) string {
	switch {
	case c.OwnKeys:
		return "own"
	case c.AllKeys():
		return "all"
	}
	return strings.Join(c.Keys, ",")
}

// TokenUnconfirmed says which nodes have not confirmed the revocation of an API token.
func TokenUnconfirmed(nodes []string) string {
	return "the revocation is not confirmed by " + And(nodes) + ". A node that is cut off accepts the API token until it reaches the others"
}

// StillKnown says which authentication codes an application knows although it has lost them, and what ends that. known is not empty.
func StillKnown(known []state.FormerApp) string {
	var places []string
	remedy := "A node replaces a generated code as soon as it runs, and its slot is active"
	for _, app := range known {
		places = append(places, "slot "+app.Slot+" on "+app.Node)
		if !app.Generated {
			remedy = `Change a code that people have on the page of its slot, or with "keyferry slots change-code"`
		}
	}
	return "the application still knows the authentication code of " + And(places) + ". " + remedy
}
