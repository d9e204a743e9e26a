package slotpages

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

var levelWords = map[int]string{
	0:                    "Not set",
	model.LevelSoftware:  "1: software",
	model.LevelCertified: "2: HSM with a lower certification",
	model.LevelHighest:   "3: HSM with FIPS 140-2 level 2, EAL4+, or higher",
}

func levelWord(level int) string { return levelWords[level] }

// LevelNodes returns the nodes whose tokens get a security level. For a software token, that is its consent.
func (v slotData) LevelNodes() []base.Choice {
	return base.Choices(slices.Sorted(maps.Keys(v.Slot.Seats)))
}

// Consent says whether the software token of a node gets keys from HSMs.
func (v slotData) Consent(node string) string { return words.Consent(v.Slot.Seats, node) }

// ThroughSoftware returns the nodes whose backups of the slot pass through software despite its level.
func (v slotData) ThroughSoftware() []string { return coverage.ThroughSoftware(v.Slot) }

// SlotsThroughSoftware returns the slots whose backups pass through software on some node, despite the security level of its token.
func SlotsThroughSoftware(s *state.State) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Slots)), func(label string) bool { return len(coverage.ThroughSoftware(s.Slots[label])) == 0 })
}

// Levels returns the selectable security levels. None is preselected, because it is a person's statement about the HSM.
func (SlotActionView) Levels() []base.Choice {
	list := []base.Choice{{Words: "Choose a level"}}
	for level := model.LevelHighest; level >= 0; level-- {
		list = append(list, base.Choice{Value: strconv.Itoa(level), Words: levelWord(level)})
	}
	return list
}

func setLevel(c *base.Call) error {
	return slotForm{name: "level", field: "level"}.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		name := f.Text("node")
		level, err := strconv.Atoi(f.Text("level"))
		if err != nil {
			f.Fail("level", "Choose a security level.")
			return "", nil
		}
		_, err = c.Member.Slots.SetLevel(ctx, c.Caller(), label, name, level)
		return fmt.Sprintf("The security level of the token on %s has been changed.", name), err
	})
}
