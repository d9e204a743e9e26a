package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/internal/sys/text"
)

// print writes data as the -o flag says: as JSON, or by table, which writes rows of cells.
func (a *app) print(v any, table func(row func(cells ...any))) error {
	switch a.format {
	case "json":
		e := json.NewEncoder(a.out)
		e.SetIndent("", "  ")
		e.SetEscapeHTML(false)
		return e.Encode(v)
	case "table":
	default:
		return fmt.Errorf("-o must be table or json, not %q", a.format)
	}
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

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// count says how many there are of something.
func count(n int, noun string) string { return text.Plural(n, noun) }
