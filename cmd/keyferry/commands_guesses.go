package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// A guess is a command line in other words or another order than ours, such as "partition ls" or "generate key". One that can mean only one
// command runs it, and says so. Any other gets the candidates, and runs nothing. The words are in commands_vocabulary.go.

// A reading is what a command line means.
type reading struct {
	args  []string // for cobra
	notes []string // for the user, before the command runs
}

// interpret reads a command line. It leaves one that names a command as it is, and also one that it does not understand, which cobra refuses.
func interpret(root *cobra.Command, args []string) (reading, error) {
	n := commonFlags(root, args)
	words := args[n:]
	r := reading{args: args}
	c, rest := find(root, words)
	typed := words[:len(words)-len(rest)]

	if len(rest) > 0 {
		if err := refuseRenamed(c, rest[0]); err != nil {
			return r, err
		}
	}

	if isGuess(c, typed, rest) {
		s := readSentence(root, words)
		meant, others := s.commands()
		switch {
		case s.verb == "approve" && (s.noun == noWord || s.noun == "approvals"):
			return r, base.UsageError(`people approve in WebConf, on the page Approvals. "keyferry approvals list" shows the requests`)
		case len(others) > 0:
			return r, noSuchCommand(strings.Join(s.typed, " "), others)
		case meant != "":
			c, _ = find(root, strings.Fields(meant))
			typed = s.typed
			r.args = slices.Concat(args[:n], strings.Fields(meant), s.rest)
			if !s.hasOnlyNamesOf(c) {
				r.notes = append(r.notes, fmt.Sprintf("Running %q.", "keyferry "+meant))
			}
		case s.command != nil && s.command != c && !s.verbFirst: // its own error names the verb, and suggests others
			r.args = slices.Concat(args[:n], strings.Fields(s.noun), []string{s.verb}, s.rest)
		}
	}

	r.notes = append(r.notes, remarksOn(c, typed)...)
	return r, nil
}

// noSuchCommand refuses some words, and names the commands that they may mean.
func noSuchCommand(typed string, candidates []string) error {
	return base.UsageError(`there is no command %q. Did you mean "keyferry %s"?`, typed, strings.Join(candidates, `" or "keyferry `))
}

// commonFlags returns how many words at the beginning are -o or global flags, each of which has a value.
func commonFlags(root *cobra.Command, words []string) (n int) {
	for n < len(words) {
		flag, _, joined := strings.Cut(words[n], "=")
		name, isLong := strings.CutPrefix(flag, "--")
		if flag != "-o" && flag != "--output" && (!isLong || root.PersistentFlags().Lookup(name) == nil) {
			break
		}
		n++
		if !joined {
			n++
		}
	}
	return min(n, len(words))
}

func startsWithWord(words []string) bool { return len(words) > 0 && !strings.HasPrefix(words[0], "-") }

// isGuess reports whether a command line is wrong as it stands. Its first words, typed, name the command c.
func isGuess(c *cobra.Command, typed, rest []string) bool {
	if c.HasSubCommands() {
		return startsWithWord(rest)
	}

	switch path := c.CommandPath(); {
	case len(rest) > 0 && path == "keyferry status":
		return nounOf(c.Root(), rest[0]) != ""
	case len(rest) > 0 && path == "keyferry cluster settings":
		return kindOf(rest[0]) != nil
	}

	// In "slot status", other words than ours ask for all slots. In "slots show", a script may have lost the name.
	inOtherWords := "keyferry "+strings.Join(typed, " ") != c.CommandPath()
	return c.Name() == "show" && inOtherWords && needsArgument(c) && commonFlags(c.Root(), rest) == len(rest)
}

func needsArgument(c *cobra.Command) bool {
	arguments := strings.Fields(c.Use)[1:][:len(placeholders(c))]
	return slices.ContainsFunc(arguments, func(word string) bool { return !strings.HasPrefix(word, "[") })
}

