package guess

import "slices"

// NotTried explains why InTurn has left out a node.
const NotTried = "not tried, because another token has refused the authentication code, or may have"

// InTurn calls try for one node after the other, until it reports that a token has refused an entered code, or may have. It returns the
// nodes that were left out. So a typing error uses up an attempt on one token, and cannot lock all copies of a key together.
func InTurn(nodes []string, try func(node string) (refused bool)) (left []string) {
	for i, node := range nodes {
		if try(node) {
			return nodes[i+1:]
		}
	}
	return nil
}

// HereFirst orders nodes for InTurn, so that a code does not leave the node whose own token refuses it.
func HereFirst(nodes []string, here string) []string {
	if i := slices.Index(nodes, here); i > 0 {
		return slices.Concat([]string{here}, nodes[:i], nodes[i+1:])
	}
	return nodes
}
