package minutes

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// signers returns a name for each line that is to be signed. An approver who was recorded as present signs once.
func (c *ceremony) signers(s *state.State) []string {
	lines := append([]string{}, c.names...)
	for _, approval := range c.firstApprovals() {
		account := approval.Actor.Name
		i := slices.IndexFunc(c.names, func(present string) bool { return isAuthor(present, approval, s) })
		if i < 0 {
			lines = append(lines, account+", as approver")
		} else {
			lines[i] += ", also as the approver " + account
		}
	}
	return lines
}

// firstApprovals returns one entry for each account that has approved something.
func (c *ceremony) firstApprovals() (list []*model.Entry) {
	for _, a := range c.actions {
		known := slices.ContainsFunc(list, func(e *model.Entry) bool { return e.Actor.Name == a.last.Actor.Name })
		if a.did("approval.approve") && !known {
			list = append(list, a.last)
		}
	}
	return list
}

// isAuthor reports whether a recorded name, such as "Bert Berg, witness", is that of the account that has caused an entry.
func isAuthor(present string, e *model.Entry, s *state.State) bool {
	hasName := func(name string) bool {
		return name != "" && strings.HasPrefix(strings.ToLower(present)+",", strings.ToLower(name)+",")
	}

	account := s.Accounts[e.Actor.Name]
	if account.Created.After(e.Time) { // it belongs to another person now
		return hasName(e.Actor.Name)
	}
	return hasName(e.Actor.Name) || hasName(account.FullName)
}
