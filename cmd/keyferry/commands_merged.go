package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Help lists one command for each job. The other commands for that job are hidden, and work as they were released.

// A merge hides a command, because a listed one does its job.
type merge struct {
	old    string // the hidden command
	listed string // the command that does its job, with the flags that it needs for that

	// A listed command that cannot do the job itself leaves it to the hidden one, if one of these flags is given. The flags that the
	// hidden one lacks become switches.
	by    []string
	short string // the summary of the listed command, with that job
}

var merges = []merge{
	{old: "api-tokens whoami", listed: "api-tokens show"},
	{old: "backup change list", listed: "backup change"},
	{old: "backup checklist list", listed: "backup checklist"},
	{old: "backup destinations test", listed: "backup test"},
	{old: "clients resume", listed: "clients open"},
	{old: "cluster set", listed: "cluster settings"},
	{old: "cluster show", listed: "status"},
	{old: "coverage", listed: "keys list"},
	{old: "custody", listed: "slots codes"},
	{old: "domains remove-spare", listed: "domains spare --remove", by: []string{"remove"},
		short: "Create, replace or remove the spare code of a key domain"},
	{old: "escrow recover", listed: "keys restore --escrow"},
	{old: "keys close-export", listed: "keys exports --close", by: []string{"close"},
		short: "List the open exports and the keys that were exported, or close exports"},
	{old: "keys crl download", listed: "keys crl show --file", by: []string{"file", "pem"},
		short: "Show the CRL of a CA key with the certificates that it has signed, or download it"},
	{old: "keys destroyed", listed: "keys list --show destroyed"},
	{old: "keys end-import", listed: "keys prepare-import --end", by: []string{"end"},
		short: "Create the public key for which another system wraps keys, or end such an import"},
	{old: "keys put-back-certificate", listed: "keys certificate-history --put-back", by: []string{"put-back"},
		short: "List or save earlier and issued certificates, or put an earlier one back"},
	{old: "keys vanished", listed: "keys list --show vanished"},
	{old: "keys withdraw-destruction", listed: "keys restore --destroyed"},
	{old: "nodes losses", listed: "nodes show --losses", by: []string{"losses"},
		short: "Show a node with its slots and alerts, or what is lost with it"},
	{old: "notifications list", listed: "notifications"},
	{old: "notifications recipients test", listed: "notifications test"},
	{old: "programs", listed: "clients"},
	{old: "programs", listed: "applications"},
	{old: "slots schedule-rotation", listed: "slots rotate-code --days", by: []string{"days"},
		short: "Replace the generated authentication code of a slot, now or regularly"},
	{old: "sync keep", listed: "keys restore"},
	{old: "sync receipt", listed: "sync export --receipt"},
	{old: "sync receipt export", listed: "sync export --receipt", by: []string{"receipt"},
		short: "Write a package that this node has, or its receipt, to a file"},
	{old: "sync receipt import", listed: "sync import"},
	{old: "sync restore", listed: "keys restore"},
}

// commands returns the hidden command and the listed one.
func (m merge) commands(root *cobra.Command) (old, listed *cobra.Command) {
	old, _ = find(root, strings.Fields(m.old))
	listed, _ = find(root, strings.Fields(m.listed))
	return old, listed
}

// use returns the usage of the hidden command under the name of the listed one.
func (m merge) use(old, listed *cobra.Command) string {
	use := listed.Name() + strings.TrimPrefix(old.Use, old.Name())
	if !strings.Contains(use, " --"+m.by[0]) {
		use += " --" + m.by[0]
	}
	return use
}

// applyMerges hides the merged commands, and adds their jobs to the help of the listed ones.
func applyMerges(root *cobra.Command) {
	for _, m := range merges {
		old, listed := m.commands(root)
		hide(old)
		if len(m.by) > 0 {
			m.offer(old, listed)
		}
	}
}

func hide(c *cobra.Command) {
	c.Hidden = true
	for _, sub := range c.Commands() {
		hide(sub)
	}
}

