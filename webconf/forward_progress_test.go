package webconf

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
)

// slowSlots holds up the creation of slots on node2, until release is called.
func slowSlots(t *testing.T) (change func(*node.Config), release func()) {
	held, release := context.WithCancel(t.Context())
	return func(c *node.Config) {
		if c.Name != "node2" {
			return
		}
		c.Write = func(place string, write func() error) error {
			if place == "store: seats" {
				<-held.Done()
			}
			return write()
		}
	}, release
}

func TestSlotOnSeveralNodesShowsProgress(t *testing.T) {
	t.Parallel()
	slow, release := slowSlots(t)
	nodes := newCluster(t, 3, slow)
	nodes[0].administrator(t)
	b := nodes[0].loggedIn(t)

	results := b.post("/new-slot", selecting("slot", "/new-slot", "node1 node2 node3", "label", "CA", "mode", model.Generated)...).location()
	eventually(t, "it is the turn of node2", func() bool { return strings.Contains(b.get(results).text(), "Done on 1 of 3 nodes so far") })
	page := b.get(results)
	page.wants(t, http.StatusOK, "In progress", "Not started yet", "They continue if you close this page.")
	page.has(t, `href="/on/node2/jobs"`)
	if strings.Contains(page.text(), "Try again") {
		t.Error("the form is offered again while it is running")
	}

	release()
	eventually(t, "all nodes are done", func() bool { return strings.Contains(b.get(results).text(), "Done on 3 of 3 nodes,") })
	if seats := nodes[0].State().Slots["CA"].Seats; len(seats) != 3 {
		t.Errorf("the slot has %d tokens", len(seats))
	}
}
