// Package plan describes a cluster, and finds the steps that lead from it to a description. It calls no node itself: a Cluster has the
// answers of the API, and a Step has the call that makes it.
//
// A plan has only the steps that are known now. The settings of a new slot, for example, appear once the slot exists. So the caller
// reads the cluster and plans again after it has made some steps, which is also how it recovers from an interruption.
package plan

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// A Stage is a group of steps that can be made in any order.
type Stage int

// The stages, in their order. Those that can take rights from the caller come after all others.
const (
	stageWithdrawals Stage = iota
	stageSettings
	stageSlots
	stageSlotSettings
	stagePeople
	stageKeys
	stagePrograms
	stageOutbound
	stageRemovals
	stageRestrictions
	stagePolicies
	stageSlotLocks // the policies of slots that guard policies
	stageLocks     // those of the cluster
	stageOwnAccount
)

// The actions of steps.
const (
	Create = "create"
	Change = "change"
	Remove = "remove"

	Withdraw = "withdraw" // a request for approval
)

// A Step is one change of one object. It has either Call or Obstacle.
type Step struct {
	Stage       Stage
	Action      string
	Object      string // such as `client "build"`
	Differences []description.Difference

	Call      Call
	Request   Request // identifies the request for approval that Call may make
	Then      string  // the command with which a person completes the step, if it has a secret
	Collector string  // instead of Then: the account that collects the secret in WebConf

	Remark    string // what else a person should know
	IfRefused string // follows a refusal of the node
	Invalid   error  // why the node would refuse the step in any state

	Asked     approvals.View // the newest request for exactly this step, if there is one
	Rival     approvals.View // a request that waits for something else about its object, and keeps the step from being requested
	Withdraws string         // the ID of the request that the step withdraws

	Obstacle string // why no call can make the step
	Command  string // with which a person makes it, if that is possible

	After string // the title of a step that must be made first

	topic string   // what later steps can wait for
	needs []string // the topics that it waits for
}

// Title names a step.
func (s Step) Title() string { return s.Action + " " + s.Object }

// ID is the same for equal steps of different plans.
func (s Step) ID() string { return fmt.Sprint(s.Title(), s.Differences) }

// A Plan leads from a cluster to a description.
type Plan struct {
	Steps []Step
	Notes []string // on what the cluster has, and the description lacks
}

type planner struct {
	Plan
	cluster Cluster
	have    description.Description
	want    description.Description
	prune   bool
	settled []Request // about the objects that are as described
}

// New returns the plan for a description. With prune, it removes what the description lacks, apart from slots and keys.
func New(c Cluster, want description.Description, prune bool) Plan {
	p := &planner{cluster: c, have: c.describe(), want: want, prune: prune}
	p.planSettings()
	p.planSlots()
	p.planPeople()
	p.planClients()
	p.planApplications()
	p.planDestinations()
	p.planRecipients()
	p.planPolicies("", c.clusterPolicies(), want.Policies)
	p.planRequests()
	p.noteSecrets()

	slices.SortStableFunc(p.Steps, func(a, b Step) int { return cmp.Compare(a.Stage, b.Stage) })
	p.link()
	return p.Plan
}

func (p *planner) add(s Step) { p.Steps = append(p.Steps, s) }

// withSecret says how a person gets the secret of a new object. The owner of an API token needs no further approval for that.
func (p *planner) withSecret(s Step, then command) Step {
	if p.hasToken() {
		s.Collector = p.cluster.Caller.Name
		return s
	}

	s.Then = then.String()
	return s
}

// addChange adds a step that changes an object, if it has differences.
func (p *planner) addChange(s Step) {
	s.Action = Change
	if len(s.Differences) == 0 {
		p.settled = append(p.settled, s.Request)
		return
	}
	p.add(s)
}

// noteSecrets names the accounts and clients that an API token has requested, and that nobody can use yet.
func (p *planner) noteSecrets() {
	for _, person := range p.cluster.People {
		if person.Unseen {
			p.noteSecret(named("account", person.Name), command{"people", "reset-password", person.Name})
		}
	}
	for _, client := range p.cluster.Clients {
		if client.Unseen {
			p.noteSecret(named("client", client.Name), command{"clients", "new-code", client.Name})
		}
	}
}

