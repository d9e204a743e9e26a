package webconf

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/status/paths"
)

func levelCalls(t *testing.T, level int, nodes ...string) (q api.StartJobRequest) {
	for _, node := range nodes {
		body, err := json.Marshal(api.SetLevelRequest{Node: node, Level: level})
		succeeds(t, err)
		q.Calls = append(q.Calls, api.NodeCall{Node: node, Path: "/slots/ca/level", Body: body})
	}
	return q
}

func TestLevelsAreSetInAJob(t *testing.T) {
	t.Parallel()
	nodes, b := manualOnAll(t)
	one := nodes[0]
	c := one.scriptClient(t, "script")

	other := levelCalls(t, 1, "node1", "node2")
	other.Calls[1].Body = other.Calls[0].Body
	if _, err := api.StartJob.Call(t.Context(), c, other); api.CodeOf(err) != api.Invalid {
		t.Errorf("a call that names the token of another node: %v", err)
	}

	nodes[2].Node().Reconfigure(node.Config{RefuseForwarded: true})
	job := finishJob(t, c, api.StartJob, levelCalls(t, 1, "node1", "node2", "node3"))
	for i, a := range nodes {
		var seat model.Seat
		succeeds(t, json.Unmarshal(job.Turns[i].Answer, &seat))
		if job.Turns[i].Result != "done" || seat.Serial != one.State().Slots["ca"].Seats[a.Name()].Serial {
			t.Errorf("the turn of %s: %+v", a.Name(), job.Turns[i])
		}
	}

	// Each node gets its own request, and the job's page is still true when these have ended.
	one.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	succeeds(t, one.Approvals.SetPolicy(t.Context(), root, model.ActSeatLevel, 1, model.SecurityOfficer, nil))
	job = finishJob(t, c, api.StartJob, levelCalls(t, 0, "node1", "node2"))
	for _, turn := range job.Turns {
		if turn.Result != "waiting" || turn.Request == "" {
			t.Fatalf("under a policy: %+v", turn)
		}

		b.post(paths.Approval(turn.Request)+"/withdraw").wants(t, http.StatusSeeOther)
		page := b.get(paths.Job(job.ID))
		page.wants(t, http.StatusOK, turn.Node+" Approval requested")
		page.has(t, `href="`+paths.Approval(turn.Request)+`"`)
	}
}
