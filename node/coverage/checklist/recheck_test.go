package checklist

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestLostChangesAdviseARestoreOnlyUntilOneWasChosen(t *testing.T) {
	found := time.Now()
	open := []string{fsm.ItemChanges}
	for restored, advised := range map[time.Duration]bool{-time.Hour: true, time.Hour: false} {
		s := &fsm.State{Backup: fsm.Backup{After: &fsm.Restored{Time: found.Add(restored)}, Rollback: fsm.Rollback{Time: found},
			Recheck: fsm.Recheck{Items: open, Open: open}}}
		if text := Rechecks(s)[0].Left[0].Text; strings.Contains(text, "Restore the cluster") != advised {
			t.Errorf("restored %v after the rollback: %s", restored, text)
		}
	}
}
