package fsm

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A restore disables the accounts of all who do not take part, and enabling an approver needs approval. If too few people take part, the
// restore can therefore never be finished. This file finds the required participants by simulating the steps after a restore, with the
// same rules that will decide those steps.

// Restorers says who has to take part in a restore, so that it can be finished.
type Restorers struct {
	Needed  []string `json:"needed"`            // accounts that are enough together, and none of which can be left out
	Instead []string `json:"instead,omitempty"` // other accounts with a role that is needed of one of them
	Beyond  []string `json:"beyond,omitempty"`  // steps that no people of the backup can take without changing a policy or a role
}

// Restorers finds who has to take part besides the accounts in open, which take part already.
func (s *State) Restorers(open []string) Restorers {
	able := slices.DeleteFunc(sorted(s.Accounts), func(name string) bool { return !s.canHelpRestore(name) || slices.Contains(open, name) })
	beyond := s.blockedSteps(slices.Concat(open, able))
	r := Restorers{Needed: slices.Clone(able)}
	for _, b := range beyond {
		r.Beyond = append(r.Beyond, b.String())
	}

	// Leave out one account at a time, as long as a security officer remains and no further step is blocked.
	for _, name := range slices.Backward(able) {
		fewer := slices.DeleteFunc(slices.Clone(r.Needed), func(n string) bool { return n == name })
		if with := slices.Concat(open, fewer); slices.ContainsFunc(with, s.isOfficer) && len(s.blockedSteps(with)) <= len(beyond) {
			r.Needed = fewer
		}
	}

	for _, name := range able {
		replaces := func(needed string) bool {
			return slices.ContainsFunc(s.Accounts[needed].Roles, func(g RoleGrant) bool { return s.isDecidingRole(g.Role) && s.Accounts[name].Has(g.Role) })
		}
		if !slices.Contains(r.Needed, name) && slices.ContainsFunc(r.Needed, replaces) {
			r.Instead = append(r.Instead, name)
		}
	}

	return r
}

// RestoreObstacles returns why the people with accounts in s could not restore its accounts, slots and keys, even if all took part.
func (s *State) RestoreObstacles() (list []string) {
	if len(s.holders(SecurityOfficer)) == 0 {
		return []string{"a restore needs the password of a security officer, and none has chosen one"}
	}
	for _, b := range s.blockedSteps(slices.DeleteFunc(sorted(s.Accounts), func(name string) bool { return !s.canHelpRestore(name) })) {
		if !b.later {
			list = append(list, b.String())
		}
	}
	return list
}

func (s *State) isOfficer(name string) bool { return s.Accounts[name].isOfficer() }

// isDecidingRole reports whether the holders of a role enable accounts or approve.
func (s *State) isDecidingRole(role string) bool {
	return role == SecurityOfficer || s.isApproverRole(role)
}

// canHelpRestore reports whether an account can take part in a restore, and could be needed there.
func (s *State) canHelpRestore(name string) bool {
	a := s.Accounts[name]
	return !a.Disabled && !a.MustChange && slices.ContainsFunc(a.Roles, func(g RoleGrant) bool { return s.isDecidingRole(g.Role) })
}

// CheckRestorers refuses a restore by the accounts in open if one of them is unknown or disabled, if none is a security officer, or if
// more people are needed to finish the restore.
func (s *State) CheckRestorers(open []string) error {
	for _, name := range open {
		switch a, there := s.Accounts[name]; {
		case !there:
			return Errorf(NotFound, "there is no account %q in the backup", name)
		case a.Disabled:
			return Errorf(Denied, "the account %q was disabled when the backup was created", name)
		}
	}

	if !slices.ContainsFunc(open, func(name string) bool { return slices.Contains(s.holders(SecurityOfficer), name) }) {
		return Errorf(Denied, "it takes the password of a security officer to restore: nobody else could enable the other accounts")
	}

	r := s.Restorers(open)
	if len(r.Needed) == 0 {
		return nil
	}

	stuck := s.blockedSteps(open)
	first := stuck[max(0, slices.IndexFunc(stuck, func(b blockedStep) bool { return !slices.Contains(r.Beyond, b.String()) }))]
	instead := ""
	if len(r.Instead) > 0 {
		instead = " (others with the same role: " + strings.Join(r.Instead, ", ") + ")"
	}
	return Errorf(Denied, "more people have to restore together: add %s%s. Otherwise the restore could not be finished, since %s",
		strings.Join(r.Needed, ", "), instead, first)
}

// A restoreStep is an action that users take after a restore.
type restoreStep struct {
	what string
	cmd  Command
}

// A blockedStep is a step that the participants cannot take.
type blockedStep struct {
	what   string
	policy Policy // the policy that the participants cannot satisfy
	later  bool   // the keys can be restored without this step
}

func (b blockedStep) String() string {
	how := ""
	if b.policy.Signed {
		how = " with passkeys"
	}
	return fmt.Sprintf("%s needs %s by the role %s%s, besides the person who asks (policy on %s)",
		b.what, plural(b.policy.Needs, "approval"), b.policy.Role, how, b.policy.Act)
}

// simulatedNode is the placeholder for the name of the restored node.
const simulatedNode = "restored"

