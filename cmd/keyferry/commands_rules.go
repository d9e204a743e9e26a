package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Commands have the form "keyferry NOUN VERB", such as "slots create". This file adds what they all share: aliases, common flags, and
// helpful errors for wrong usage.

// applyRules gives a command and those below it what all commands have in common, so that none has to ask for it.
// TestCommandsFollowTheRules checks what cannot be added automatically.
func applyRules(a *base.App, c *cobra.Command) {
	addList(c)
	for _, sub := range c.Commands() {
		applyRules(a, sub)
	}

	addAliases(c)
	if !c.Runnable() {
		// Without this, cobra prints the help of a group for a mistyped verb, and reports success.
		base.Plain(c).RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
	}
	if !base.IsPlain(c) {
		a.AddOutputFlag(c).RunE = a.WithOutput(a.WithInput(c.RunE))
	}
	if !base.IsPlain(c) && c.Flag("yes") == nil { // a script need not know which commands ask
		c.Flags().Bool("yes", false, "do not ask for confirmation")
		c.Flag("yes").Hidden = true
	}

	checkUsage(a, c)
	addCompletion(a, c)
}

// addList gives the verb "list" to a noun that lists its objects without a verb.
func addList(noun *cobra.Command) {
	if noun.Runnable() && noun.HasSubCommands() && subcommand(noun, "list") == nil && !base.IsOverview(noun) {
		base.AddVerb(noun, "list", strings.Split(noun.Short, ";")[0])
	}
}

// subcommand returns the command below c with a name or alias, or nil.
func subcommand(c *cobra.Command, name string) *cobra.Command {
	for _, sub := range c.Commands() {
		if sub.Name() == name || sub.HasAlias(name) {
			return sub
		}
	}
	return nil
}

// synonyms are aliases: a command that has the first word of a line also answers to the others. Further words belong in commands_vocabulary.go.
var synonyms = [][]string{
	{"list", "ls"}, {"show", "get", "describe", "view", "info", "status"}, {"create", "add", "new"}, {"add", "create", "new"},
	{"remove", "delete", "rm"}, {"change", "set", "update", "edit"}, {"people", "person", "users", "user", "accounts", "account"},
}

// addAliases lets the commands below c answer to synonyms, and to their singular or plural, unless another command has that name.
func addAliases(c *cobra.Command) {
	for _, sub := range c.Commands() {
		names := append([]string{sub.Name()}, sub.Aliases...)
		var more []string
		for _, words := range synonyms {
			// Beside "destroy", words such as "delete" could mean either command, so "remove" gets no synonyms there.
			ambiguous := words[0] == "remove" && subcommand(c, "destroy") != nil
			if slices.Contains(names, words[0]) && !ambiguous {
				more = append(more, words[1:]...)
			}
		}

		for _, name := range names {
			if sub.HasSubCommands() {
				more = append(more, otherNumber(name))
			}
		}

		for _, name := range more {
			if subcommand(c, name) == nil {
				sub.Aliases = append(sub.Aliases, name)
			}
		}
	}
}

// otherNumber returns the singular of a plural noun, and the plural of any other.
func otherNumber(noun string) string {
	if stem, ok := strings.CutSuffix(noun, "ies"); ok {
		return stem + "y"
	}
	if stem, ok := strings.CutSuffix(noun, "s"); ok {
		return stem
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok {
		return stem + "ies"
	}
	return noun + "s"
}

// checkUsage makes a command refuse wrong arguments and flags before it does anything, and say what it expects.
func checkUsage(a *base.App, c *cobra.Command) {
	bind := bindArguments(c)
	check := c.Args
	if check == nil {
		check = cobra.NoArgs
	}

	c.Args = func(c *cobra.Command, args []string) error {
		args, err := bind(args)
		if err == nil {
			err = explainArguments(c, args, check(c, args))
		}
		if err == nil {
			err = checkFlags(a, c)
		}
		if err != nil {
			return base.WithStatus(base.ExitUsage, base.WithHint(c, err))
		}
		return nil
	}
}

// explainArguments replaces the errors of cobra for arguments, which have no type.
func explainArguments(c *cobra.Command, args []string, err error) error {
	switch {
	case err == nil:
	case strings.HasPrefix(err.Error(), "unknown command") && c.HasSubCommands():
		return unknownCommand(c, args)
	case strings.HasPrefix(err.Error(), "unknown command"):
		return fmt.Errorf("the argument %q is not expected. %s", args[0], base.UsageLine(c))
	case strings.Contains(err.Error(), "arg(s)"):
		return fmt.Errorf("wrong number of arguments. %s", base.UsageLine(c))
	}
	return err
}

// exclusiveFlags matches the error of cobra for flags that exclude each other, which has no type.
var exclusiveFlags = regexp.MustCompile(`^if any flags in the group .*; \[(.+)\] were all set$`)

// missingFlags matches the error of cobra for flags of which one is needed.
var missingFlags = regexp.MustCompile(`^at least one of the flags in the group \[(.+)\] is required$`)

func checkFlags(a *base.App, c *cobra.Command) error {
	var err error
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch {
		case f.Changed || f.Annotations[cobra.BashCompOneRequiredFlag] == nil:
		case slices.ContainsFunc(placeholders(c), func(p placeholder) bool { return strings.EqualFold(p.name, f.Name) }):
			err = fmt.Errorf("name the %s. %s", f.Name, base.UsageLine(c))
		default:
			err = fmt.Errorf("--%s is missing. %s", f.Name, base.UsageLine(c))
		}
	})

	err = cmp.Or(err, c.ValidateFlagGroups())
	if m := exclusiveFlags.FindStringSubmatch(fmt.Sprint(err)); m != nil {
		return fmt.Errorf("--%s cannot be used together", strings.ReplaceAll(m[1], " ", " and --"))
	}
	if m := missingFlags.FindStringSubmatch(fmt.Sprint(err)); m != nil {
		return fmt.Errorf("--%s is missing. %s", strings.ReplaceAll(m[1], " ", " or --"), base.UsageLine(c))
	}
	if err == nil && !base.IsFormat(a.Format) {
		return fmt.Errorf("-o must be table or json, not %q", a.Format)
	}
	return err
}

