// This file checks the people who restore a cluster.

package restore

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Credentials are the name and password of an account in a backup.
type Credentials struct {
	Name     string `json:"name"`
	Password string `json:"password"`
}

// checkRestorers checks the restorers' passwords against the backup, and that they can finish the restore.
func checkRestorers(ctx context.Context, s *state.State, restorers []Credentials) ([]string, error) {
	open := []string{}
	for _, p := range restorers {
		a, known := s.Accounts[p.Name]
		if a.IsCompany() {
			return nil, acts.Refuse("the account %q uses the company login, which takes no part in a restore: use a local account", p.Name)
		}

		right, err := people.Knows(ctx, a, p.Password)
		if err != nil {
			return nil, err
		}
		if !right || !known {
			return nil, acts.Refuse("the account name %q or its password is wrong: enter the password that was valid at backup time", acts.Clipped(p.Name))
		}
		if a.MustChange {
			return nil, acts.Refuse("the account %q had a temporary password when the backup was created, so it proves nothing", p.Name)
		}
		if !slices.Contains(open, p.Name) {
			open = append(open, p.Name)
		}
	}

	if why := fsm.CheckRestorers(s, open); why != nil {
		return nil, acts.Refuse("%v", why) // invalid input, not a denial of access to the page
	}
	return open, nil
}
