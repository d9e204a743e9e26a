package keycmd

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestDestroyProgress(t *testing.T) {
	gone := model.Destroyed{Time: time.Now()}
	d := model.Destruction{Key: model.Held{Label: "k", Fingerprint: "0a"}, Nodes: map[string]model.Destroyed{
		"done": gone, "listed": gone, "slow": {}, "broken": {Problem: "read-only"}, "closed": {}, "offline": {}}}
	var nodes []api.NodeStatus
	seats := map[string]model.Seat{}
	for name := range d.Nodes {
		nodes = append(nodes, api.NodeStatus{Name: name, Answers: name != "offline"})
		seats[name] = model.Seat{State: model.Active}
	}

	seats["closed"] = model.Seat{State: model.Down}
	const want = `The key k (0a) is destroyed on done. It has failed on broken: read-only. Not finished after 30 seconds: listed, slow. ` +
		`It stays on closed, offline until the node is online and the slot is active there: "keyferry keys list --show destroyed" shows the progress.`
	if got := sortDestruction(d, []coverage.KeyCopy{{Node: "listed"}}, nodes, seats).words(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
