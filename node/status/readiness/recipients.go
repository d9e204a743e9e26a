package readiness

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/paths"
)

func (s *survey) recipient() finding {
	reached := map[string]bool{}
	failing := map[string]bool{}
	names := slices.Sorted(maps.Keys(s.State.Recipients))
	for _, r := range s.State.Notices.Recipients {
		reached[r.Name] = !r.Delivered.IsZero()
		names = append(names, r.Name)
		failing[r.Name] = r.Failures > 0
	}

	for _, o := range s.NodeRecipients { // newer than the ledger
		names = append(names, o.Name)
		reached[o.Name] = reached[o.Name] || !o.Delivered.IsZero()
		failing[o.Name] = failing[o.Name] || o.Unusable != "" || o.Failed.After(s.lastDelivery(o))
	}

	const none = "no message has reached a recipient"
	works := slices.IndexFunc(names, func(name string) bool { return reached[name] && !failing[name] })
	hasWorked := slices.ContainsFunc(names, func(name string) bool { return reached[name] })
	mute := s.muteNodes()
	switch {
	case len(names) == 0:
		return lacks(none, Advice{Detail: "There is none yet." + s.allowFirst(),
			Action: "Add recipient", Path: paths.Notifications + "/new",
			Command: "keyferry notifications recipients create NAME --to ADDRESS --from ADDRESS --smtp HOST:PORT"})
	case hasWorked && len(mute) > 0:
		return among(mute, "", s.explainMute)
	case works >= 0:
		return closed("A message has reached " + names[works] + ".")
	case hasWorked:
		return unconfirmed("Messages cannot be delivered now.", "Show notifications", paths.Notifications)
	}

	return lacks(none, Advice{Detail: "No message has reached one yet.", Action: "Send a test", Path: paths.Notifications, Command: "keyferry notifications test"})
}

// muteNodes returns the nodes that can use none of the cluster's recipients.
func (s *survey) muteNodes() (facts []fact) {
	recipients := slices.Collect(maps.Keys(s.State.Recipients))
	for _, node := range s.Names() {
		canUse := func(recipient string) bool { return !s.CannotSend(node, recipient) }
		if len(recipients) > 0 && !slices.ContainsFunc(recipients, canUse) {
			facts = append(facts, s.nodeFact("", node, "cannot send to a recipient"))
		}
	}
	return facts
}

func (s *survey) explainMute(open []fact) Advice {
	var addresses []string
	for _, r := range s.State.Recipients {
		addresses = append(addresses, r.Address)
	}

	allow := AllowCommand(addresses...)
	return Advice{Detail: "No message can be sent from " + namesOf(open) + `. Unless root has allowed the address there, run "` + allow + `".`,
		Action: "Show notifications", Path: paths.Notifications, Command: s.runOn(allow, open)}
}

// allowFirst returns a further sentence for the advice to add a destination or recipient, if this node would refuse any.
func (s *survey) allowFirst() string {
	if !s.AllowsNoAddress {
		return ""
	}
	return ` First, root has to allow its server or directory on each node, with "keyferry configure --allow ADDRESS".`
}

// lastDelivery returns when a recipient last accepted a message from any node.
func (s *survey) lastDelivery(o notify.NodeRecipient) time.Time {
	for _, r := range s.State.Notices.Recipients {
		if r.Name == o.Name && r.Delivered.After(o.Delivered) {
			return r.Delivered
		}
	}
	return o.Delivered
}
