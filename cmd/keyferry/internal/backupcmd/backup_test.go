package backupcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
)

func TestRehearsalHasNoVerdict(t *testing.T) {
	var out strings.Builder
	backupsTable(backups.View{After: &model.Restored{Rehearsal: true}}, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if got := out.String(); !strings.HasPrefix(got, "Backups none, because this is a rehearsal") || strings.Count(got, "\n") != 1 {
		t.Error(got)
	}
}

func TestFailedDestinationIsNamedOnce(t *testing.T) {
	runs := []model.BackupRun{{Target: "local"}, {Target: "vault", Error: "the disk is full"}}
	var out strings.Builder
	failureRow([]backups.NodeView{{Runs: runs}, {Runs: runs}}, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if !strings.HasPrefix(out.String(), "Failed storing a backup in vault;") {
		t.Error(out.String())
	}
}
