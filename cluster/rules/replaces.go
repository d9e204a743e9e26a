package rules

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// versions is for a command that takes the place of a whole object as it was shown to its author: what others have changed meanwhile
// must not be undone by somebody who has not seen it. It returns the version that the author saw, and the one there is now. A version
// is the index of the log entry that made it; 0 means that there is no such object. saw is nil if the author did not look, and for
// other commands.
func versions(cmd commands.Command, s *state.State) (saw *uint64, now uint64) {
	switch c := cmd.(type) {
	case *commands.ChangeClient:
		return &c.Replaces, s.Clients[c.Name].Version
	case *commands.IssueClientCode:
		return &c.Replaces, s.Clients[c.Name].Version
	case *commands.OpenClient:
		return &c.Replaces, s.Clients[c.Name].Version
	case *commands.PutAccount:
		return c.Replaces, s.Accounts[c.Name].Version
	case *commands.PutApp:
		return c.Replaces, s.Apps[c.App.Name].Version
	case *commands.RemovePolicy:
		p, _ := s.Policy(c.Slot, c.Act)
		return c.Replaces, p.Version
	case *commands.SetDestination:
		return c.Replaces, s.Destinations[c.Destination.Name].Saved.Version
	case *commands.SetSlotSettings:
		return c.Replaces, s.Slots[c.Slot].Settings.Version
	case *commands.SetPolicy:
		p, _ := s.Policy(c.Slot, c.Act)
		return c.Replaces, p.Version
	case *commands.SetProvider:
		return c.Replaces, s.Provider.Saved.Version
	case *commands.SetRecipient:
		return c.Replaces, s.Recipients[c.Recipient.Name].Saved.Version
	case *commands.SetSync:
		return c.Replaces, s.Slots[c.Slot].Sync.Version
	}
	return nil, 0
}

// CheckUnchanged refuses a command whose author saw another version of the object than there is now.
func CheckUnchanged(s *state.State, cmd commands.Command) error {
	saw, now := versions(cmd, s)
	if saw == nil || *saw == now {
		return nil
	}
	object, _ := cmd.Describe()
	noun, name, _ := strings.Cut(object, "/")
	if set, ok := cmd.(*commands.SetProvider); ok {
		name = set.Provider.Issuer
	}
	if noun == "app" {
		noun = "application"
	}
	if noun == "slot" && commands.Kinds[cmd.Kind()].May == model.MayManagePolicies {
		noun = "policy of slot"
	}
	who := AuthorOrSomebody(s.ChangedBy(cmd.Kind(), object))
	mayLackVersion := cmd.Kind() == model.ActSlotSettings || cmd.Kind() == model.ActSigningChange || cmd.Kind() == model.ActSigningOpen
	switch {
	case now == 0:
		return model.Refuse("removed", noun, name, who)
	case *saw == 0 && !mayLackVersion:
		return model.Refuse("created", noun, name, who)
	}
	return model.Refuse("changed", noun, name, who)
}

// AuthorOrSomebody is who changed something, "" where nobody knows that any more.
func AuthorOrSomebody(name string) model.LegacyValue {
	if name == "" {
		return model.LegacyValue{Value: "somebody", Text: ""}
	}
	return model.LegacyValue{Value: name, Text: " by " + name}
}
