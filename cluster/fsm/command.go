package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// Next returns the State after the entry at index. It returns a new State also when the command is
// refused: Index moves on, and the audit trail says what was refused and why.
//
// States must be made one from the other, in a line: the audit trail of all of them shares one array.
func Next(s *state.State, index uint64, e *commands.LogEntry) (*state.State, error) {
	next := *s
	next.Index = index
	m := e.Meta
	if s.Replays(earlier.EntriesLackScope) {
		m.Unscoped = len(s.Nodes) > 0
	}
	done := carriedOut{e.Command, m}
	object, detail := e.Command.Describe()
	err := authorize(s, e.Command, m)
	if err == nil {
		err = passPolicies(&next, e.Command, m)
	}
	if err == nil {
		err = applyUnlessLoss(&next, s, e.Command, m)
	}
	if err == nil {
		if !commands.Kinds[e.Kind].Quiet {
			trail.Record(&next, m, model.Entry{Act: e.Kind, Object: object, Result: model.Done, Detail: detail, Scope: rules.ScopeOf(s, e.Command)})
		}
		if c, ok := e.Command.(*commands.Approve); ok { // its consequences come after it in the audit log
			if approved, ran := afterApprove(c, &next, m); ran && !s.Replays(earlier.ApprovedCommandsUntracked) {
				done = approved
			}
		}
		if _, stays := next.Nodes[m.Voter]; m.Voter != "" && !stays {
			err = model.Refuse("vote-needed", m.Voter)
		}
	}
	if err != nil {
		next = *s
		next.Index = index
		refusal := model.AsError(err)
		alert := refusal.Alert
		if alert == "" && refusal.Code == model.Denied && !s.CrossedRemoval(refusal, m) {
			alert = model.AlertDenied
		}
		if refusal.Code != model.Denied || s.LogsDenial(m, alert) {
			refusal = recordRefusal(&next, e.Command, m, refusal, alert)
		}
		endExpiredExports(&next, m)
		return &next, refusal
	}
	whereabouts.TrackKeys(&next, s, done.cmd, done.meta)
	whereabouts.TrackGivenUp(&next, s, done.meta)
	next.AssumeConsents(s)
	trackSeals(&next, s, done.cmd, done.meta)
	trackAttributes(&next, s, done.cmd, done.meta)
	trackImportKeys(&next, s, m)
	trackAgents(&next, s)
	endExpiredExports(&next, m)
	endLapsed(&next, s, e.Command, m)
	return &next, nil
}

// carriedOut is the command whose effects a log entry has. That of a last approval is the approved one.
type carriedOut struct {
	cmd  commands.Command
	meta model.Meta
}

// recordRefusal writes the audit entry of a refused command, unless that is routine, and returns the refusal for its sender.
func recordRefusal(s *state.State, cmd commands.Command, m model.Meta, refusal *model.Error, alert string) *model.Error {
	object, _ := cmd.Describe()
	e := model.Entry{Act: cmd.Kind(), Object: object, Alert: alert}
	denied := refusal.Code == model.Denied
	if act, begins := cmd.(*commands.BeginAct); begins {
		e.Act = act.Act
		e.ActID = act.ID
	} else if (commands.Kinds[cmd.Kind()].Quiet && !denied) || s.LostSendRace(refusal) {
		return refusal
	}

	e.Scope = rules.ScopeOf(s, cmd)
	trail.Record(s, m, s.RefusalEntry(e, refusal))

	marked := *refusal
	marked.Logged = denied && !s.Replays(earlier.DenialsUnlimited)
	return &marked
}

// authorize tells whether the actor of a command may do it, and knows what it replaces, before policies are asked.
func authorize(s *state.State, cmd commands.Command, m model.Meta) error {
	p, r := rules.Permission(cmd), rules.Of(cmd)
	if _, ok := cmd.(*commands.EndSessions); ok && m.Actor.Token != "" { // it changes no credential, and a token has no sessions of its own
		p = model.MayManageAccounts
	}
	if err := s.CheckAPIToken(m.Actor, m.Time); err != nil && p != model.MayEndAct {
		return err
	}
	permitted := state.Authorize
	if r.ServesJob(s.TokenClient(m.Actor)) {
		permitted = state.AuthorizeRoles
	}
	if err := permitted(s, m.Actor, m.Node, p, r.Slot); err != nil {
		return err
	}
	if err := rules.CheckRehearsal(s, cmd); err != nil && s.Protocol() >= rules.ProtocolRehearsal {
		return err
	}
	if err := rules.CheckIsolation(s, cmd, m); err != nil {
		return err
	}
	_, later := cmd.(*commands.ConfirmLoss) // protocol 5 records its other refusals first, so rules.CheckConditions checks this
	if err := m.Actor.InPerson(); err != nil && !rules.TokenMaySend(s, r) && !later {
		return err
	}
	if m.Actor.Kind == model.ByNode && r.NodeRefusal != nil {
		return r.NodeRefusal
	}
	if m.Actor.Kind == model.ByClient && commands.Kinds[cmd.Kind()].May != model.MayEndAct {
		if err := rules.ClientMay(s, cmd, m); err != nil {
			return err
		}
	}
	if err := checkConditions(cmd, s, m); err != nil {
		return err
	}
	return model.Check(rules.CheckUses(s, cmd, m.Actor), rules.CheckUnchanged(s, cmd), keepsRestorable(cmd, s, m))
}

// applyUnlessLoss applies a command to s, which is a copy of before, and refuses it if it causes a loss that nobody has named.
func applyUnlessLoss(s, before *state.State, cmd commands.Command, m model.Meta) error {
	if err := apply(cmd, s, m); err != nil {
		return err
	}
	accepted, err := rules.CheckLosses(before, s, cmd, m)
	recordLosses(s, accepted, m)
	return err
}
