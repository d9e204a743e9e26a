package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/audit"
)

func TestAuditFileProblems(t *testing.T) {
	for _, c := range []struct {
		archive              audit.ArchiveStatus
		code, severity, says string
	}{
		{archive: audit.ArchiveStatus{First: 20001, Earlier: audit.EarlierRemoved, Others: 3, Copies: []audit.ArchiveCopies{{Destination: "nas"}}}},
		{archive: audit.ArchiveStatus{MissingFrom: 1, MissingTo: 10000, Searching: true}},
		{audit.ArchiveStatus{MissingFrom: 1, MissingTo: 10000}, "audit_gap", Warn, "entries 1 to 10000 are missing"},
		{audit.ArchiveStatus{Error: "no space left"}, "audit_not_archived", Bad, "in /data/audit: no space left."},
		{audit.ArchiveStatus{Faults: []audit.FileFault{{File: "a.gz", Damage: "it is empty"}}}, "audit_file_damaged", Warn, "a.gz is damaged: it is empty."},
		{audit.ArchiveStatus{Faults: []audit.FileFault{{File: "a.gz", Replaced: true}}}, "audit_file_deleted", Info, "a.gz was deleted, and has been replaced."},
		{audit.ArchiveStatus{Faults: make([]audit.FileFault, 5), MissingTo: 10000, Searching: true}, "audit_file_deleted", Warn, "likewise 2 other files."},
		{audit.ArchiveStatus{Copies: []audit.ArchiveCopies{{Destination: "nas", Error: "it is full"}}}, "audit_not_backed_up", Warn, "in nas: it is full."},
	} {
		c.archive.Directory = "/data/audit"
		list := (&Situation{Node: "node1", Audit: audit.AuditStatus{Archive: c.archive}}).auditFileProblems()
		if c.code == "" && len(list) == 0 {
			continue
		}
		if len(list) != 1 || list[0].Kind != c.code || list[0].Severity != c.severity || !strings.Contains(list[0].Text, c.says) {
			t.Errorf("%+v: %+v", c.archive, list)
		}
	}
}
