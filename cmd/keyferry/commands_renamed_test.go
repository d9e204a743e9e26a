package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// An old name runs nothing, whatever follows it, and wherever the flags are.
func TestRenamedCommandsAreOnlySuggested(t *testing.T) {
	t.Parallel()
	for old, commands := range renamedCommands {
		words := strings.Fields(old)
		flagInside := slices.Insert(slices.Clone(words), len(words)-1, "--socket", "s")
		for _, line := range [][]string{words, flagInside, strings.Fields(old + " ca root --yes")} {
			_, _, err := parse(line...)
			for command := range strings.SplitSeq(commands, ", ") {
				if base.ExitStatus(err) != base.ExitUsage || !strings.Contains(err.Error(), `"keyferry `+command+`"`) {
					t.Errorf("%s: %v", line, err)
				}
			}
		}
	}
}

func TestSuggestedCommandsExist(t *testing.T) {
	t.Parallel()
	root := newApp(nil, nil, nil).root()
	for old, commands := range renamedCommands {
		for command := range strings.SplitSeq(commands, ", ") {
			c, rest := find(root, strings.Fields(command))
			if c.Hidden || (len(rest) > 0 && c.Flag(strings.TrimPrefix(rest[0], "--")) == nil) {
				t.Errorf("%q leads to %q", old, command)
			}
		}
	}
}

func TestRenamedFlagsAreOnlySuggested(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"audit --act key.destroy":               "action",
		"backup drill --result f":               "result-file",
		"clients change ci --uses-of-keys":      "purposes-of-keys",
		"keys create ca root --not-extractable": "non-extractable",
		"keys create ca root --use ca":          "purpose",
		"slots sync ca --seal":                  "non-extractable",
	} {
		if _, _, err := parse(strings.Fields(line)...); base.ExitStatus(err) != base.ExitUsage || !strings.Contains(err.Error(), "Did you mean --"+want+"?") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestHelpListsEachCommand(t *testing.T) {
	t.Parallel()
	walk(newApp(nil, nil, nil).root(), func(c *cobra.Command) {
		if c.Hidden && c.Parent().Name() != "completion" {
			t.Errorf("%q is hidden", c.CommandPath())
		}
	})
}
