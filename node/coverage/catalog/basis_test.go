package catalog

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestClosingAClientOutdatesBackupsOnce(t *testing.T) {
	guards := func(c model.Client) string {
		return Guards(&state.State{Clients: map[string]model.Client{"build": c}})
	}

	now := time.Now()
	closed := guards(model.Client{Closed: true, ClosedByEvent: model.OnPurpose, OpenUntil: now})
	if closed == guards(model.Client{}) {
		t.Error("a backup in which the client is open without an end is still up to date")
	}
	if closed != guards(model.Client{OpenUntil: now.Add(time.Hour)}) {
		t.Error("each period needs a new backup")
	}
}
