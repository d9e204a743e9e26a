package coverage

// Lacks reports whether a node that should have the key is known to lack it.
func (k KeyCoverage) Lacks() bool {
	if k.Leaves() {
		return false
	}
	if k.Stays && len(k.Unverified) > 0 { // that never resolves, so it needs a decision like a gap
		return true
	}
	return k.has(gapSet)
}

// Stuck reports whether the key cannot be copied to nodes that lack it. A user can accept that, which leaves only gaps that can be closed.
func (k KeyCoverage) Stuck() bool { return k.Stays && k.Accepted == nil && (k.Lacks() || k.Alone) }
