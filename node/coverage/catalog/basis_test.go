package catalog

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestClosingAClientOutdatesBackupsOnce(t *testing.T) {
	guards := func(c model.SigningClient) string {
		return Guards(&state.State{SigningClients: map[string]model.SigningClient{"build": c}})
	}

	now := time.Now()
	closed := guards(model.SigningClient{Suspended: true, SuspendedBy: model.OnPurpose, OpenUntil: now})
	if closed == guards(model.SigningClient{}) {
		t.Error("a backup in which the client is open without an end is still up to date")
	}
	if closed != guards(model.SigningClient{OpenUntil: now.Add(time.Hour)}) {
		t.Error("each period needs a new backup")
	}
}
