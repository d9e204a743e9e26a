package fsm

// Before protocolLosses, the loss of custodians had a check of its own. It still applies while a member has an older protocol.

// keepsCustodians refuses a change of an account that leaves too few custodians, as protocols before protocolLosses do.
func (s *State) keepsCustodians(before *State, account string) error {
	if s.Protocol() >= protocolLosses {
		return nil
	}
	for _, label := range sorted(s.Slots) {
		for _, p := range s.Slots[label].Custody {
			if live := s.Live(label, p); live < p.Threshold && before.Live(label, p) >= p.Threshold {
				return refuse("custodian-needed", account, live+1, label, p.Threshold)
			}
		}
	}
	return nil
}
