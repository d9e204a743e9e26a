package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/spf13/cobra"
)

// Values of -o.
const (
	formatTable = "table"
	formatJSON  = "json"
)

func isFormat(s string) bool { return s == formatTable || s == formatJSON }

// dataFlag gives a command the flag -o, unless it has it. applyRules does this for all commands.
func (a *app) dataFlag(c *cobra.Command) *cobra.Command {
	if c.Flags().Lookup("output") == nil {
		c.Flags().StringVarP(&a.format, "output", "o", formatTable, "output `format`: table or json")
	}
	return c
}

// withOutput shows progress while a command runs. With -o json, it sends all text to standard error, and prints one JSON value at
// the end: the result of the command, or an empty object if it has succeeded without one.
func (a *app) withOutput(run runFunc) runFunc {
	return func(c *cobra.Command, args []string) error {
		if !slices.Contains(args, "-") { // for that file, a person may type
			a.startProgress()
			defer a.progress.stop()
		}
		if a.format == formatJSON {
			a.out = a.err
		}
		err := run(c, args)
		if a.format != formatJSON || a.answered || err != nil && a.result == nil {
			return err
		}
		if a.result == nil {
			a.result = struct{}{}
		}
		return cmp.Or(err, a.printJSON(a.result))
	}
}

// printJSON prints the result of a command at once.
func (a *app) printJSON(v any) error {
	a.answered = true
	e := json.NewEncoder(a.stdout)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// print makes v the result of the command. Without -o json, it prints the table instead.
func (a *app) print(v any, table func(row func(cells ...any))) error {
	if a.result = v; a.format == formatJSON {
		return nil
	}
	return a.printTable(table)
}

// printTable prints rows of cells in columns.
func (a *app) printTable(table func(row func(cells ...any))) error {
	w := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
	table(func(cells ...any) {
		texts := make([]string, len(cells))
		for i, c := range cells {
			texts[i] = printable(fmt.Sprint(c))
		}
		fmt.Fprintln(w, strings.Join(texts, "\t"))
	})
	return w.Flush()
}

// show prints an answer, unless there is an error instead.
func (a *app) show(v any, err error, table func(row func(cells ...any))) error {
	if err != nil {
		return err
	}
	return a.print(v, table)
}

// printable keeps labels that other programs chose from writing to the terminal what they like.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, s)
}

// ago is a time as people say it.
func ago(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	d := time.Since(t)
	switch {
	case d < time.Minute:
		return "just now"
	case d < time.Hour:
		return fmt.Sprintf("%d min ago", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h ago", int(d.Hours()))
	}
	return fmt.Sprintf("%d days ago", int(d.Hours()/24))
}

func orDash(s string) string { return cmp.Or(s, "-") }

// count says how many there are of something.
func count(n int, noun string) string { return text.Plural(n, noun) }
