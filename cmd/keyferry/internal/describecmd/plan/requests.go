package plan

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// A fit says how a request for approval compares with the step that it is about.
type fit int

const (
	same        fit = iota
	differs         // only in what the file leaves out
	contradicts     // in a setting that the file gives
)

// A Request says which requests for approval are about a step, and which of those ask for the same. The zero value matches none.
type Request struct {
	act, object string
	mentions    string // a part of the detail, where the object is a whole slot
	node        string // for an act on the token of a node

	judge func(approvals.View) fit // nil if all requests about the step ask for the same
}

// requestFor returns the Request for commands of the same kind, and about the same object, as an example.
func requestFor(example commands.Command) Request {
	object, _ := example.Describe()
	return Request{act: commands.ActName(example), object: object}
}

func (r Request) mentioning(part string) Request {
	r.mentions = part
	return r
}

// judging sets the function that compares the command of a request with the step.
func (r Request) judging[C any](judge func(*C) fit) Request {
	return r.judgingAt(func(c *C, _ time.Time) fit { return judge(c) })
}

// judgingAt is judging for a command that depends on when it was made.
func (r Request) judgingAt[C any](judge func(*C, time.Time) fit) Request {
	r.judge = func(v approvals.View) fit {
		var command C
		if json.Unmarshal([]byte(v.Exactly), &command) != nil {
			return differs
		}
		return judge(&command, v.Created)
	}
	return r
}

// fitOf compares the object that a request asks for with the settings of a file. rest has those that the step gives it otherwise.
func fitOf[T any](asked, want, rest T) fit {
	if len(description.Compare(asked, want)) > 0 {
		return contradicts
	}

	given := description.Given(want)
	for _, d := range slices.Concat(description.Compare(asked, rest), description.Compare(rest, asked)) {
		if !slices.ContainsFunc(given, func(g description.Difference) bool { return g.Setting == d.Setting }) {
			return differs
		}
	}
	return same
}

// provided adds a condition on a part of a command that no setting describes.
func (f fit) provided(equal bool) fit {
	if equal {
		return f
	}
	return max(f, differs)
}

func (r Request) isAbout(v approvals.View) bool {
	onNode := r.node == "" || v.Node == r.node
	return v.Act == r.act && v.Object == r.object && onNode && strings.Contains(v.Detail+" ", r.mentions)
}

// asksFor reports whether a request for approval asks for exactly the step.
func (r Request) asksFor(v approvals.View) bool {
	return r.isAbout(v) && (r.judge == nil || r.judge(v) == same)
}

func (r Request) isContradictedBy(v approvals.View) bool {
	return r.isAbout(v) && r.judge != nil && r.judge(v) == contradicts
}

// isOpen reports whether people can still approve a request.
func isOpen(v approvals.View) bool { return v.State == model.ApprovalWaiting && !v.Outdated }

// planRequests gives each step its requests for approval, and deals with those of the caller that no step asks for.
func (p *planner) planRequests() {
	var others []approvals.View
	for _, v := range p.cluster.Requests {
		if v.Mine && isOpen(v) && !slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Request.asksFor(v) }) {
			if p.withdraws(v) {
				continue
			}
			p.noteRequest(v)
		}
		others = append(others, v)
	}

	for i, s := range p.Steps {
		p.Steps[i].Asked = find(others, s.Request.asksFor)
		p.Steps[i].Rival = find(others, func(v approvals.View) bool {
			return isOpen(v) && !v.Repeats && s.Request.isAbout(v) && !s.Request.asksFor(v)
		})
	}
}

// withdraws adds a step that withdraws a request, if its approval would give an object other settings than the file does.
func (p *planner) withdraws(v approvals.View) bool {
	if v.Repeats { // its approval alone changes nothing
		return false
	}

	replaced := slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Call != nil && s.Request.isAbout(v) })
	if !replaced && !slices.ContainsFunc(p.settled, func(r Request) bool { return r.isContradictedBy(v) }) {
		return false
	}

	p.add(Step{Stage: stageWithdrawals, Action: Withdraw, Object: "request " + v.ID, Withdraws: v.ID,
		Remark: fmt.Sprintf("It asks for something else than the file: %s.", Summary(v)),
		Call:   calling(api.WithdrawApproval, api.ApprovalRef{ID: v.ID})})
	return true
}

// noteRequest names a request that an earlier version of the file may have caused. It stays, because another file may need it.
func (p *planner) noteRequest(v approvals.View) {
	byPerson := slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Call == nil && s.Request.isAbout(v) })
	if !byPerson && slices.Contains(describedActs(), v.Act) {
		p.note("The file does not ask for your request %s, which still waits for approval: %s. To withdraw it, run: %s",
			v.ID, Summary(v), command{"approvals", "withdraw", v.ID})
	}
}

// describedActs returns the actions that steps request.
func describedActs() []string {
	acts := []string{model.ActSlotCreate}
	for _, c := range []commands.Command{
		&commands.SetSlotSettings{}, &commands.SetSync{}, &commands.SetRotation{}, &commands.SetIsolation{}, &commands.SetPurpose{},
		&commands.PutAccount{}, &commands.RemoveAccount{}, &commands.AddClient{}, &commands.ChangeClient{}, &commands.RevokeClient{},
		&commands.PutApp{}, &commands.RemoveApp{}, &commands.SetDestination{}, &commands.RemoveDestination{},
		&commands.SetRecipient{}, &commands.RemoveRecipient{},
		&commands.SetPolicy{}, &commands.RemovePolicy{}, &commands.AdoptPolicySet{}, &commands.LeavePolicySet{},
	} {
		acts = append(acts, c.Kind())
	}
	return acts
}

// Summary says what a request for approval asks for.
func Summary(v approvals.View) string {
	return strings.TrimRight(v.Act+" "+v.Object+", "+v.Detail, ",. ")
}
