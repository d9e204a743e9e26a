package model

// Terms returns a copy of the slot with the given label, and with only the fields that HolderGrants reads.
func (s Slot) Terms(label string) Slot {
	return Slot{Label: label, Settings: s.Settings, Sync: s.Sync, Isolated: s.Isolated, Policies: s.Policies, Domain: s.Domain, WrappingKeys: s.WrappingKeys}
}

// KeyNames are the label and the ID of a key.
type KeyNames struct {
	Label string `json:"label"`
	ID    string `json:"id"` // hexadecimal
}
