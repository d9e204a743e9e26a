package backups

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// One node was offline when the code was replaced, and the other has closed its slots since.
func TestDrillPrefersCurrentCode(t *testing.T) {
	v := View{Opens: "new", Nodes: []NodeView{
		{Runs: []model.BackupRun{{File: "offline", Opens: "old"}}},
		{Runs: []model.BackupRun{{File: "closed", Opens: "new"}}},
	}}
	files := []Stored{{File: "offline", Created: time.Unix(1, 0)}, {File: "open", Created: time.Unix(2, 0)},
		{File: "closed", Created: time.Unix(3, 0), NoKeys: true}}
	if got := v.ForDrill(files, 1)[0].File; got != "open" {
		t.Errorf("the drill uses %q", got)
	}
}
