package httpserve

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
)

// Authorize is cluster.Authorize with a refusal that names the missing role. The binding check follows when a command is applied.
func Authorize(m *node.Member, actor cluster.Actor, p cluster.Permission, slot string) error {
	s := m.Cluster.State() // not a view
	err := cluster.Authorize(s, actor, m.Name(), p, slot)
	if err == nil || !lacksRole(err, s, actor, slot) {
		return err
	}
	rights := cluster.Rights()
	i := slices.IndexFunc(rights, func(r cluster.Right) bool { return r.Permission == p })
	if i < 0 || len(rights[i].Roles) == 0 {
		return err
	}
	var roles []string
	for _, role := range rights[i].Roles {
		roles = append(roles, words.RoleWord(role))
	}
	where := ""
	if rights[i].PerSlot && slot != "" && slot != cluster.AnySlot {
		where = " for slot " + slot
	}
	what := words.Right(p)
	return httperr.New(http.StatusForbidden, api.Denied, "you need the role %s%s to %s", strings.Join(roles, " or "), where, strings.ToLower(what[:1])+what[1:])
}

// lacksRole reports whether a missing role is the reason for a refusal of a logged-in user.
func lacksRole(refusal error, s *cluster.State, actor cluster.Actor, slot string) bool {
	account, known := s.Accounts[actor.Name]
	if actor != (cluster.Actor{Kind: cluster.ByAccount, Name: actor.Name}) || !known || account.Disabled || account.MustChange {
		return false
	}
	reserved, forOthers := errors.AsType[*cluster.Error](s.Slots[slot].Refuses(actor))
	e, coded := errors.AsType[*cluster.Error](refusal)
	return !forOthers || !coded || e.Reason != reserved.Reason
}
