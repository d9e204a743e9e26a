package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// SavedBy returns the record of who saves a destination or recipient with the current command.
func (s *State) SavedBy(m model.Meta) model.Saved {
	return model.Saved{By: m.Actor.String(), Node: m.Node, Time: m.Time, Version: s.Index}
}

// OutboundSecrets returns the IDs of the secrets that destinations, recipients and the identity provider need, also those that wait for approval.
func (s *State) OutboundSecrets() []string {
	ids := []string{s.Provider.Secret}
	kinds := []string{model.ActDestinationSet, model.ActRecipientSet, commands.ActProviderSet}
	for _, d := range s.Destinations {
		ids = append(ids, d.Secret)
	}

	for _, r := range s.Recipients {
		ids = append(ids, r.Secret)
	}

	for _, a := range s.Approvals {
		if a.State != model.ApprovalWaiting || !slices.Contains(kinds, a.Kind) {
			continue
		}
		switch cmd, _ := commands.DecodeCommand(a.Kind, a.Data); c := cmd.(type) {
		case *commands.SetDestination:
			ids = append(ids, c.Destination.Secret)
		case *commands.SetRecipient:
			ids = append(ids, c.Recipient.Secret)
		case *commands.SetProvider:
			ids = append(ids, c.Provider.Secret)
		}
	}

	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
}
