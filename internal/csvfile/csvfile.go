// Package csvfile writes all CSV files. Other people and programs choose labels and subjects, so no cell may become a formula.
package csvfile

import (
	"encoding/csv"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// A spreadsheet that splits at semicolons or tabs does not see the quotes around a value, so a cell begins after each of these.
	separators = ";\t\r\n"

	formulaStarts = "=+-@＝＋－＠\t\r"
)

// Write writes a table in UTF-8, as in RFC 4180.
func Write(to io.Writer, rows [][]string) error {
	w := csv.NewWriter(to)
	var cells []string
	for _, row := range rows {
		cells = cells[:0]
		for _, value := range row {
			cells = append(cells, asText(value))
		}
		if err := w.Write(cells); err != nil {
			return err
		}
	}

	w.Flush()
	return w.Error()
}

// WriteMark begins a file for spreadsheets. Without the byte order mark, Excel reads it in the system's code page.
// Programs would take the mark for a part of the first column's name, so pipes and the API get none.
func WriteMark(to io.Writer) error {
	_, err := io.WriteString(to, "\ufeff")
	return err
}

// asText puts an apostrophe wherever a spreadsheet could begin a cell with a formula.
func asText(value string) string {
	var b strings.Builder
	for {
		if isFormula(value) {
			b.WriteByte('\'')
		}

		end := strings.IndexAny(value, separators) + 1
		if end == 0 {
			return b.String() + value
		}
		b.WriteString(value[:end])
		value = value[end:]
	}
}

// isFormula skips the spaces and quotes that spreadsheets drop at the start of a cell.
func isFormula(cell string) bool {
	dropped := func(r rune) bool { return r == '"' || unicode.Is(unicode.Zs, r) }
	first, _ := utf8.DecodeRuneInString(strings.TrimLeftFunc(cell, dropped))
	return strings.ContainsRune(formulaStarts, first)
}
