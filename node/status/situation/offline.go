package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file says what is normal for a root CA: a closed slot, and on an offline machine also schedules that were missed.

// clockGuide explains how to set the clock of an offline machine.
const clockGuide = "/guides/two-tier-pki#check-the-clock"

// IsOfflineMachine reports whether the cluster is declared to be switched off between ceremonies.
func (v *Situation) IsOfflineMachine() bool { return v.State.Settings.Offline }

// MeantClosed reports whether a token is closed, and is meant to be: a person has deactivated it, or it only opens for ceremonies.
func (v *Situation) MeantClosed(label, mode string, state model.SeatState, facts model.CodeFacts) bool {
	switch {
	case state != model.Down:
		return false
	case facts.ClosedBy != "":
		return true
	case mode == model.Generated || facts.Kept || facts.NoToken: // it should have opened, or could not be opened
		return false
	}
	return v.IsOfflineMachine() || v.isIdleRoot(label)
}

// isIdleRoot reports whether a slot is set up for a root CA, has only roots, and no known program or automatic CRL needs it.
func (v *Situation) isIdleRoot(label string) bool {
	s := v.State
	if slot := s.Slots[label]; presets.Of(slot) != presets.RootCA || slot.Sync.Mode == model.Automatic {
		return false
	}

	for _, c := range s.Clients {
		if c.Slot == label {
			return false
		}
	}

	for _, a := range s.Apps {
		if slices.Contains(a.Slots, label) {
			return false
		}
	}

	for _, inv := range s.Keys[label] {
		for fp, h := range inv.List().All() {
			summaries := h.Summaries.Items()
			isRoot := func(c model.CertificateSummary) bool { return c.CA && !c.Foreign && c.Issuer == c.CAName }
			if s.CRLs[fp].Settings.Automatic || (h.Certs != "" && !slices.ContainsFunc(summaries, isRoot)) {
				return false
			}
		}
	}
	return true
}

// offlineRemedies replace those that speak of other nodes or of destinations.
var offlineRemedies = map[*Kind]string{
	backupsLocal: `With the slots active, run "keyferry backup create --file FILE" and "keyferry backup drill FILE --kept-at PLACE", ` +
		"and carry that file away.",
	identityExpires: `Without a valid one, the machine creates no backups. If the clock is right, run "keyferry identity renew".`,
	clockDiffers: "Certificates and CRLs would get wrong dates. Set the clock, and restart the daemon. " +
		"If the clock is right now, and was ahead then, this ends when you next deactivate a slot.",
}

// forOfflineMachine adapts the problems of a cluster to an offline machine, and adds that of a wrong clock.
func (v *Situation) forOfflineMachine(list []Problem) []Problem {
	identityEnds := v.IdentityEnds[v.Node]
	list = slices.DeleteFunc(list, func(p Problem) bool {
		followsIdentity := p.Kind == tlsExpires.Code && !identityEnds.IsZero() && identityEnds.Sub(v.Now) < tlsWarning
		return followsIdentity || p.Kind == drillDue.Code // the ceremony asks for the drill
	})

	if e, ahead := state.EntryAhead(v.State, v.Now); ahead {
		p := clockDiffers.problem(v.Node, "").withSeverity(Bad).withLink(clockGuide, "Show guide").
			withText("The clock of %s is before its audit entry of %s.", v.Node, words.Absolute(e.Time))
		list = slices.Insert(list, 0, p)
	}
	return withOfflineRemedies(list)
}

func withOfflineRemedies(list []Problem) []Problem {
	for i, p := range list {
		if remedy, replaced := offlineRemedies[kinds[p.Kind]]; replaced {
			list[i].Remedy = remedy
			list[i].remoteRemedy = remedy
		}
	}
	return list
}
