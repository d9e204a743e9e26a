package inventory

import (
	"io"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/csvfile"
)

// The columns, in groups that a kind of row has or leaves empty. Scripts rely on their names: see docs/reference/inventory.md.
var (
	nameColumns        = []string{"kind", "slot", "label", "fingerprint", "state"}
	keyColumns         = []string{"id", "algorithm", "purpose", "extractable", "first_seen", "ended", "backup", "backup_detail", "programs"}
	certificateColumns = []string{"certificate_state", "subject", "issuer", "certificate_serial", "not_after", "certificate_sha256", "signed_by"}
	tokenColumns       = []string{"node", "manufacturer", "model", "token", "token_serial", "firmware", "checked"}
)

// A row has the cells of each group of columns. A nil group is empty.
type row struct {
	name, key, certificate, token []string
	notes                         []string
}

// WriteCSV writes a row for each key on each token, then one for each certificate, and one for each token.
func (inv Inventory) WriteCSV(to io.Writer) error {
	var rows []row
	for _, k := range inv.Keys {
		rows = append(rows, keyRows(k)...)
	}
	for _, c := range inv.Certificates {
		rows = append(rows, row{name: []string{"certificate", c.Slot, c.Label, c.Key}, certificate: c.cells(), notes: []string{c.Note}})
	}
	for _, t := range inv.Tokens {
		rows = append(rows, row{name: []string{"hsm", t.Slot}, token: t.cells(), notes: []string{t.note()}})
	}
	for _, gap := range inv.Gaps {
		rows = append(rows, row{name: []string{"note"}, notes: []string{gap}})
	}

	table := [][]string{slices.Concat(nameColumns, keyColumns, certificateColumns, tokenColumns, []string{"note"})}
	for _, r := range rows {
		table = append(table, r.cells())
	}
	return csvfile.Write(to, table)
}

// keyRows returns a row for each copy of a key, or one row if no token has it. Each has the last certificate to expire that its token has.
func keyRows(k Key) (rows []row) {
	copies := k.Copies
	if len(copies) == 0 {
		copies = []Copy{{Label: k.Label, ID: k.ID}}
	}

	backup := k.backupWords()
	programs := strings.Join(k.Programs, ", ")
	for _, c := range copies {
		r := row{name: []string{"key", k.Slot, c.Label, k.Fingerprint, string(k.State)}, notes: slices.Clone(k.Notes)}
		extractable := ""
		if c.Token != nil {
			extractable = yesNo(c.Extractable)
			r.token = c.Token.cells()
			r.notes = append(r.notes, c.Token.note())
		}

		r.key = []string{c.ID, k.Algorithm, k.Purpose, extractable, timestamp(k.FirstSeen), timestamp(k.Ended), k.backupStatus(), backup, programs}
		stored := slices.IndexFunc(k.Certificates, func(one Certificate) bool { return c.Token == nil || one.isOn(c) })
		if stored >= 0 {
			r.certificate = k.Certificates[stored].cells()
		}
		if stored != 0 && len(k.Certificates) > 0 {
			r.notes = append(r.notes, "This token lacks the current certificate of the key.")
		}
		rows = append(rows, r)
	}
	return rows
}

func (c Certificate) cells() []string {
	return []string{c.State, c.Subject, c.Issuer, c.Serial, timestamp(c.NotAfter), c.SHA256, c.SignedBy}
}

func (t *Token) cells() []string {
	return []string{t.Node, t.Manufacturer, t.Model, t.Label, t.Serial, t.Firmware, yesNo(t.Unchecked == "")}
}

// cells returns the cells of all columns.
func (r row) cells() []string {
	padded := func(cells, columns []string) []string {
		return append(cells, make([]string, len(columns)-len(cells))...)
	}
	return slices.Concat(padded(r.name, nameColumns), padded(r.key, keyColumns), padded(r.certificate, certificateColumns),
		padded(r.token, tokenColumns), []string{strings.TrimSpace(strings.Join(r.notes, " "))})
}
