package approvals

import "github.com/keyferry/keyferry/cluster"

// A Progress counts the approvals of a request.
type Progress struct{ Has, Needs int }

// Progress is how many approvals a request has and needs. Each role counts apart: Has and Needs are those of the largest policy,
// and would not move while an approver of another role is missing.
func (v View) Progress() (all Progress) {
	if len(v.Requires) == 0 {
		return Progress{v.Has, v.Needs}
	}
	type count struct{ needs, missing int }
	byRole := map[string]count{}
	for _, r := range v.Requires {
		c := byRole[r.Role]
		byRole[r.Role] = count{max(c.needs, r.Needs), max(c.missing, r.Needs-r.Has)}
	}
	for _, c := range byRole {
		all.Has, all.Needs = all.Has+c.needs-c.missing, all.Needs+c.needs
	}
	return all
}

// beyondAccess says what a request lets somebody do that the list of who can use a key does not show.
func beyondAccess(a cluster.Approval) []string {
	switch a.Act {
	case "slot.forget":
		return []string{"The removed tokens keep their keys, but are no longer listed. If they come back, their former mode, level, uses and accounts no longer apply."}
	case "slot.change-code":
		return []string{"The requester chooses the new code, and can tell it to anyone."}
	case "certificate.issue":
		return []string{"The key signs this one certificate."}
	case "account.reset":
		return []string{"The requester knows the temporary password, and could log in with all rights of the account."}
	case "factor.certificate", "factor.passkey":
		return []string{"Anyone who has this credential can log in with all rights of the account."}
	case "invite.add":
		return []string{"Root on the new node has the rights of both kinds of officer on its command line."}
	}
	return nil
}
