package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestRecordedFlags checks that the recorded commands still exist, with the shorthand, type and default of
// each flag. "make record-answers" copies this file into an earlier commit, so it uses no other test file.
func TestRecordedFlags(t *testing.T) {
	t.Setenv("KEYFERRY_SOCKET", "")
	var lines []string
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		lines = append(lines, c.CommandPath())
		for _, alias := range c.Aliases {
			lines = append(lines, c.CommandPath()+" alias "+alias)
		}
		describe := func(f *pflag.Flag) {
			line := fmt.Sprintf("%s --%s %s %q", c.CommandPath(), f.Name, f.Value.Type(), f.DefValue)
			if f.Shorthand != "" {
				line += " -" + f.Shorthand
			}
			lines = append(lines, line)
		}
		c.LocalFlags().VisitAll(describe)
		c.InheritedFlags().VisitAll(describe)
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newApp(nil, nil, nil).root())

	if path := os.Getenv("KEYFERRY_RECORD_FLAGS"); path != "" {
		if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	var recorded []byte
	for _, commit := range []string{"b7f3075", "b2e9777", "c22d4f5"} {
		text, err := os.ReadFile("../../testdata/answers/" + commit + "/flags.txt")
		if err != nil {
			t.Fatal(err)
		}
		recorded = append(recorded, text...)
	}
	// These flags can now be repeated, to wait for several keys.
	widened := strings.NewReplacer(`wait --id string ""`, `wait --id stringArray "[]"`, `wait --label string ""`, `wait --label stringArray "[]"`)
	for line := range strings.Lines(widened.Replace(string(recorded))) {
		if !slices.Contains(lines, strings.TrimSpace(line)) {
			t.Errorf("removed or changed: %s", line)
		}
	}
}
