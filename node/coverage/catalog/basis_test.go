package catalog

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestClosingAClientOutdatesBackupsOnce(t *testing.T) {
	guards := func(c fsm.SigningClient) string {
		return Guards(&fsm.State{SigningClients: map[string]fsm.SigningClient{"build": c}})
	}

	now := time.Now()
	closed := guards(fsm.SigningClient{Suspended: true, SuspendedBy: fsm.OnPurpose, OpenUntil: now})
	if closed == guards(fsm.SigningClient{}) {
		t.Error("a backup in which the client is open without an end is still up to date")
	}
	if closed != guards(fsm.SigningClient{OpenUntil: now.Add(time.Hour)}) {
		t.Error("each period needs a new backup")
	}
}
