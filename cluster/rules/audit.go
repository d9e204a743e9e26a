package rules

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func endActRules(c *commands.EndAct) Rules { return scriptable(ofKey(c.Key), noEffects) }
func recordActRules() Rules                { return report(noScope) }
func reportUsesRules() Rules               { return report(noScope) }
func signAuditRules() Rules                { return report(noScope) }
func recordNoteRules() Rules               { return report(noScope) }
func recordNoticesRules() Rules            { return report(noScope) }

// ScopeOf returns the Scope of a command's audit entries. s is the State before the command, so it still has what the command removes.
// Package views uses the Scope to hide the entries of isolated slots.
func ScopeOf(s *state.State, cmd commands.Command) model.Scope {
	r := Of(cmd)
	slots := slotsIn(s, cmd)
	if request, asks := cmd.(*commands.RequestApproval); asks {
		cmd, _ = request.Decode()
	}
	if act, begins := cmd.(*commands.BeginAct); begins {
		slots = append(slots, act.Scope.Slots.Items()...)
		r.Keys = append(r.Keys, act.Scope.Keys.Items()...)
		r.related = act.Scope.Related
	}
	r.Keys = append(r.Keys, s.KeysOfClient(r.client)...)
	return model.Scope{Related: model.ClipTo(r.related, model.MaxRelated)}.With(s.ExistingSlots(slots), r.Keys...)
}

// RecordedScope completes the Scope of a new entry with the slots of its object and of its keys.
func RecordedScope(s *state.State, e model.Entry, m model.Meta) model.Scope {
	if s.Replays(earlier.EntriesLackScope) {
		return model.Scope{}
	}
	if m.Unscoped {
		return model.Scope{}
	}

	e.Scoped = true
	switch noun, name, _ := strings.Cut(e.Object, "/"); noun {
	case "slot":
		return e.With([]string{name})
	case "package":
		return e.With(s.SlotsOfObject(e.Object), s.Packages[name].Keys...)
	case "approval":
		return e.With(s.ExistingSlots(SlotsOfRequest(s, s.Approvals[name])), KeysOfRequest(s.Approvals[name])...)
	}

	slots := append(e.Slots.Items(), s.ExistingSlots(s.SlotsOfObject(e.Object))...)
	keys := e.Keys.Items()
	keys = slices.DeleteFunc(keys, func(fp string) bool { return s.AnyKnows(slots, fp) })
	if len(keys) > 0 { // a client may have changed its slot since it used them
		slots = append(slots, state.SlotLabels(s.SlotsWithIDs(s.SlotsWithKeys(s.AllSlots(), keys)))...)
	}
	return e.With(slots)
}

// SlotsOfRequest returns the labels of the slots that a request names, or takes keys from.
func SlotsOfRequest(s *state.State, a model.Approval) []string {
	list := slices.Concat([]string{a.Slot}, s.SlotsOfObject(a.Object), a.From.Items())
	if cmd := commands.Requested(a); cmd != nil {
		list = append(list, slotsIn(s, cmd)...)
	}
	return list
}
