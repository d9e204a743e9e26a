package httpserve

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
)

// Authorize is fsm.Authorize with a refusal that names the missing role. The binding check follows when a command is applied.
func Authorize(m *node.Member, actor fsm.Actor, p fsm.Permission, slot string) error {
	s := m.Cluster.State() // not a view
	err := fsm.Authorize(s, actor, m.Name(), p, slot)
	if err == nil || !lacksRole(err, s, actor, slot) {
		return err
	}

	rights := fsm.Rights()
	i := slices.IndexFunc(rights, func(r fsm.Right) bool { return r.Permission == p })
	if i < 0 || len(rights[i].Roles) == 0 {
		return err
	}

	var roles []string
	for _, role := range rights[i].Roles {
		roles = append(roles, words.RoleWord(role))
	}

	where := ""
	if rights[i].PerSlot && slot != "" && slot != fsm.AnySlot {
		where = " for slot " + slot
	}
	what := words.Right(p)
	return httperr.New(http.StatusForbidden, api.Denied, "you need the role %s%s to %s", strings.Join(roles, " or "), where, strings.ToLower(what[:1])+what[1:])
}

// lacksRole reports whether a missing role is the reason for a refusal of a logged-in user.
func lacksRole(refusal error, s *fsm.State, actor fsm.Actor, slot string) bool {
	account, known := s.Accounts[actor.Name]
	if actor != (fsm.Actor{Kind: fsm.ByAccount, Name: actor.Name}) || !known || account.Disabled || account.MustChange {
		return false
	}
	reserved, forOthers := errors.AsType[*fsm.Error](s.Slots[slot].Refuses(actor))
	e, coded := errors.AsType[*fsm.Error](refusal)
	return !forOthers || !coded || e.Reason != reserved.Reason
}
