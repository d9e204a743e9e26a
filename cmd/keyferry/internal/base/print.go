package base

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/spf13/cobra"
)

// Values of -o.
const (
	FormatTable = "table"
	FormatJSON  = "json"
)

// IsFormat reports whether s is a value of -o.
func IsFormat(s string) bool { return s == FormatTable || s == FormatJSON }

// AddOutputFlag gives a command the flag -o, unless it has it. The table of commands does this for all of them.
func (a *App) AddOutputFlag(c *cobra.Command) *cobra.Command {
	if c.Flags().Lookup("output") == nil {
		c.Flags().StringVarP(&a.Format, "output", "o", FormatTable, "output `format`: table or json")
	}
	return c
}

// WithOutput shows progress while a command runs. With -o json, it sends all text to standard error, and prints one JSON value at
// the end: the result of the command, or an empty object if it has succeeded without one.
func (a *App) WithOutput(run RunFunc) RunFunc {
	return func(c *cobra.Command, args []string) error {
		if !slices.Contains(args, "-") { // for that file, a person may type
			a.StartProgress()
			defer a.Progress.Stop()
		}
		if a.Format == FormatJSON {
			a.Out = a.Err
		}
		err := run(c, args)
		if a.Format != FormatJSON || a.Answered || err != nil && a.Result == nil {
			return err
		}
		if a.Result == nil {
			a.Result = struct{}{}
		}
		return cmp.Or(err, a.PrintJSON(a.Result))
	}
}

// PrintJSON prints the result of a command at once.
func (a *App) PrintJSON(v any) error {
	a.Answered = true
	e := json.NewEncoder(a.Stdout)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// Print makes v the result of the command. Without -o json, it prints the table instead.
func (a *App) Print(v any, table func(row func(cells ...any))) error {
	if a.Result = v; a.Format == FormatJSON {
		return nil
	}
	return a.PrintTable(table)
}

// IfEmpty can follow the cells of a table's header. If the table has no rows, a terminal shows this sentence instead of the header.
// A pipe or file always gets the header, because scripts skip it.
type IfEmpty string

// PrintTable prints rows of cells in columns.
func (a *App) PrintTable(table func(row func(cells ...any))) error {
	var rows [][]string
	sentences := map[int]IfEmpty{} // by the index of the header
	table(func(cells ...any) {
		var texts []string
		for _, c := range cells {
			if sentence, ok := c.(IfEmpty); ok {
				sentences[len(rows)] = sentence
				continue
			}
			texts = append(texts, Printable(fmt.Sprint(c)))
		}
		rows = append(rows, texts)
	})

	w := tabwriter.NewWriter(a.Out, 0, 0, 2, ' ', 0)
	for i, texts := range rows {
		endsTable := i+1 == len(rows) || len(rows[i+1]) < 2 // a blank line or a sentence ends a table
		if sentences[i] != "" && endsTable && a.writesToTerminal() {
			texts = []string{Printable(string(sentences[i]))}
		}
		fmt.Fprintln(w, strings.Join(texts, "\t"))
	}
	return w.Flush()
}

// Show prints an answer, unless there is an error instead.
func (a *App) Show(v any, err error, table func(row func(cells ...any))) error {
	if err != nil {
		return err
	}
	return a.Print(v, table)
}

// Printable keeps labels that other programs chose from writing to the terminal what they like.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, s)
}

// PrintParagraph writes indented text, wrapped to fit a terminal.
func PrintParagraph(indent, text string, row func(...any)) {
	const width = 100
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(indent)+len(line)+len(word) > width {
			row(indent + strings.TrimSpace(line))
			line = ""
		}
		line += word + " "
	}
	if line != "" {
		row(indent + strings.TrimSpace(line))
	}
}

// Note writes a text for people, if there is one.
func (a *App) Note(text string) {
	if text != "" {
		fmt.Fprintln(a.Err, Printable(text))
	}
}
