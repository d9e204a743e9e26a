package backuppages

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
)

func TestBestBackupsForKeys(t *testing.T) {
	t.Parallel()
	restored := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	at := func(file string, hours int) backups.Stored {
		return backups.Stored{Target: "nas", File: file, Created: restored.Add(time.Duration(hours) * time.Hour)}
	}

	empty := at("empty", 2)
	empty.NoKeys = true
	list := []backups.Stored{at("root", -48), at("last", -1), at("after", 1), empty}
	s := &state.State{Backup: model.Backup{After: &model.Restored{Time: restored, Nodes: []string{"node1"},
		Slots: map[string]model.LostSlot{"ca": {Keys: map[string]model.LostKey{"fp": {Stored: "nas/root"}}}}}}}

	for _, c := range []struct {
		state *state.State
		want  string
	}{{s, "root last after"}, {new(state.State), "after last root"}} {
		var files []string
		for _, b := range bestForKeys(c.state, list, 3) {
			files = append(files, b.File)
		}
		if got := strings.Join(files, " "); got != c.want {
			t.Errorf("offered are %s, want %s", got, c.want)
		}
	}
}
