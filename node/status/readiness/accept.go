package readiness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A Decision is what a security officer accepts.
type Decision struct {
	Item    string
	Slot    string // empty: all slots for which the item is open
	Reason  string
	Version string // of the item as the officer saw it; empty: as it is now
}

// Accept records that an open item stays as it is in v.
func Accept(ctx context.Context, m *node.Member, caller callers.Caller, v *situation.Situation, d Decision) error {
	list, err := acceptCommands(v, d)
	if err != nil {
		return err
	}

	var waits error
	for _, cmd := range list {
		switch _, err := m.Cluster.Apply(ctx, cmd, caller); {
		case errors.Is(err, model.NeedsApproval): // the other slots need their requests too
			waits = err
		case err != nil:
			return err
		}
	}

	if waits != nil && len(list) > 1 {
		return fmt.Errorf("each slot has its own request: %w", waits)
	}
	return waits
}

// acceptCommands returns one command for each slot, so that those who do not see a slot do not see its acceptance.
func acceptCommands(v *situation.Situation, d Decision) (list []*commands.AcceptRisk, err error) {
	k, err := findKind(d.Item)
	if err != nil {
		return nil, err
	}

	s := newSurvey(v, v.Alerts())
	f := s.examine(k)
	open := s.unaccepted(k.id, f.facts)
	if len(open) > 0 && d.Version != "" && d.Version != versionOf(open) {
		return nil, refuse(model.Conflict, "nothing was accepted, because the item %s has changed since you saw it: read it again", k.id)
	}

	for _, slot := range partsOf(open) {
		if d.Slot != "" && d.Slot != slot {
			continue
		}

		facts := inSlot(f.facts, slot)
		found := f.explain(inSlot(open, slot)).Detail + s.renewal(k.id, facts)
		list = append(list, &commands.AcceptRisk{Risk: commands.Risk{Item: k.id, Slot: slot}, Facts: idsOf(facts),
			Finding: model.ClipTo(found, model.MaxReason), Reason: strings.TrimSpace(d.Reason)})
	}

	if len(list) == 0 {
		return nil, refuse(model.Conflict, "the item %s is not open%s, so there is nothing to accept", k.id, forSlot(d.Slot))
	}
	return list, nil
}

// renewal returns a further sentence if some facts were accepted before. They come last, so that they do not hide what is new.
func (s *survey) renewal(item string, facts []fact) string {
	earlier := slices.DeleteFunc(slices.Clone(facts), func(f fact) bool { return !s.isAccepted(item, f) })
	switch {
	case len(earlier) == 0:
		return ""
	case slices.ContainsFunc(earlier, func(f fact) bool { return f.name == "" }):
		return " This also renews the earlier acceptance."
	}
	return " This also renews the acceptance for " + namesOf(earlier) + "."
}

// Withdraw ends the acceptance of an item for one slot, or all its acceptances if the slot is empty.
func Withdraw(ctx context.Context, m *node.Member, caller callers.Caller, item, slot string) error {
	if _, err := findKind(item); err != nil {
		return err
	}

	risks := m.State().Risks
	found := false
	for _, name := range slices.Sorted(maps.Keys(risks)) {
		risk := risks[name]
		if risk.Item != item || (slot != "" && slot != risk.Slot) {
			continue
		}

		found = true
		if _, err := m.Cluster.Apply(ctx, &commands.WithdrawRisk{Risk: commands.Risk{Item: item, Slot: risk.Slot}}, caller); err != nil {
			return err
		}
	}

	if !found {
		return refuse(model.NotFound, "the item %s is not accepted%s", item, forSlot(slot))
	}
	return nil
}

func findKind(id string) (kind, error) {
	i := slices.IndexFunc(kinds, func(k kind) bool { return k.id == id })
	if i < 0 {
		return kind{}, refuse(model.NotFound, "there is no item %q: choose one of %s", model.Clip(id), strings.Join(IDs(), ", "))
	}
	return kinds[i], nil
}

// partsOf returns the slots of some facts, or one empty label if they are about the whole cluster.
func partsOf(facts []fact) []string {
	if len(facts) > 0 && facts[0].slot == "" {
		return []string{""}
	}
	return slotsOf(facts)
}

func inSlot(facts []fact, slot string) []fact {
	return slices.DeleteFunc(slices.Clone(facts), func(f fact) bool { return f.slot != slot })
}

func idsOf(facts []fact) (ids []string) {
	for _, f := range facts {
		ids = append(ids, f.id)
	}

	slices.Sort(ids)
	return slices.Compact(ids)
}

func forSlot(label string) string {
	if label == "" {
		return ""
	}
	return fmt.Sprintf(" for slot %q", model.Clip(label))
}

func refuse(code model.Code, format string, args ...any) error {
	return acts.Refusing(&model.Error{Code: code, Message: fmt.Sprintf(format, args...)})
}
