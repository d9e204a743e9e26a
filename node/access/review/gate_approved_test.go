package review

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/local"
)

// A restore announces each of its acts, also the one that it begins first, under another ID.
func TestApprovedActThatIsAlsoAnnouncedDoesNotWait(t *testing.T) {
	first := act("slot.change-code")
	announced := *first
	announced.ID = strings.Repeat("b", 26)

	unapproved := withPolicy(healthy(1), first.Act, 1)
	hash, _, err := rules.ApprovalHash(unapproved, first, console.Actor, "node1")
	if err != nil {
		t.Fatal(err)
	}

	now := time.Now()
	request := model.Approval{ID: strings.Repeat("c", 26), Hash: hash, Kind: first.Kind(), Act: first.Act, Slot: slot, Node: "node1", Asker: console.Actor,
		Created: now, Expires: now.Add(time.Hour), State: model.ApprovalWaiting}
	for _, name := range []string{"ann", "ben"} { // a request from the console needs one more
		request.Votes = append(request.Votes, model.Vote{Account: name, Since: unapproved.Accounts[name].Created, Node: "node1", Time: now})
	}
	approved := changed(unapproved, func(s *state.State) { s.Approvals = map[string]model.Approval{request.ID: request} })

	for want, s := range map[string]*state.State{"waits until other people": unapproved, "": approved} {
		g := gateOf(s)
		g.DryRun = true
		caller := g.Guard(console)
		local.Announce(caller, &announced)

		r, stopped := Of(caller.Review(t.Context(), s, first))
		if !stopped {
			t.Fatal("the dry run has no review")
		}
		checkSays(t, r, Next, "Approval", want)
	}
}
