package backupcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/outbound"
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

func TestReplacedDestinationIsMarked(t *testing.T) {
	saved := model.Saved{By: "account/anna"}
	v := api.Destinations{
		Added: []model.Destination{
			{Name: "nas", Address: "/mnt/old", Saved: saved},
			{Name: "stick", Address: "/mnt/usb", Saved: saved},
			{Name: "vault", Address: "/mnt/vault", Saved: saved},
		},
		Fixed: []outbound.Fixed{{Name: "nas", Address: "/mnt/nas"}, {Name: "usb", Address: "/mnt/usb"}},
	}

	const want = `NAME ADDRESS SET BY
nas /mnt/old anna (not in force: this node uses nas from its configuration file)
stick /mnt/usb anna (not in force: this node uses usb from its configuration file)
vault /mnt/vault anna
nas /mnt/nas the configuration file
usb /mnt/usb the configuration file
`
	var out strings.Builder
	destinationsTable(v, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if out.String() != want {
		t.Error(out.String())
	}
}
