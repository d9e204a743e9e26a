package node

import "github.com/keyferry/keyferry/node/slots/cardworker"

// cardConfig completes the configuration of the card readers.
func (m *Member) cardConfig(cfg Config) cardworker.Config {
	c := cfg.Cards
	c.Log = m.log.With("part", "cards")
	c.Own = m.ownTokens
	return c
}

// ownTokens returns the serial numbers of the node's own tokens, and the name of a module that runs on smart cards, if there is one. It does
// not ask the modules, so that cards work while an HSM hangs.
func (m *Member) ownTokens() (own cardworker.Own) {
	m.Identity.mu.Lock()
	own.Serials = []string{m.Identity.rec.Serial}
	m.Identity.mu.Unlock()

	for _, slot := range m.State().Slots {
		if seat, ok := slot.Seats[m.Name()]; ok {
			own.Serials = append(own.Serials, seat.Serial)
		}
	}

	for _, module := range m.node.runningModules() {
		if module.Profile().OnCard() {
			own.OnCards = module.Name()
		}
	}
	return own
}
