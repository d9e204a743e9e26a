package acts

// IsRehearsal reports whether the node's cluster only rehearses a restore, and so must have no effect outside its own machines.
func (h *Host) IsRehearsal() bool {
	return h.Rehearses != nil && h.Rehearses()
}

// RefuseInRehearsal returns a refusal in a rehearsal, and otherwise nil. rule says what a rehearsal does not do: "signs no CRL".
func (h *Host) RefuseInRehearsal(rule string) error {
	if !h.IsRehearsal() {
		return nil
	}
	return Refuse("this cluster is a rehearsal, which %s: use the real cluster", rule)
}
