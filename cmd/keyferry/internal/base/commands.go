package base

import (
	"strings"

	"github.com/spf13/cobra"
)

// ChoicesAnnotation is the annotation of a flag whose values its name does not tell.
const ChoicesAnnotation = "choices"

// SetChoices says which values the shell offers for a flag.
func SetChoices(c *cobra.Command, flag string, values ...string) {
	_ = c.Flags().SetAnnotation(flag, ChoicesAnnotation, values) // the tests of completion notice a wrong name
}

const plainNote = "plain"

// Plain marks a command without a result. It gets neither -o nor progress.
func Plain(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{plainNote: "true"}
	return c
}

// IsPlain reports whether Plain has marked a command.
func IsPlain(c *cobra.Command) bool { return c.Annotations[plainNote] != "" }

const overviewNote = "overview"

// Overview marks a noun that shows something else than a list of its objects. It does not get the verb "list".
func Overview(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{overviewNote: "true"}
	return c
}

// IsOverview reports whether Overview has marked a command.
func IsOverview(c *cobra.Command) bool { return c.Annotations[overviewNote] != "" }

const repeatsNote = "repeats"

// RepeatsNoun reports whether AddVerb has added a command.
func RepeatsNoun(c *cobra.Command) bool { return c.Annotations[repeatsNote] != "" }

// AddVerb adds a verb that does the same as its noun alone.
func AddVerb(noun *cobra.Command, verb, short string) {
	c := &cobra.Command{Use: verb, Short: short, Args: noun.Args, PreRunE: noun.PreRunE, RunE: noun.RunE, PostRun: noun.PostRun}
	c.Annotations = map[string]string{repeatsNote: "true"}
	c.Flags().AddFlagSet(noun.Flags())
	noun.AddCommand(c)
}

// UsageLine returns the form of a command, for the end of an error.
func UsageLine(c *cobra.Command) string {
	return "Usage: " + strings.TrimSuffix(c.UseLine(), " [flags]")
}
