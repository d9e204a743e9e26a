package backupcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
)

func TestFailedDestinationIsNamedOnce(t *testing.T) {
	runs := []model.BackupRun{{Target: "local"}, {Target: "vault", Error: "the disk is full"}}
	var out strings.Builder
	failureRow([]backups.NodeView{{Runs: runs}, {Runs: runs}}, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if !strings.HasPrefix(out.String(), "Failed storing a backup in vault;") {
		t.Error(out.String())
	}
}
