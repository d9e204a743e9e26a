package auditcmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/pki/signatures"
	"github.com/spf13/cobra"
)

const signatureUsage = "`file`: a plain signature, a certificate, a CRL, a signed JAR or a PKCS #7 signature"

// readSignature reads the file of --signature.
func readSignature(path string) ([]byte, *auditlog.Search, error) {
	content, err := files.Read(path, signatures.MaxFile, "a signature")
	if err != nil {
		return nil, nil, err
	}

	search, err := auditlog.NewSearch(content)
	if err != nil {
		return nil, nil, fmt.Errorf("%s cannot be searched for: %w", path, err)
	}
	return content, search, nil
}

// listSignature is "audit list --signature".
func listSignature(a *base.App, c *cobra.Command, path string) error {
	content, _, err := readSignature(path)
	if err != nil {
		return err
	}

	found, err := api.FindSignature.Call(c.Context(), a.Client(), api.SignatureFile{File: bytes.NewReader(content)})
	records := []api.AuditEntry{}
	for _, e := range found.Entries {
		records = append(records, api.AuditEntry{Entry: e})
	}
	if err := a.Show(records, err, entriesTable(records)); err != nil {
		return err
	}

	noteGaps(a, found.Gaps)
	if found.Missing == 0 {
		return nil
	}
	a.Note("Note: " + auditlog.Unrecorded)
	return a.Found(c, "%s", missingSignature(found))
}

func noteGaps(a *base.App, gaps []string) {
	for _, gap := range gaps {
		a.Note("Note: " + gap)
	}
}

// missingSignature words the outcome of a search as a finding.
func missingSignature(found api.SignatureSearch) string {
	sentence := auditlog.Outcome(found)
	return strings.ToLower(sentence[:1]) + strings.TrimSuffix(sentence[1:], ".")
}

// An exportSearch gets the bytes that audit.Verify reads, so that the entries which it finds are those that were verified.
type exportSearch struct {
	*auditlog.Search
	line []byte
}

// maxEntryLine is more than the line of an entry has. A longer line is left to audit.Verify.
const maxEntryLine = 1 << 20

func (s *exportSearch) Write(data []byte) (int, error) {
	for part := range bytes.Lines(data) {
		if len(s.line) < maxEntryLine {
			s.line = append(s.line, part...)
		}
		if part[len(part)-1] != '\n' {
			break
		}

		var line struct{ Entry *model.Entry }
		if json.Unmarshal(s.line, &line) == nil && line.Entry != nil {
			s.Add(*line.Entry)
		}
		s.line = s.line[:0]
	}

	return len(data), nil
}

// result returns what the search has found in an export with that verdict.
func (s *exportSearch) result(v *audit.Verdict) *api.SignatureSearch {
	var gaps []string
	if v.First > 1 {
		gaps = append(gaps, fmt.Sprintf("The entries before %d are not in this export.", v.First))
	}
	gaps = append(gaps, fmt.Sprintf("Records that had not reached the audit log by entry %d are not in this export.", v.Last))
	return new(s.Result(gaps...))
}

func signatureRows(found *api.SignatureSearch, row func(...any)) {
	row("Signature", auditlog.Outcome(*found))
	for _, e := range found.Entries {
		row(fmt.Sprint("Entry ", e.Seq), fmt.Sprintf("client %s on %s: %s", e.Actor.Name, e.Node, e.Detail))
	}
	if found.Missing == 0 {
		return
	}

	for _, gap := range found.Gaps {
		row("Note", gap)
	}
	row("Note", auditlog.Unrecorded)
}
