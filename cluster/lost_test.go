package cluster

// rememberAll sets the fields that only a restore sets.
func rememberAll(s *State) {
	after := s.Backup.After
	after.Nodes, after.NewOwner = []string{"node1"}, true
	after.Slots = map[string]LostSlot{"payments": {Label: "payments", Mode: Manual, Level: 3, Module: "hsm", Keys: map[string]LostKey{"key-1": {Label: "root", Use: UseCA, Bound: true}}}}
	slot := s.Slots["payments"]
	slot.Vacant = []Vacancy{{Node: "node9", Module: "hsm", Mode: Manual, Level: 3}}
	s.Slots = with(s.Slots, slot.Label, slot)
	for name, c := range s.SigningClients {
		c.Suspended = true
		s.SigningClients = with(s.SigningClients, name, c)
	}
}