// blockedSteps returns the steps that stay impossible after a restore by the accounts in open, who enable every account that they can.
func (s *State) blockedSteps(open []string) (stuck []blockedStep) {
	if len(s.AllPolicies()) == 0 {
		return nil
	}

	trial := *s
	trial.Nodes = map[string]Node{simulatedNode: {Name: simulatedNode, Protocol: Protocol, Joined: time.Unix(1, 0)}}
	trial.Keys = nil
	trial.Slots = map[string]Slot{}
	for label, slot := range s.Slots {
		slot.Former = Former{} // vacancies decide about the first tokens
		trial.Slots[label] = slot.vacated(func(string) bool { return true })
	}

	closed := trial.disableAccounts(open)
	enable := func(name string) {
		a := s.Accounts[name]
		// The account's owner can choose a password that nobody else knows.
		a.MustChange = false
		a.Given = Given{}
		trial.Accounts[name] = a
	}

	for _, name := range open {
		enable(name)
	}

	// An enabled account may be able to approve enabling another one, so repeat until no more can be enabled.
	for before := -1; len(closed) != before; {
		before = len(closed)
		stuck = nil
		closed = slices.DeleteFunc(closed, func(name string) bool {
			a := s.Accounts[name]
			if b, is := trial.blocks(restoreStep{"enabling the account " + name, &PutAccount{Name: name, FullName: a.FullName, Roles: a.Roles}}); is {
				stuck = append(stuck, b)
				return false
			}
			enable(name)
			return true
		})
	}

	for _, step := range trial.restoreSteps() {
		if b, is := trial.blocks(step); is {
			stuck = append(stuck, b)
		}
	}
	return stuck
}

// restoreSteps returns the steps that follow enabling the accounts.
func (s *State) restoreSteps() []restoreStep {
	steps := []restoreStep{{"inviting a node", &AddInvite{}}}
	for _, label := range sorted(s.Slots) {
		v, _ := s.Slots[label].Vacancy(simulatedNode)
		steps = append(steps,
			restoreStep{"creating slot " + label, &BeginAct{Act: slotCreate, Object: "slot/" + label, Slot: label, Permission: MayManageSlots, Mode: v.Mode}},
			restoreStep{"restoring the keys of slot " + label, &BeginAct{Act: backupRestore, Slot: label, Permission: MaySynchronize}})
		if s.Slots[label].Domain.ID != "" {
			steps = append(steps, restoreStep{"joining the key domain of slot " + label, &BeginAct{Act: "domain.join", Slot: label, Permission: MayManageSlots, Domain: true}})
		}
	}

	for _, name := range sorted(s.SigningClients) {
		steps = append(steps, restoreStep{"resuming the client " + name, &ResumeSigningClient{Name: name, Slot: s.SigningClients[name].Slot}})
	}
	return steps
}

// RootCanEnable reports whether enough people can log in to approve that root on a node enables an account.
func (s *State) RootCanEnable(node, name string) bool {
	a := s.Accounts[name]
	_, blocked := s.blocksFor(restoreStep{cmd: &PutAccount{Name: name, FullName: a.FullName, Roles: a.Roles}}, node, []Actor{rootAsker})
	return !blocked
}

// DisabledApprovers returns the accounts that a restore has disabled, and that could give a request the approvals for which too few people
// can log in.
func (s *State) DisabledApprovers(a Approval) (names []string) {
	for _, p := range s.rules(a) {
		canApprove := func(account Account) bool {
			return s.eligibleUnder(account, a, p) && (!p.Signed || account.canSignApprovals())
		}
		able := slices.DeleteFunc(sorted(s.Accounts), func(name string) bool { return !canApprove(s.Accounts[name]) })
		if len(able) >= a.needs(p) {
			continue
		}

		for _, name := range s.StillClosed() {
			account := s.Accounts[name]
			account.Disabled = false
			if canApprove(account) {
				names = append(names, name)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// rootAsker has every right, but needs one more approval than an account.
var rootAsker = Actor{Kind: ByConsole, Name: "root"}

// blocks reports whether a step lacks approvals for every possible requester, even if all who can log in approve.
func (s *State) blocks(step restoreStep) (blockedStep, bool) {
	askers := []Actor{rootAsker}
	for _, name := range sorted(s.Accounts) {
		if !s.Accounts[name].Disabled {
			askers = append(askers, Actor{Kind: ByAccount, Name: name})
		}
	}
	return s.blocksFor(step, simulatedNode, askers)
}

// blocksFor is blocks for some requesters on a node.
func (s *State) blocksFor(step restoreStep, node string, askers []Actor) (blockedStep, bool) {
	var votes []Vote
	for _, name := range sorted(s.Accounts) {
		a := s.Accounts[name]
		if a.Disabled {
			continue
		}
		v := Vote{Account: name, Since: a.Created, Node: node, Joined: s.Nodes[node].Joined}
		if a.canSignApprovals() {
			v.Signature = new(Signature)
		}
		votes = append(votes, v)
	}

	_, onHSM := step.cmd.(*BeginAct)
	b := blockedStep{what: step.what, later: !onHSM}
	for _, asker := range askers {
		if Authorize(s, asker, node, permission(step.cmd), slotOf(step.cmd)) != nil {
			continue
		}
		request := Approval{Asker: asker, Node: node, Slot: slotOf(step.cmd), Votes: votes}
		rules := s.policiesOn(step.cmd, Meta{Node: node, Actor: asker})
		at := slices.IndexFunc(rules, func(p Policy) bool { return s.missing(request, []Policy{p}) > 0 })
		if at < 0 {
			return blockedStep{}, false
		}
		b.policy = rules[at]
	}

	return b, true
}
