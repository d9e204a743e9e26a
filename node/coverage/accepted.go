package coverage

// AcceptedGap reports whether only its acceptance keeps a key from being a gap: on a node, or on any if node is empty.
func (k *KeyCoverage) AcceptedGap(node string) bool {
	switch {
	case k.Accepted == nil || k.Incomplete():
		return false
	case node == "":
		return !k.Complete()
	}
	return k.Nodes[node] != Present && k.Nodes[node] != LeftOut
}
