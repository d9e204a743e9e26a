package text

import "strings"

// Cell returns s for a cell of a CSV file, so that spreadsheets do not take it for a formula.
func Cell(s string) string {
	if s != "" && strings.ContainsAny(s[:1], "=+-@\t\r\n") {
		return "'" + s
	}
	return s
}
