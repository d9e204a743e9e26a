package webconf

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
)

// levelWords say which security level a token has.
var levelWords = map[int]string{
	0:                      "Not set",
	cluster.LevelSoftware:  "1: software",
	cluster.LevelCertified: "2: HSM with a lower certification",
	cluster.LevelHighest:   "3: HSM with FIPS 140-2 level 2, EAL4+, or higher",
}

func levelWord(level int) string { return levelWords[level] }

// Seats are the tokens of the slot, by node.
func (v slotView) Seats() []cluster.Seat {
	return slices.SortedFunc(maps.Values(v.Rotates.Seats), func(a, b cluster.Seat) int { return cmp.Compare(a.Node, b.Node) })
}

// Levels are those that people can choose.
func (v slotView) Levels() []string { return []string{"3", "2", "1", "0"} }

// Hardware reports whether some token of the slot has a level that people can choose.
func (v slotView) Hardware() bool {
	return slices.ContainsFunc(v.Seats(), func(s cluster.Seat) bool { return !s.Software })
}

func setLevel(c *call) error {
	return slotForm(c, "level", nil, func(ctx context.Context, label string, f *form) (string, error) {
		name := f.text("node")
		level, err := strconv.Atoi(f.text("level"))
		if err != nil {
			f.fail("level", "Choose a security level.")
			return "", nil
		}
		_, err = c.m.Slots.SetLevel(ctx, c.actor, label, name, level)
		return fmt.Sprintf("The security level of the token on %s has been changed.", name), err
	}, always("level"))
}
