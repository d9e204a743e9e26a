package words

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
