package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestRehearsalHasNoCeremonyAndNoGoodBackup(t *testing.T) {
	v := switchedOn(0)
	if b := NewBackups(v); v.Ceremony() == nil || !b.Coverage.Elsewhere || len(b.Coverage.Files) == 0 {
		t.Fatalf("the real machine: %+v", b.Coverage)
	}

	v.State.Backup.After = &model.Restored{Rehearsal: true}
	if c := v.Ceremony(); c != nil {
		t.Errorf("the ceremony: %+v", c)
	}
	if c := NewBackups(v).Coverage; c.Complete || c.Elsewhere || len(c.Files) > 0 {
		t.Errorf("the backups: %+v", c)
	}
}
