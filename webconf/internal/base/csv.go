package base

import (
	"io"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/internal/csvfile"
)

// SendCSV sends a table as a file for spreadsheets.
func (c *Call) SendCSV(name string, rows [][]string) error {
	return httpserve.Stream(c, c.Console.Log, name, "text/csv; charset=utf-8", func(w io.Writer) error {
		if err := csvfile.WriteMark(w); err != nil {
			return err
		}
		return csvfile.Write(w, rows)
	})
}
