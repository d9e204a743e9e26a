package httpserve

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/status/words"
)

// Authorize is state.Authorize with a refusal that names the missing role. It only gives an early answer: the check that counts is made
// when a command is applied.
func Authorize(m *node.Member, actor model.Actor, p model.Permission, slot string) error {
	s := m.Cluster.State() // the whole state, including the slots that are hidden from the actor
	err := state.Authorize(s, actor, m.Name(), p, slot)
	if err == nil || !lacksRole(err, s, actor, slot) {
		return err
	}

	rights := model.Rights()
	i := slices.IndexFunc(rights, func(r model.Right) bool { return r.Permission == p })
	if i < 0 || len(rights[i].Roles) == 0 {
		return err
	}

	var roles []string
	for _, role := range rights[i].Roles {
		roles = append(roles, words.RoleWord(role))
	}

	where := ""
	if rights[i].PerSlot && slot != "" && slot != model.AnySlot {
		where = " for slot " + slot
	}
	what := words.Right(p)
	return httperr.New(http.StatusForbidden, api.Denied, "you need the role %s%s to %s", strings.Join(roles, " or "), where, strings.ToLower(what[:1])+what[1:])
}

// lacksRole reports whether a missing role is the reason for a refusal of a logged-in user.
func lacksRole(refusal error, s *state.State, actor model.Actor, slot string) bool {
	account, known := s.Accounts[actor.Name]
	// A role is not named to an API token or any other actor that is not a plain login, or to an account that cannot act at all.
	if actor != (model.Actor{Kind: model.ByAccount, Name: actor.Name}) || !known || account.Disabled || account.MustChange {
		return false
	}
	e, coded := errors.AsType[*model.Error](refusal)
	if coded && e.Reason == "group-lacking" { // the account has the role
		return false
	}
	// A role would not help either if the refusal is that the slot is reserved for other accounts.
	reserved, forOthers := errors.AsType[*model.Error](s.Slots[slot].Refuses(actor))
	return !forOthers || !coded || e.Reason != reserved.Reason
}