const noWord = "-" // in place of a noun or a verb

// A sentence is a command line, divided into its parts.
type sentence struct {
	root      *cobra.Command
	noun      string         // by our name
	command   *cobra.Command // of the noun, if it has one
	verb      string         // as it was typed
	verbFirst bool
	typed     []string // the words of the noun and the verb
	rest      []string // arguments and flags
}

// readSentence finds the noun and the verb in "NOUN VERB", "VERB NOUN" or "VERB-NOUN". Either may be missing.
func readSentence(root *cobra.Command, words []string) sentence {
	if len(words) > 1 && hasWord("show get view list print", words[0]) && hasWord(views, words[1]) {
		words = words[1:]
	}

	s := sentence{root: root, verb: noWord}
	s.noun, s.rest = readNoun(root, words)
	first, second, _ := strings.Cut(words[0], "-")

	switch {
	case s.noun != noWord && startsWithWord(s.rest):
		s.verb = s.rest[0]
		s.rest = s.rest[1:]
	case s.noun != noWord:
	case kindOf(first) != nil && nounOf(root, second) != "":
		s.verb = first
		s.verbFirst = true
		s.noun, s.rest = readNoun(root, slices.Concat([]string{second}, words[1:]))
	default:
		s.verb = words[0]
		s.verbFirst = true
		s.noun, s.rest = readNoun(root, words[1:])
	}

	if c, unknown := find(root, strings.Fields(s.noun)); len(unknown) == 0 {
		s.command = c
	}
	if nounOf(root, s.verb) != "" && s.verbNamed(s.verb) == nil && len(s.rest) > 0 && hasWord("list ls", s.rest[0]) { // as in "hsm tokens list"
		s.rest = s.rest[1:]
	}

	s.typed = words[:len(words)-len(s.rest)]
	return s
}

// readNoun returns the noun that the first words name, and the other words.
func readNoun(root *cobra.Command, words []string) (noun string, rest []string) {
	if len(words) == 0 || nounOf(root, words[0]) == "" {
		return noWord, words
	}

	noun = nounOf(root, words[0])
	for rest = words[1:]; len(rest) > 0; rest = rest[1:] {
		c, _ := find(root, strings.Fields(noun))
		sub := subcommand(c, rest[0])
		next := nounOf(root, rest[0])
		switch {
		case c != root && sub != nil && sub.HasSubCommands():
			noun += " " + sub.Name()
		case slices.Contains(within[noun], next):
			noun = next
		case c != root && sub != nil: // a verb
			return noun, rest
		case next == noun || strings.HasPrefix(next, noun+" "):
			noun = next
		default:
			return noun, rest
		}
	}
	return noun, rest
}

// nounOf returns our name for a noun, or "".
func nounOf(root *cobra.Command, word string) string {
	if c := subcommand(root, word); c != nil && c.HasSubCommands() {
		return c.Name()
	}
	for noun, others := range nouns {
		if hasNoun(others, word) || (!strings.Contains(noun, " ") && hasNoun(noun, word)) {
			return noun
		}
	}
	return ""
}

func hasWord(list, word string) bool { return slices.Contains(strings.Fields(list), word) }

// hasNoun reports whether a list has a word, or its singular.
func hasNoun(list, word string) bool {
	return hasWord(list, word) || (strings.HasSuffix(word, "s") && hasWord(list, otherNumber(word)))
}

// kindOf returns the kind of a verb, or nil.
func kindOf(word string) *verb {
	for i, v := range verbs {
		if hasWord(v.ours, word) || hasWord(v.others, word) {
			return &verbs[i]
		}
	}
	return nil
}

// kind returns the name of the kind of the sentence's verb, or else the verb.
func (s sentence) kind() string {
	if v := kindOf(s.verb); v != nil {
		return strings.Fields(v.ours)[0]
	}
	return s.verb
}

