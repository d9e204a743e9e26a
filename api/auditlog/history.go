package auditlog

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A name does not identify who has acted: an account, a client and a Unix user can have the same one, and it is free again after a
// removal. The kind, the name and the time of creation do.

// ActionsOf selects what an account has done, but not what an earlier account with its name has done.
func ActionsOf(account string, created time.Time) Filter {
	actor := model.Actor{Kind: model.ByAccount, Name: account}
	return Filter{Who: actor.String(), Since: created}
}

// HistoryOf selects what a client has done and what was done with it, but nothing of an earlier client with its name.
func HistoryOf(client string, created time.Time) Filter {
	return Filter{Client: client, Since: created}
}

// isBy reports whether who has caused an entry. who is an actor with its kind, such as "account/anna", the ID of an API token, or the
// name of a person or node.
func isBy(e model.Entry, who string) bool {
	if who == e.Actor.String() || who == e.Actor.Token {
		return true
	}
	return who == e.Actor.Name && e.Actor.Kind != model.ByClient
}
