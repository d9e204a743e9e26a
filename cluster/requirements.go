package cluster

import "time"

// What people are shown about the approvals that something needs. Nothing here is used to decide.

// A Requirement is one reason why a request needs approval, and how far it is met.
type Requirement struct {
	Act     string `json:"act"`               // that the policy is about
	Officer bool   `json:"officer,omitempty"` // no policy asks for it: only security officers may widen access in this way
	Role    string `json:"role"`
	Signed  bool   `json:"signed,omitempty"`
	Has     int    `json:"has"`
	Needs   int    `json:"needs"`
}

// Requirements returns everything that a request has to satisfy now.
func (s *State) Requirements(a Approval) (list []Requirement) {
	for _, p := range s.rules(a) {
		needs := a.needs(p)
		list = append(list, Requirement{Act: p.Act, Officer: p != s.Policies[p.Act], Role: p.Role, Signed: p.Signed, Has: needs - s.missing(a, []Policy{p}), Needs: needs})
	}
	return list
}

// NeedsApproval reports whether others would have to approve a command of an actor at a node. Unlike CoveredAct, it includes what
// the command amounts to.
func (s *State) NeedsApproval(cmd Command, actor Actor, node string, now time.Time) bool {
	return actor.Kind != ByNode && len(s.policiesOn(cmd, Meta{Time: now, Node: node, Actor: actor})) > 0
}

// ComparesAccess reports whether all members remember removed tokens, and authorize by comparing who has access.
func (s *State) ComparesAccess() bool { return s.Protocol() >= protocolAccess }
