package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// This file has the rules that all commands follow.

// listing returns a noun that lists its objects when it has no verb, and gives it the verb "list" for the same.
func listing(noun *cobra.Command) *cobra.Command {
	list := &cobra.Command{Use: "list", Short: strings.Split(noun.Short, ";")[0], Args: noun.Args, PreRunE: noun.PreRunE, RunE: noun.RunE}
	list.Flags().AddFlagSet(noun.Flags())
	noun.AddCommand(list)
	return noun
}

// checkArgs makes a command and those below it fail on an argument that they do not know, and say what they expect.
// Without that, cobra prints the help of a group for a mistyped verb, and reports success.
func checkArgs(c *cobra.Command) {
	for _, sub := range c.Commands() {
		checkArgs(sub)
	}
	if !c.HasParent() { // cobra checks the first word itself
		return
	}
	if !c.Runnable() {
		c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
	}
	check := c.Args
	if check == nil && c.Use != c.Name() {
		return
	} else if check == nil {
		check = cobra.NoArgs
	}
	c.Args = func(c *cobra.Command, args []string) error {
		err := check(c, args)
		switch {
		case err == nil:
		case strings.HasPrefix(err.Error(), "unknown command"):
			return fmt.Errorf("%w. %s", err, suggestion(c, args[0]))
		case strings.Contains(err.Error(), "arg(s)"):
			return fmt.Errorf("%w. Usage: %s", err, strings.TrimSuffix(c.UseLine(), " [flags]"))
		}
		return err
	}
}

// synonyms are verbs that other programs use for the same thing.
var synonyms = [][]string{
	{"create", "add", "new", "invite"}, {"remove", "delete", "rm", "destroy", "revoke"}, {"list", "ls"}, {"show", "get", "describe", "status"},
}

// suggestion returns a sentence on what somebody may have meant by a word after a command.
func suggestion(c *cobra.Command, word string) string {
	c.SuggestionsMinimumDistance = 2
	var meant []string
	for _, sub := range c.Commands() {
		same := func(verbs []string) bool { return slices.Contains(verbs, word) && slices.Contains(verbs, sub.Name()) }
		if slices.ContainsFunc(synonyms, same) && !sub.Hidden {
			meant = append(meant, sub.Name())
		}
	}
	if len(meant) == 0 {
		meant = c.SuggestionsFor(word)
	}
	if len(meant) == 0 {
		return fmt.Sprintf("See \"%s --help\"", c.CommandPath())
	}
	return fmt.Sprintf("Did you mean \"%s\"?", strings.Join(meant, `" or "`))
}
