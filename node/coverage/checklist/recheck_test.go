package checklist

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestLostChangesAdviseARestoreOnlyUntilOneWasChosen(t *testing.T) {
	found := time.Now()
	open := []string{model.ItemChanges}
	for restored, advised := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		s := &state.State{Backup: model.Backup{After: &model.Restored{Time: found.Add(restored)}, Rollback: model.Rollback{Time: found},
			Recheck: model.Recheck{Items: open, Open: open}}}
		if text := Rechecks(s)[0].Left[0].Text; strings.Contains(text, "Restore the cluster") != advised {
			t.Errorf("restored %v after the rollback: %s", restored, text)
		}
	}
}