// flagError explains a flag that cannot be parsed. After a mistyped verb, the verb is the cause.
func flagError(c *cobra.Command, err error) error {
	if before := c.Flags().Args(); len(before) > 0 && c.HasSubCommands() {
		return base.WithStatus(base.ExitUsage, unknownCommand(c, before))
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedShortnames() == "" {
		name := unknown.GetSpecifiedName()
		if name == "json" {
			return base.UsageError("%w. For JSON, use -o json", err)
		}
		if c.CommandPath() == "keyferry keys create" && hasWord("size bits length key-size keysize curve algorithm alg key-type", name) {
			return base.UsageError("%w. --type names both the algorithm and the size, as in --type rsa-3072 or --type ec-p384", err)
		}
		if meant := similarFlags(c, name); len(meant) > 0 {
			return base.UsageError("%w. Did you mean --%s? See \"%s --help\"", err, strings.Join(meant, " or --"), c.CommandPath())
		}
	}
	return base.WithHint(c, base.UsageError("%w. See \"%s --help\"", err, c.CommandPath()))
}

// foreignFlags maps the flags of other programs, such as openssl, to ours. They are only suggested, because their values differ.
var foreignFlags = map[string]string{"subject": "name", "subj": "name", "cn": "name", "san": "host", "dns": "host", "out": "file", "force": "yes"}

// similarFlags returns the flags of a command that somebody may have meant by a name.
func similarFlags(c *cobra.Command, name string) (meant []string) {
	if ours := cmp.Or(foreignFlags[name], renamedFlags[name]); c.Flag(ours) != nil && !c.Flag(ours).Hidden {
		return []string{ours}
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && isSimilar(name, f.Name) {
			meant = append(meant, f.Name)
		}
	})
	return meant
}

// isSimilar reports whether a word begins a name or is a typing error for it. Only cobra's commands export that comparison.
func isSimilar(word, name string) bool {
	parent := &cobra.Command{SuggestionsMinimumDistance: min(2, len(word)/2)}
	parent.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	return len(parent.SuggestionsFor(word)) > 0
}

func unknownCommand(c *cobra.Command, words []string) error {
	word := words[0]
	if err := refuseRenamed(c, word); err != nil {
		return err
	}

	meant := suggestions(c, word)
	show := subcommand(c, "show")
	if len(meant) == 0 && show != nil && len(placeholders(show)) == 1 {
		return fmt.Errorf(`unknown command %q for %q. If that is a name, use "%[2]s show %[3]s". See "%[2]s --help"`,
			word, c.CommandPath(), text.ShellWord(word))
	}
	if len(meant) == 0 {
		return fmt.Errorf("unknown command %q for %q. See \"%[2]s --help\"", word, c.CommandPath())
	}
	return fmt.Errorf("unknown command %q for %q. Did you mean \"%s\"?", word, c.CommandPath(), strings.Join(meant, `" or "`))
}

// suggestions returns what somebody may have meant by a word after a command: the same word further down, or a similar one.
func suggestions(c *cobra.Command, word string) (meant []string) {
	c.SuggestionsMinimumDistance = 2
	if word == "" {
		return nil
	}

	for _, sub := range c.Commands() {
		if slices.Contains(sub.SuggestFor, word) && !sub.Hidden {
			meant = append(meant, sub.Name())
		} else if below := subcommand(sub, word); below != nil && !sub.Hidden && !below.Hidden {
			meant = append(meant, sub.Name()+" "+below.Name())
		}
	}

	if len(meant) == 0 || len(meant) > 3 {
		meant = c.SuggestionsFor(word)
	}

	if len(meant) == 0 && c.CommandPath() == "keyferry cluster" { // people look here for what is done to nodes
		for _, verb := range listed(subcommand(c.Root(), "nodes")) {
			if isSimilar(word, verb.Name()) {
				meant = append(meant, verb.CommandPath())
			}
		}
	}
	return meant
}
