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
		return changeClientVersions(c, s)
	case *commands.IssueClientCode:
		return issueClientCodeVersions(c, s)
	case *commands.OpenClient:
		return openClientVersions(c, s)
	case *commands.PutAccount:
		return putAccountVersions(c, s)
	case *commands.PutApp:
		return putAppVersions(c, s)
	case *commands.RemovePolicy:
		return removePolicyVersions(c, s)
	case *commands.SetDestination:
		return setDestinationVersions(c, s)
	case *commands.SetSlotSettings:
		return setSlotSettingsVersions(c, s)
	case *commands.SetPolicy:
		return setPolicyVersions(c, s)
	case *commands.SetRecipient:
		return setRecipientVersions(c, s)
	case *commands.SetSync:
		return setSyncVersions(c, s)
	}
	return nil, 0
}

func putAccountVersions(c *commands.PutAccount, s *state.State) (*uint64, uint64) {
	return c.Replaces, s.Accounts[c.Name].Version
}

func putAppVersions(c *commands.PutApp, s *state.State) (*uint64, uint64) {
	return c.Replaces, s.Apps[c.App.Name].Version
}

func setPolicyVersions(c *commands.SetPolicy, s *state.State) (*uint64, uint64) {
	p, _ := s.Policy(c.Slot, c.Act)
	return c.Replaces, p.Version
}

func removePolicyVersions(c *commands.RemovePolicy, s *state.State) (*uint64, uint64) {
	p, _ := s.Policy(c.Slot, c.Act)
	return c.Replaces, p.Version
}

func setSlotSettingsVersions(c *commands.SetSlotSettings, s *state.State) (*uint64, uint64) {
	return c.Replaces, s.Slots[c.Slot].Settings.Version
}

func setSyncVersions(c *commands.SetSync, s *state.State) (*uint64, uint64) {
	return c.Replaces, s.Slots[c.Slot].Sync.Version
}

// CheckUnchanged refuses a command whose author saw another version of the object than there is now.
func CheckUnchanged(s *state.State, cmd commands.Command) error {
	saw, now := versions(cmd, s)
	if saw == nil || *saw == now {
		return nil
	}
	object, _ := cmd.Describe()
	noun, name, _ := strings.Cut(object, "/")
	if noun == "app" {
		noun = "application"
	}
	if noun == "slot" && commands.Kinds[cmd.Kind()].May == model.MayManagePolicies {
		noun = "policy of slot"
	}
	who := Someone(s.ChangedBy(cmd.Kind(), object))
	switch {
	case now == 0:
		return model.Refuse("removed", noun, name, who)
	case *saw == 0 && cmd.Kind() != model.ActSlotSettings && cmd.Kind() != model.ActSigningChange && cmd.Kind() != model.ActSigningOpen: // these can be there without a version
		return model.Refuse("created", noun, name, who)
	}
	return model.Refuse("changed", noun, name, who)
}

// Someone is who changed something, "" where nobody knows that any more.
func Someone(name string) model.LegacyValue {
	if name == "" {
		return model.LegacyValue{Value: "somebody", Text: ""}
	}
	return model.LegacyValue{Value: name, Text: " by " + name}
}