func (p *planner) noteSecret(object string, renew command) {
	p.note("Nobody has the secret of %s yet. The API token's owner collects it in WebConf, or a person runs: %s", object, renew)
}

// link sets After. Policies wait for all earlier stages, because they would make each remaining step need approvals.
func (p *planner) link() {
	first := map[string]string{}
	for _, s := range slices.Backward(p.Steps) {
		first[s.topic] = s.Title()
	}

	for i, s := range p.Steps {
		for _, topic := range s.needs {
			p.Steps[i].After = cmp.Or(p.Steps[i].After, first[topic])
		}
		if s.Stage >= stagePolicies && p.Steps[0].Stage < s.Stage {
			p.Steps[i].After = p.Steps[0].Title()
		}
	}
}

// toRemove returns which of the names that a table of the file lacks are to be removed, and notes the others.
func (p *planner) toRemove(noun string, names []string, hasTable bool) []string {
	switch {
	case len(names) == 0, !hasTable && !p.prune:
	case !hasTable:
		p.note("The file has no table for %s, so these stay: %s.", noun, text.Some(names, 10))
	case !p.prune:
		p.note("The file lacks these %s, which only --prune removes: %s.", noun, text.Some(names, 10))
	default:
		return names
	}
	return nil
}

func (p *planner) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// undescribed returns the names that only have has.
func undescribed[T any](have, want map[string]T) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(have)), func(name string) bool {
		_, described := want[name]
		return described
	})
}

// inOrder iterates over a table by name.
func inOrder[T any](table map[string]T) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, name := range slices.Sorted(maps.Keys(table)) {
			if !yield(name, table[name]) {
				return
			}
		}
	}
}

// A Call makes a step, and returns the node's warnings about the result.
type Call func(context.Context, *api.Client) (warnings []string, err error)

// calling returns the Call of a step. It drops the rest of the response, which can have a secret.
func calling[Q, A any](op api.Op[Q, A], q Q) Call {
	return func(ctx context.Context, c *api.Client) ([]string, error) {
		response, err := op.Call(ctx, c, q)
		if err != nil {
			return nil, err
		}

		if r, ok := any(response).(api.Approvable); ok && r.PendingApproval() != "" {
			return nil, &api.Error{Code: api.NeedsApproval, Message: "it waits for approval", Approval: r.PendingApproval()}
		}
		if r, ok := any(response).(interface{ Warnings() []string }); ok {
			return r.Warnings(), nil
		}
		return nil, nil
	}
}

// A command is a command line for a person.
type command []string

// with adds a flag for each value.
func (c command) with(flag string, values ...string) command {
	for _, v := range values {
		if v != "" {
			c = append(c, "--"+flag, v)
		}
	}
	return c
}

// withSwitch adds a flag without a value, if it is on.
func (c command) withSwitch(flag string, on *bool) command {
	if value(on) {
		return append(c, "--"+flag)
	}
	return c
}

func (c command) String() string {
	words := []string{"keyferry"}
	for _, word := range c {
		words = append(words, text.ShellWord(word))
	}
	return strings.Join(words, " ")
}

// value returns a setting, or the zero value if the file leaves it out.
func value[T any](setting *T) T { return *cmp.Or(setting, new(T)) }

// isFalse reports whether a file gives a setting as false.
func isFalse(setting *bool) bool { return setting != nil && !*setting }

// ifGiven returns a pointer to v, or nil if the file leaves the setting out.
func ifGiven[S, T any](setting *S, v T) *T {
	if setting == nil {
		return nil
	}
	return &v
}

// sorted returns a list as the description has it.
func sorted(list []string) *[]string {
	return new(append([]string{}, slices.Compact(slices.Sorted(slices.Values(list)))...))
}

// named returns the Object of a step.
func named(noun, name string) string { return fmt.Sprintf("%s %q", noun, name) }
