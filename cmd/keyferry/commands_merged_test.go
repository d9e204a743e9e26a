package main

import (
	"io"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestEachHiddenCommandHasAListedOne(t *testing.T) {
	t.Parallel()
	root := newApp(nil, nil, nil).root()
	for _, m := range merges {
		old, listed := m.commands(root)
		if old.CommandPath() != "keyferry "+m.old || listed.Hidden || !strings.HasPrefix("keyferry "+m.listed, listed.CommandPath()) {
			t.Errorf("%q is merged into %q", old.CommandPath(), listed.CommandPath())
		}

		for word := range strings.FieldsSeq(m.listed) {
			if name, isFlag := strings.CutPrefix(word, "--"); isFlag && listed.Flag(name) == nil {
				t.Errorf("%s: there is no such flag", m.listed)
			}
		}

		old.Flags().VisitAll(func(f *pflag.Flag) {
			if len(m.by) > 0 && !f.Hidden && listed.Flag(f.Name) == nil {
				t.Errorf("the help of %q lacks --%s", listed.CommandPath(), f.Name)
			}
		})
	}

	walk(root, func(c *cobra.Command) {
		parent := c.Parent()
		ofNodes := parent.Name() == "cluster" && subcommand(subcommand(root, "nodes"), c.Name()) != nil
		if c.Hidden && listedName(c) == c.CommandPath() && !parent.Hidden && parent.Name() != "completion" && !ofNodes {
			t.Errorf("%q is hidden: name the command for its job in merges", c.CommandPath())
		}
	})
}

func TestFlagsChooseTheMergedJob(t *testing.T) {
	t.Parallel()
	root := newApp(nil, io.Discard, io.Discard).root()
	for line, old := range map[string]string{
		"domains spare root --remove --yes": "domains remove-spare", "keys exports ca --close --recipient kms": "keys close-export",
		"keys crl show ca root --file=f": "keys crl download", "keys crl get ca root --pem": "keys crl download", "node show node2 --losses": "nodes losses",
		"keys certificate-history ca root --put-back 5f3a9c01 --dry-run": "keys put-back-certificate", "slots rotate ca --days 90": "slots schedule-rotation",
		"--socket s keys prepare-import --end ca": "keys end-import", "sync export 01 --receipt --node node2 --file f": "sync receipt export",

		"domains spare root": "domains spare", "slots rotate-code ca": "slots rotate-code", "keys end-import ca": "keys end-import",
	} {
		want, _ := find(root, strings.Fields(old))
		if c, _, err := parse(strings.Fields(line)...); err != nil || c.Short != want.Short {
			t.Errorf("%s: %q, %v", line, c.Short, err)
		}
	}

	for line, says := range map[string]string{
		"domains spare root --remove=false":    "give --remove without a value",
		"domains spare root --socket --remove": "give --remove without a value",
		"keys exports --recipient kms":         `--recipient is only for "keyferry keys exports SLOT [--recipient NAME] --close"`,
		"keys prepare-import --end":            "Usage: keyferry keys prepare-import SLOT --end",
		"slots rotate-code ca --days 9 --all":  "--all and --days do not go together",
		"slots rotate-code ca --days=9 --nope": "unknown flag: --nope",
	} {
		if _, _, err := parse(strings.Fields(line)...); base.ExitStatus(err) != base.ExitUsage || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// Help lists the flags of both jobs, so none of them may be called unknown.
func TestFlagsOfTheOtherJobAreExplained(t *testing.T) {
	t.Parallel()
	root := newApp(nil, io.Discard, io.Discard).root()
	for _, m := range merges {
		old, listed := m.commands(root)
		for _, selector := range m.by {
			listed.Flags().VisitAll(func(f *pflag.Flag) {
				if f.Name == m.by[0] || old.Flag(f.Name) != nil {
					return
				}

				line := append(strings.Fields(listed.CommandPath())[1:], "--"+f.Name+"=1", "--"+selector+"=1")
				want := "--" + f.Name + " and --" + selector + " do not go together"
				_, _, err := parse(line...)
				if base.ExitStatus(err) != base.ExitUsage || !strings.Contains(err.Error(), want) {
					t.Errorf("%s: %v", line, err)
				}
			})
		}
	}
}