// commands returns the one command that the sentence means, or else the candidates, if there are any.
func (s sentence) commands() (meant string, others []string) {
	meant, others = s.search()
	if meant == "status" && startsWithWord(s.rest) { // it is about something that we have no word for
		return "", nil
	}

	// This command changes the settings that its arguments name, which a word such as "show" must not do.
	reads := slices.Contains([]string{"list", "show", noWord}, s.kind())
	if meant == "cluster settings" && reads && !s.isBare() {
		return "", []string{meant}
	}
	return meant, others
}

// isBare reports whether the sentence names no object.
func (s sentence) isBare() bool { return commonFlags(s.root, s.rest) == len(s.rest) }

// search goes from what is most exact to what is most general.
func (s sentence) search() (meant string, others []string) {
	own := s.verbNamed(s.verb)
	if s.verbFirst && s.verb == "get" && !startsWithWord(s.rest) && s.verbNamed("list") != nil { // as with kubectl
		return s.noun + " list", nil
	}
	if own != nil && (own.Name() != "show" || !needsArgument(own) || !s.isBare()) {
		return s.noun + " " + own.Name(), nil
	}

	if s.verb == "help" && s.command != nil {
		return s.noun + " --help", nil
	}

	words := []string{s.verb, s.kind()}
	if s.noun == noWord && startsWithWord(s.rest) { // "disable anna" is not about a slot
		words = words[:1]
	}

	for _, word := range words {
		if commands := s.lookUp(candidates, word); commands != "" {
			return "", strings.Split(commands, ", ")
		}
		if command := s.lookUp(meanings, word); command != "" {
			return command, nil
		}
	}

	found := s.verbsOfKind()
	if len(found) == 1 {
		return found[0], nil
	}
	return "", found
}

func (s sentence) lookUp(table []phrase, verb string) string {
	for _, p := range table {
		if p.noun == s.noun && hasWord(p.verbs, verb) {
			return p.commands
		}
	}
	return ""
}

// verbNamed returns the command of the noun with a name or alias, or nil.
func (s sentence) verbNamed(word string) *cobra.Command {
	if s.command == nil {
		return nil
	}
	return subcommand(s.command, word)
}

// verbsOfKind returns the commands of the noun that do what the verb says.
func (s sentence) verbsOfKind() (found []string) {
	show := s.verbNamed("show")
	showsAll := show == nil || (needsArgument(show) && s.isBare())

	var names []string
	switch kind := s.kind(); {
	case kind == noWord && s.verbNamed("list") == nil && s.command != nil:
		return []string{s.noun}
	case kind == noWord, kind == "show" && showsAll:
		names = []string{"list"}
	case kind == "list" && s.verbNamed("list") == nil:
		names = []string{"show"}
	case kind == "remove" && s.verbNamed("destroy") != nil: // it could mean either
		names = []string{"destroy", "remove"}
	case kindOf(s.verb) != nil:
		names = strings.Fields(kindOf(s.verb).ours)
	}

	for _, name := range names {
		if c := s.verbNamed(name); c != nil && !slices.Contains(found, s.noun+" "+c.Name()) {
			found = append(found, s.noun+" "+c.Name())
		}
	}
	return found
}

// hasOnlyNamesOf reports whether the sentence differs from a command only by its order and by aliases, so that nobody needs to be told.
func (s sentence) hasOnlyNamesOf(c *cobra.Command) bool {
	return s.verbFirst && len(s.typed) == 2 && subcommand(s.root, s.typed[1]) == c.Parent() && (s.verbNamed(s.verb) == c || s.verb == "get")
}

// remarksOn returns the remarks for a command that was called by some words.
func remarksOn(c *cobra.Command, typed []string) (texts []string) {
	for _, r := range remarks {
		said := slices.ContainsFunc(typed, func(word string) bool { return hasNoun(r.words, word) })
		if said && strings.TrimSuffix(c.CommandPath(), " list") == "keyferry "+r.command {
			texts = append(texts, r.text)
		}
	}
	return texts
}