// offer shows the usage and the flags of the hidden command in the help of the listed one. That one never runs with those flags.
func (m merge) offer(old, listed *cobra.Command) {
	listed.Long = fmt.Sprintf("%s\n\n  %s %s\n\n%s", description(listed), listed.Parent().CommandPath(), m.use(old, listed), description(old))
	listed.Short = m.short

	var added []string
	if old.Flags().Lookup(m.by[0]) == nil {
		listed.Flags().Bool(m.by[0], false, strings.ToLower(old.Short[:1])+old.Short[1:])
		added = append(added, m.by[0])
	}

	old.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || listed.Flags().Lookup(f.Name) != nil {
			return
		}
		shown := *f
		shown.Annotations = nil // the listed command does not require it
		if !slices.Contains(m.by, f.Name) {
			shown.Usage = "with --" + m.by[0] + ": " + f.Usage
		}
		listed.Flags().AddFlag(&shown)
		added = append(added, f.Name)
	})

	check := listed.Args
	listed.Args = func(c *cobra.Command, args []string) error {
		if i := slices.IndexFunc(added, c.Flags().Changed); i >= 0 {
			return base.UsageError("--%s is only for \"%s %s\"", added[i], c.Parent().CommandPath(), m.use(old, listed))
		}
		return check(c, args)
	}
}

func description(c *cobra.Command) string { return cmp.Or(c.Long, c.Short+".") }

// handOver puts a hidden command in the place of the listed one, if the command line asks for its job.
func handOver(root *cobra.Command, args []string) {
	called, rest, err := root.Find(args)
	if err != nil || slices.Contains(rest, "--help") || slices.Contains(rest, "-h") {
		return
	}

	if end := slices.Index(rest, "--"); end >= 0 {
		rest = rest[:end]
	}

	for _, m := range merges {
		old, listed := m.commands(root)
		selector := slices.IndexFunc(rest, m.isSelector)
		if listed == called && selector >= 0 {
			given, _, _ := strings.Cut(rest[selector], "=")
			old.SetFlagErrorFunc(explainConflict(listed, given))
			m.replace(old, listed)
			return
		}
	}
}

// explainConflict words the error for a flag that the listed command has, but not for the job that selector has chosen.
func explainConflict(listed *cobra.Command, selector string) func(*cobra.Command, error) error {
	return func(c *cobra.Command, err error) error {
		unknown, ok := errors.AsType[*pflag.NotExistError](err)
		if !ok {
			return flagError(c, err)
		}

		flag := listed.Flags().Lookup(unknown.GetSpecifiedName())
		if letters := unknown.GetSpecifiedShortnames(); letters != "" {
			flag = listed.Flags().ShorthandLookup(letters[:1])
		}

		if flag == nil {
			return flagError(c, err)
		}
		return base.UsageError("--%s and %s do not go together. Leave out one of them. Usage: %s %s",
			flag.Name, selector, c.Parent().CommandPath(), c.Use)
	}
}

func (m merge) isSelector(word string) bool {
	flag, _, _ := strings.Cut(word, "=")
	name, isFlag := strings.CutPrefix(flag, "--")
	return isFlag && slices.Contains(m.by, name)
}

func (m merge) replace(old, listed *cobra.Command) {
	parent := listed.Parent()
	old.Use = m.use(old, listed)
	old.Aliases = listed.Aliases
	old.Parent().RemoveCommand(old)
	parent.RemoveCommand(listed)
	parent.AddCommand(old)
	if old.Flags().Lookup(m.by[0]) != nil {
		return
	}

	// The word may have been the value of another flag, or the switch may be off. Neither asks for this job.
	on := old.Flags().Bool(m.by[0], false, "")
	check := old.Args
	old.Args = func(c *cobra.Command, args []string) error {
		if !*on {
			return base.UsageError("give --%s without a value, or leave it out", m.by[0])
		}
		return check(c, args)
	}
}

// listedName returns the command line that help shows for the job of a command.
func listedName(c *cobra.Command) string {
	for _, m := range merges {
		if "keyferry "+m.old == c.CommandPath() {
			return "keyferry " + m.listed
		}
	}
	return c.CommandPath()
}
