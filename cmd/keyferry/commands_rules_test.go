package main

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// TestMistypedCommandsFail walks all commands. None may accept more words than its usage has, so a script never takes help for success.
func TestMistypedCommandsFail(t *testing.T) {
	t.Parallel()
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			if found, _, _ := c.Find([]string{sub.Name()}); found != sub {
				t.Errorf("there are two commands %q", sub.CommandPath())
			}
			walk(sub)
		}
		if c.HasParent() && c.Use == c.Name() && (!c.Runnable() || c.ValidateArgs([]string{"mistyped"}) == nil) {
			t.Errorf("%q accepts an unknown word", c.CommandPath())
		}
		if c.HasParent() && c.Args == nil {
			t.Errorf("%q does not check its arguments", c.CommandPath())
		}
		if list, _, err := c.Find([]string{"list"}); strings.HasPrefix(c.Short, "List ") && c.HasSubCommands() && (err != nil || list == c) {
			t.Errorf("%q has no verb \"list\"", c.CommandPath())
		}
	}
	walk(newApp(nil, nil, nil).root())

	for command, says := range map[string]string{
		"cluster remvoe node3":   `Did you mean "remove"?`,
		"sync improt x.keyferry": `Did you mean "import"?`,
		"keys delete ca root":    `Did you mean "destroy" or "remove"?`,
		"slots add ca":           `Did you mean "create"?`,
		"keys crl frobnicate":    `See "keyferry keys crl --help"`,
		"stauts":                 "status",
	} {
		if err := newApp(nil, io.Discard, io.Discard).run(t.Context(), strings.Fields(command)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", command, err)
		}
	}
}
