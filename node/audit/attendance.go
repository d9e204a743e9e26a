package audit

import (
	"context"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ActAttend records who is present at a ceremony. The detail of its result has the names.
const ActAttend = "ceremony.attend"

const nameSeparator = "; "

// CheckCeremony refuses a ceremony that cannot exist. One without a slot is that of a whole offline machine.
func CheckCeremony(s *state.State, slot string) error {
	if slot == "" && !s.Settings.Offline {
		return acts.Refuse("this cluster is not an offline machine: name the slot of the ceremony")
	}
	if _, found := s.Slots[slot]; slot != "" && !found {
		return acts.Refusing(model.Errorf(model.NotFound, "there is no slot %q", model.Clip(slot)))
	}
	return nil
}

// RecordAttendance records the caller's word that these people are present. Like an activation, it needs no quorum.
func (t *Trail) RecordAttendance(ctx context.Context, caller callers.Caller, slot string, names []string) error {
	s := t.h.State()
	if err := CheckCeremony(s, slot); err != nil {
		return err
	}

	list, err := joinNames(names)
	if err != nil {
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayActivate, Name: ActAttend, Object: "cluster/" + s.Cluster.ID, Outcome: list}
	if slot != "" {
		act.Object = "slot/" + slot
	}
	return t.h.Acts.DoLocally(ctx, act, func() error { return nil })
}

// joinNames returns the detail for the names, without empty and repeated ones. It refuses what the audit log would not keep as it is.
func joinNames(names []string) (string, error) {
	var kept []string
	for _, name := range names {
		name = strings.Join(strings.Fields(name), " ")
		switch {
		case strings.Contains(name, ";"):
			return "", acts.Refuse("the name %q has a semicolon: give each person separately", model.Clip(name))
		case name != "" && !slices.Contains(kept, name):
			kept = append(kept, name)
		}
	}

	list := strings.Join(kept, nameSeparator)
	switch {
	case list == "":
		return "", acts.Refuse("name at least one person")
	case strings.HasSuffix(acts.Line(list), "…"):
		return "", acts.Refuse("these names are too long for one audit entry: record them in several parts")
	}
	return list, nil
}

// Attendees returns the names in the entry with the result of ActAttend.
func Attendees(e model.Entry) []string { return strings.Split(e.Detail, nameSeparator) }
