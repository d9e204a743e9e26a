package coverage

// Keys that cannot travel stay where they are. People accept that once, so that only gaps which somebody can close are left.

// Lacks reports whether some node lacks the key that should have it, as far as is known.
func (k KeyCoverage) Lacks() bool {
	if k.Leaves() {
		return false
	}
	if k.Stays && len(k.Unverified) > 0 { // that never clears up, so it needs a decision like a gap
		return true
	}
	return k.has(gapSet)
}

// Stuck reports whether the key cannot travel to nodes that lack it, and nobody has accepted that.
func (k KeyCoverage) Stuck() bool { return k.Stays && k.Accepted == nil && (k.Lacks() || k.Alone) }
