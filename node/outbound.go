package node

import "github.com/keyferry/keyferry/node/outbound"

// outboundDeps connects package outbound to the node. Fixed lists the destinations and recipients that are in the configuration file.
func outboundDeps(m *Member) outbound.Deps {
	n := m.node
	return outbound.Deps{Get: m.Peers.Get, Answers: m.Peers.Answers, Changed: n.applyConfig,
		Fixed: func() (destinations []outbound.Fixed, recipients []string) {
			for _, t := range n.currentConfig().Backups {
				destinations = append(destinations, outbound.Fixed{Name: t.Name, Address: t.Address()})
			}
			if r := n.Reporter(); r != nil {
				for _, recipient := range r.NodeRecipients() {
					if !recipient.Added {
						recipients = append(recipients, recipient.Name)
					}
				}
			}
			return destinations, recipients
		}}
}
