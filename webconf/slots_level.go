package webconf

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/coverage"
)

var levelWords = map[int]string{
	0:                      "Not set",
	cluster.LevelSoftware:  "1: software",
	cluster.LevelCertified: "2: HSM with a lower certification",
	cluster.LevelHighest:   "3: HSM with FIPS 140-2 level 2, EAL4+, or higher",
}

func levelWord(level int) string { return levelWords[level] }

// LevelNodes returns the nodes whose tokens have a selectable security level.
func (v slotData) LevelNodes() []choice {
	return choices(slices.DeleteFunc(slices.Sorted(maps.Keys(v.Slot.Seats)), func(node string) bool { return v.Seat(node).Software }))
}

// ThroughSoftware returns the nodes whose backups of the slot pass through software despite its level.
func (v slotData) ThroughSoftware() []string { return coverage.ThroughSoftware(v.Slot) }

// slotsThroughSoftware returns the slots that have such a node.
func slotsThroughSoftware(s *cluster.State) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Slots)), func(label string) bool { return len(coverage.ThroughSoftware(s.Slots[label])) == 0 })
}

// Levels returns the selectable security levels.
func (slotActionView) Levels() (list []choice) {
	for level := cluster.LevelHighest; level >= 0; level-- {
		list = append(list, choice{Value: strconv.Itoa(level), Words: levelWord(level)})
	}
	return list
}

func setLevel(c *call) error {
	return slotForm{name: "level", field: "level"}.run(c, func(ctx context.Context, label string, f *form) (string, error) {
		name := f.text("node")
		level, err := strconv.Atoi(f.text("level"))
		if err != nil {
			f.fail("level", "Choose a security level.")
			return "", nil
		}
		_, err = c.m.Slots.SetLevel(ctx, c.actor, label, name, level)
		return fmt.Sprintf("The security level of the token on %s has been changed.", name), err
	})
}
