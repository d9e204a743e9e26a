package commanddocs

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Reference returns the help of root and of each command that it lists, as Markdown.
func Reference(root *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "## %s\n%s\n", root.Name(), prose(root.Long))
	writeFlags(&b, "flag of all commands", root.PersistentFlags())
	b.WriteString("\n| command | what it does |\n|---|---|\n")
	for _, c := range listed(root) {
		fmt.Fprintf(&b, "| [`%s`](#%s) | %s |\n", c.Name(), strings.ReplaceAll(c.CommandPath(), " ", "-"), cell(c.Short))
	}
	for _, c := range listed(root) {
		writeCommand(&b, c, "###")
	}
	return b.String()
}

// listed leaves out the commands that cobra adds for each shell.
func listed(c *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool { return sub.Hidden || c.Name() == "completion" })
}

func writeCommand(b *strings.Builder, c *cobra.Command, heading string) {
	fmt.Fprintf(b, "\n%s %s\n", heading, c.CommandPath())
	if strings.Contains(c.Use, " ") {
		fmt.Fprintf(b, "```\n%s\n```\n", strings.TrimSuffix(c.UseLine(), " [flags]"))
	}
	fmt.Fprintf(b, "%s\n", prose(cmp.Or(c.Long, c.Short+".")))
	writeFlags(b, "flag", c.LocalFlags())
	if c.Example != "" && len(listed(c)) == 0 { // a noun repeats the examples of its verbs
		fmt.Fprintf(b, "\nFor example:\n%s\n", prose(c.Example))
	}
	for _, sub := range listed(c) {
		writeCommand(b, sub, "####")
	}
}

// writeFlags leaves out -h and -o, which the page explains once.
func writeFlags(b *strings.Builder, title string, flags *pflag.FlagSet) {
	head := "\n| " + title + " | meaning |\n|---|---|\n"
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" || f.Name == "output" {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
			usage += " (default: " + strings.Trim(f.DefValue, "[]") + ")"
		}
		name := strings.TrimSpace("--" + f.Name + " " + strings.ToUpper(value))
		fmt.Fprintf(b, "%s| `%s` | %s |\n", head, strings.ReplaceAll(name, "|", `\|`), cell(usage))
		head = ""
	})
}

var (
	markup = strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", `\<`, "[", `\[`, "`", "\\`", "|", `\|`)
	block  = regexp.MustCompile(`(?m)((?:^  .*\n?)+)|(?:^ ?\S.*\n?)+`)
	indent = regexp.MustCompile(`(?m)^  `)
)

func cell(text string) string { return markup.Replace(strings.Join(strings.Fields(text), " ")) }

// prose converts a help text. Indented lines are tables or commands, and become code blocks.
func prose(help string) string {
	var parts []string
	for _, m := range block.FindAllStringSubmatch(help, -1) {
		if m[1] == "" {
			parts = append(parts, cell(m[0]))
		} else {
			parts = append(parts, "```\n"+indent.ReplaceAllString(strings.TrimRight(m[1], "\n"), "")+"\n```")
		}
	}
	return strings.Join(parts, "\n\n")
}
