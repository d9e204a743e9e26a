package restoreflow

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// A View says how far the restore has come on one node.
type View struct {
	Files    []File    `json:"files"`          // the backups that the node has, the latest first
	Unlocked bool      `json:"unlocked"`       // it has a recovery code in memory
	Until    time.Time `json:"until,omitzero"` // when it forgets all codes, and stops
	Plan     *Plan     `json:"plan,omitempty"` // until the cluster is restored, if a recovery code opens a file

	Restored bool            `json:"restored"`        // the node is a member of the restored cluster
	By       model.Actor     `json:"by,omitzero"`     // in whose name it continues automatically
	Steps    []Step          `json:"steps"`           // the next one for each slot
	Cards    *restore.Opened `json:"cards,omitempty"` // it waits for smart cards: give their answers to this opened backup

	Nodes []NodeView `json:"nodes,omitempty"`  // the other members, and the nodes that are still expected
	Leads bool       `json:"leads,omitempty"`  // a person has decided here which of them get codes
	LedBy string     `json:"led_by,omitempty"` // the node whose flow gives this one its codes
}

// A Step is the next thing to do for this node's token in a slot.
type Step struct {
	Slot     string   `json:"slot"`
	State    State    `json:"state"`
	Action   Action   `json:"action,omitempty"`
	Need     Need     `json:"need,omitempty"` // what it waits for
	Text     string   `json:"text"`
	Problems []string `json:"problems,omitempty"` // why the last attempt has failed, or which keys are missing
	Approval string   `json:"approval,omitempty"` // the ID of the request that it waits for
	Outdated bool     `json:"outdated,omitempty"` // the files have missing keys with earlier names or certificates

	InWebConf bool `json:"in_webconf,omitempty"` // the account that it waits for cannot be enabled from the command line

	DisabledApprovers []string `json:"disabled_approvers,omitempty"` // the request that it waits for needs some of these accounts back

	do   func(context.Context) error
	from *file    // of an import
	keys []string // its fingerprints
}

// State is the progress of a step: "pending", "working", "waiting", "failed" or "done".
type State string

// The states of a step.
const (
	Pending State = "pending" // it runs when somebody continues the flow
	Working State = "working"
	Waiting State = "waiting"
	Failed  State = "failed"
	Done    State = "done"
)

// Action is what a step does: "compare", "create", "activate", "share", "admit", "relock", "join", "list", "import", "release" or "copy".
type Action string

// The actions, in the order in which a token takes them.
const (
	Compare  Action = "compare"
	Create   Action = "create"
	Activate Action = "activate"
	Share    Action = "share"
	Admit    Action = "admit"
	Relock   Action = "relock"
	Join     Action = "join"
	List     Action = "list"
	Import   Action = "import"
	Release  Action = "release"
	Copy     Action = "copy"
)

// Need is what a step waits for: "recovery-code", "new-code", "code", "module", "account", "approval", "cards", "files",
// "decision", "person" or, on another node, "visit".
type Need string

// What a step can wait for.
const (
	RecoveryCode Need = "recovery-code"
	NewCode      Need = "new-code" // an authentication code that a person chooses
	Code         Need = "code"     // the one that the token has
	Module       Need = "module"
	Account      Need = "account" // one that the restore has disabled
	Approval     Need = "approval"
	Cards        Need = "cards"
	Files        Need = "files"
	Decision     Need = "decision" // whether to restore the keys that only another history has
	Person       Need = "person"   // who takes the action outside the flow
	Visit        Need = "visit"    // by a person, who continues the restore on the step's node
)

// Count returns the number of steps in a state.
func (v View) Count(state State) (n int) {
	for _, s := range v.Steps {
		if s.State == state {
			n++
		}
	}
	return n
}

// Complete reports whether each token of this node has its keys.
func (v View) Complete() bool { return v.Restored && v.Count(Done) == len(v.Steps) }

// AllSteps returns the steps of this node and of the others.
func (v View) AllSteps() []Step {
	steps := slices.Clone(v.Steps)
	for _, n := range v.Nodes {
		steps = append(steps, n.Steps...)
	}
	return steps
}

// Needs reports whether a step of this node waits for something.
func (v View) Needs(n Need) bool {
	return slices.ContainsFunc(v.Steps, func(s Step) bool { return s.Need == n })
}

// View returns the progress, without the slots that an actor does not see. It has the files also if there can be no plan for them.
func (f *Flow) View(ctx context.Context, actor model.Actor) (View, error) {
	v, err := f.wholeView(ctx, actor)
	if v.Restored {
		f.mu.Lock()
		m := f.member
		f.mu.Unlock()
		v.Steps = seenSteps(m.State(), actor, v.Steps)
	}
	return v, err
}

func seenSteps(s *state.State, actor model.Actor, steps []Step) []Step {
	return slices.DeleteFunc(slices.Clone(steps), func(step Step) bool { return !s.Sees(actor, step.Slot) })
}

// wholeView is View with all slots.
func (f *Flow) wholeView(ctx context.Context, actor model.Actor) (View, error) {
	v := View{Files: []File{}, Steps: []Step{}}
	m, err := f.current()
	if err != nil {
		return v, err
	}

	list, err := f.files.list()
	if err != nil {
		return v, err
	}

	for _, file := range list {
		v.Files = append(v.Files, file.view())
	}

	r := f.newRound(m)
	v.Unlocked = r.unlocked
	v.Until = r.until

	v.Leads = r.lead != nil
	if r.leader != nil {
		v.LedBy = r.leader.node
	}

	v.By = r.actor
	v.Restored = m != nil
	if m == nil {
		if v.Plan, err = f.currentPlan(ctx, list); err != nil {
			f.Stop() // so that people can begin again with other files
		}
		return v, err
	}

	r.actor = cmp.Or(r.actor, actor)
	steps := r.steps(ctx, list)
	if f.newRound(m).started != r.started && ctx.Err() == nil { // they may describe a token that is half created
		return f.wholeView(ctx, actor)
	}

	for _, step := range steps {
		if step.State == Pending && v.By == r.actor {
			step.State = Working
		}
		v.Steps = append(v.Steps, step)
	}

	if v.By == actor {
		v.Cards = r.cards
	}
	return v, nil
}
