package cluster

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

// A deed is what a client asks for in a history: to make one of few objects, or to undo that.
type deed struct {
	noun string
	n    int
	undo bool
}

// stages are what becomes of an object when it is made, and when that is undone: the next stage, or no. An object begins at
// stage 0.
var stages = map[string][][2]int{
	"app":      {{1, no}, {1, 0}},
	"account":  {{1, no}, {no, 0}},
	"seat":     {{1, no}, {1, 0}},
	"key":      {{1, 0}, {1, 0}},
	"package":  {{1, 1}, {no, no}},           // is recorded for good
	"approval": {{1, no}, {no, 2}, {no, no}}, // asked for, then given
}

const no = -1 // refused

// object names what a deed is about.
func (d deed) object() string { return fmt.Sprintf("%s-%d", d.noun, d.n) }

// home is the node that a deed belongs to, where it is about a node's own things.
func (d deed) home() string { return fmt.Sprintf("node%d", 1+d.n%3) }

// command is the deed as a client asks for it, of any node unless at names one.
func (d deed) command(s *state.State) (cmd commands.Command, by model.Actor, at string) {
	name := d.object()
	invite := &commands.AddInvite{Hash: samples.InviteHash(100 + d.n), Seconds: 24 * 3600}
	switch {
	case d.noun == "app" && d.undo:
		return &commands.RemoveApp{Name: name}, anna.Actor, ""
	case d.noun == "app":
		return putApp(name), anna.Actor, ""
	case d.noun == "account" && d.undo:
		return &commands.RemoveAccount{Name: name}, anna.Actor, ""
	case d.noun == "account":
		return &commands.PutAccount{Name: name, Hash: samples.PasswordHash, Roles: []model.RoleGrant{{Role: model.Auditor}}, New: true}, anna.Actor, ""
	case d.noun == "seat" && d.undo:
		return &commands.RemoveSeat{Slot: name, Node: d.home()}, anna.Actor, ""
	case d.noun == "seat":
		return &commands.PutSeat{Slot: name, Seat: testSeat(name)}, anna.Actor, d.home()
	case d.noun == "key" && d.undo:
		return &commands.ReportKeys{Slot: "payments", Remove: []string{name}}, model.Actor{Kind: model.ByNode, Name: d.home()}, d.home()
	case d.noun == "key":
		return &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld(name)}}, model.Actor{Kind: model.ByNode, Name: d.home()}, d.home()
	case d.noun == "package":
		p := testPackage(name, deed{n: d.n + 1}.home())
		p.Expires = time.Now().Add(7 * 24 * time.Hour)
		return &commands.RecordPackage{Package: p}, anna.Actor, d.home()
	case d.undo: // an approval is given
		hash, _, err := rules.ApprovalHash(s, invite, anna.Actor, d.home())
		if err != nil {
			panic(err)
		}
		return &commands.Approve{ID: name, Hash: hash}, as("bert"), ""
	}
	data, err := json.Marshal(invite)
	if err != nil {
		panic(err)
	}
	return &commands.RequestApproval{ID: name, Command: invite.Kind(), Data: data}, anna.Actor, d.home()
}

// stage is how far the object of a deed has come in a State.
func (d deed) stage(s *state.State) int {
	name, there := d.object(), false
	switch d.noun {
	case "app":
		_, there = s.Apps[name]
	case "account":
		_, there = s.Accounts[name]
	case "seat":
		_, there = s.Slots[name]
	case "key":
		_, there = s.Keys["payments"][d.home()].List().Lookup(name)
	case "package":
		_, there = s.Packages[name]
	case "approval":
		if _, given := s.Invites[samples.InviteHash(100+d.n)]; given {
			return 2
		}
		_, there = s.Approvals[name]
	}
	if there {
		return 1
	}
	return 0
}

// ground is what the deeds stand on: a slot of all nodes, and somebody who approves.
func (w *world) ground() {
	w.t.Helper()
	for i := range 3 {
		w.apply(deed{n: i}.home(), &commands.PutSeat{Slot: "payments", Seat: testSeat("payments")}, anna)
	}
	w.apply("node1", &commands.PutAccount{Name: "bert", Hash: samples.PasswordHash, Roles: everyRole, New: true}, anna)
	// Whoever knows the password of another cannot ask for their approval.
	bert := callers.Unreviewed(as("bert"))
	w.apply("node1", samples.FirstKey("bert"), bert)
	w.apply("node1", samples.Sign(w.node("node1").State(), &commands.SetPassword{Hash: samples.PasswordHash}, "bert", "node1"), bert)
	w.apply("node1", &commands.PutAccount{Name: "carl", Hash: samples.PasswordHash, Roles: everyRole, New: true},
		callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})) // anna would need the approval of bert
	w.apply("node1", &commands.SetPolicy{Act: "invite.add", Needs: 1, Role: model.SecurityOfficer}, anna)
}
