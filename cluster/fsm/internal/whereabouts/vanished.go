package whereabouts

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// TrackKeys records the keys that a command has taken from their last token, and forgets those that are back. It compares the
// states, so that it also covers commands that remove nodes or tokens indirectly.
func TrackKeys(s, before *state.State, cmd commands.Command, m model.Meta) {
	var gone []model.Vanished
	report, reports := cmd.(*commands.ReportKeys)
	_, upgrades := cmd.(*commands.SetNode)
	switch {
	case before.Replays(earlier.VanishedKeysUnrecorded):
		// The protocol also rises when the last older node is removed. But that node applies its own removal too, and must reach the same
		// State, so only an upgrade counts here.
		if !s.Replays(earlier.VanishedKeysUnrecorded) {
			if upgrades {
				gone = s.GoneEarlier()
			}
		}
	case reports:
		gone = before.ReportedGone(report, m.Node)
		welcomeBack(s, report, m.Node)
	case !cow.Same(before.Keys, s.Keys):
		gone = s.GoneWithTokens(before)
		LogLastLosses(s, before, m)
	}

	recordVanished(s, before, slices.DeleteFunc(gone, func(v model.Vanished) bool { return s.AccountsFor(before, v) }), m)
	trackCertificates(s, before, cmd, m)
}

// welcomeBack forgets the vanished keys that a node has listed again. A key that a person has restored may return to all nodes.
func welcomeBack(s *state.State, r *commands.ReportKeys, node string) {
	back := map[string]bool{}
	restored := map[string]bool{}
	for _, h := range r.Put {
		if v, vanished := s.Vanished[model.DestructionName(r.Slot, h.Fingerprint)]; vanished && s.ListsKey(r.Slot, h.Fingerprint) {
			back[h.Fingerprint] = true
			for _, p := range s.Packages {
				if p.Backup != nil && p.Slot == r.Slot && p.Source == node && !p.Created.Before(v.Time) && slices.Contains(p.Keys, h.Fingerprint) {
					restored[h.Fingerprint] = true
				}
			}
		}
	}

	ForgetVanished(s, r.Slot, maps.Keys(back))
	if len(restored) > 0 {
		ForgetRemovals(s, r.Slot, restored)
	}
}

// recordVanished adds keys to State.Vanished and to the audit log. It cannot refuse, because they are already gone. If the list is
// full, only keys with a purpose are added, up to a second limit.
func recordVanished(s, before *state.State, keys []model.Vanished, m model.Meta) {
	if len(keys) == 0 {
		return
	}

	all := map[string]model.Vanished{}
	told := map[string]int{}
	maps.Copy(all, s.Vanished)
	for _, v := range keys {
		fp := v.Key.Fingerprint
		if _, known := all[model.DestructionName(v.Slot, fp)]; known {
			continue
		}

		v.Backup = before.NewestBackupOf(v.Slot, fp)
		v.Time = m.Time
		if len(all) < model.MaxVanished || (v.Key.Use != "" && len(all) < 2*model.MaxVanished) {
			all[model.DestructionName(v.Slot, fp)] = v
		}
		if s.AboutToFollow(v.Slot, fp) { // RecordDeletions has written the audit entry
			continue
		}

		told[v.Slot]++
		if told[v.Slot] <= commands.MaxVanishedEntries {
			trail.Record(s, m, model.Entry{Act: commands.ActVanished, Object: "slot/" + v.Slot, Result: model.Failed, Scope: model.NewScope(nil, fp),
				Detail: fmt.Sprintf("key %s (%s), last on node/%s: %s", strings.Map(model.Printable, model.Clip(v.Key.Label)), fp, v.Node, v.Cause)})
		}
	}

	for _, slot := range cow.SortedKeys(told) {
		if more := told[slot] - commands.MaxVanishedEntries; more > 0 {
			trail.Record(s, m, model.Entry{Act: commands.ActVanished, Object: "slot/" + slot, Result: model.Failed, Detail: model.Plural(more, "more key")})
		}
	}
	s.Vanished = model.OrNil(all)
}

// ForgetVanished removes keys from State.Vanished.
func ForgetVanished(s *state.State, slot string, fingerprints iter.Seq[string]) {
	var rest map[string]model.Vanished
	for fp := range fingerprints {
		if _, found := s.Vanished[model.DestructionName(slot, fp)]; found {
			if rest == nil {
				rest = maps.Clone(s.Vanished)
			}
			delete(rest, model.DestructionName(slot, fp))
		}
	}
	if rest != nil {
		s.Vanished = model.OrNil(rest)
	}
}
