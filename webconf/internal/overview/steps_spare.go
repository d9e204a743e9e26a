package overview

import (
	"slices"

	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// withSpareStep adds the step for the spare codes of key domains, if a slot has a domain.
func (s *survey) withSpareStep(steps Steps) Steps {
	domains := slices.DeleteFunc(s.SlotLabels(), func(label string) bool { return s.State.Slots[label].Domain.ID == "" })
	if len(domains) == 0 {
		return steps
	}

	step := done("Each key domain has one.")
	lacking := slices.DeleteFunc(domains, func(label string) bool { return backups.HasAnySpare(s.State.Slots[label].Domain) })
	if len(lacking) > 0 {
		which := "slot " + lacking[0]
		if len(lacking) > 1 {
			which = words.Plural(len(lacking), "slot")
		}
		step = open("Without one, a lost recovery code keeps the keys of "+which+" out of new backups and tokens.",
			"Create spare code for "+lacking[0], paths.Slot(lacking[0])+"/domain#spare")
	}
	return append(steps, step.titled("A spare code"))
}
