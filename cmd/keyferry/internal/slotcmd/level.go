package slotcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func slotLevel(a *base.App) *cobra.Command {
	var nodes string
	c := &cobra.Command{
		Use:   "level SLOT [3|2|1|none]",
		Short: "Show or set the security levels of a slot's tokens",
		Long: `Show the security levels of a slot's tokens, or set one. Keys from a token with level 2 or 3 are copied only to
tokens with the same level or a higher one, also from package files and backups.

  3     HSM with FIPS 140-2 level 2, Common Criteria EAL4+, or higher, as for publicly trusted
        certificates
  2     HSM with a lower certification
  1     software, such as SoftHSM
  none  not known. Keys from tokens with level 2 or 3 are not copied there

A software token always has level 1, and gets no keys from an HSM without a level. To allow that,
set level 1 for the software token yourself. "none" takes that permission back.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				if nodes != "" {
					return base.UsageError("--node is for setting a level: add the level")
				}
				return showLevels(c.Context(), a, args[0])
			}

			level, err := readLevel(args[1])
			if err != nil {
				return err
			}

			names := []string{""} // this node
			if nodes != "" {
				if _, names, err = a.SelectNodes(c.Context(), nodes, args[0]); err != nil {
					return err
				}
			}

			err = a.ForNodes(names, func(name string) error {
				_, err := api.SetLevel.Call(c.Context(), a.Client(), api.SetLevelRequest{SlotRef: base.SlotRef(args), Node: name, Level: level})
				return err
			})
			if err != nil {
				return err
			}
			return showLevels(c.Context(), a, args[0])
		},
	}

	c.Flags().StringVar(&nodes, "node", "", "`nodes` whose tokens have the level: all, or names separated by commas (default: this node)")
	return c
}

func readLevel(s string) (int, error) {
	levels := []string{"none", "1", "2", "3"}
	if i := slices.Index(levels, s); i >= 0 {
		return i, nil
	}
	return 0, base.UsageError("the security level must be 3, 2, 1 or none, not %q", s)
}

func showLevels(ctx context.Context, a *base.App, label string) error {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	levels := map[string]int{}
	notes := map[string]string{}
	for _, s := range list.Slots {
		if s.Label == label {
			for name, seat := range s.Seats {
				levels[name] = seat.Level
				notes[name] = words.Consent(s.Seats, name)
			}
		}
	}

	if len(levels) == 0 {
		return fmt.Errorf("there is no slot %q", label)
	}

	return a.Print(levels, func(row func(...any)) {
		row("NODE", "SECURITY LEVEL", "")
		for _, name := range slices.Sorted(maps.Keys(levels)) {
			row(name, cmp.Or(strings.TrimPrefix(strconv.Itoa(levels[name]), "0"), "none"), notes[name])
		}
	})
}
