//go:build !race

package fsm

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// What the search (search_test.go) needs of this package besides its API.

// Branch applies a command as the leader and the state machine do. It cuts off the audit log, whose array States share, so
// several States can follow from one. It accepts each loss, because a confirmation does not stop an attacker.
// The actor signs what needs a signature.
func Branch(s *state.State, node string, actor model.Actor, cmd commands.Command) (*state.State, error) {
	from, signed := signedByActor(s, step{node, actor, cmd})
	return BranchAsSent(from, node, actor, signed.cmd)
}

// BranchAsSent is Branch without the help of the actor.
func BranchAsSent(s *state.State, node string, actor model.Actor, cmd commands.Command) (*state.State, error) {
	if err := model.Check(actor.Validate(), cmd.Validate()); err != nil {
		return s, err
	}
	if err := s.CheckSupported(cmd); err != nil && !s.NeedsUpgrade() { // the search also explores the rules of old logs
		return s, err
	}

	from := *s
	from.Audit = nil
	m := model.Meta{Time: Clock(s).Add(time.Second), Node: node, Actor: actor}
	next, err := Next(&from, s.Index+1, &commands.LogEntry{Kind: cmd.Kind(), Meta: m, Command: cmd})
	if m.Loss = model.LossID(err); m.Loss != "" {
		return Next(&from, s.Index+1, &commands.LogEntry{Kind: cmd.Kind(), Meta: m, Command: cmd})
	}
	return next, err
}

// Deeds lists the kinds of commands that are not reserved for nodes, and the acts that nodes begin.
func Deeds(t *testing.T) []string {
	deeds := begunActs(t)
	for name, k := range commands.Kinds {
		if k.May != model.MayReport && k.May != model.MayAdmit {
			deeds = append(deeds, name)
		}
	}
	return deeds
}

// Fixtures.
var (
	SampleCard         = testCard
	SampleCertificate  = testCertificate
	SampleEscrowed     = testEscrowed
	SampleIdentity     = identityOf
	SampleMaster       = masterPoint
	SampleNode         = testNode
	SamplePasskey      = testPasskey
	SampleOpening      = testOpening
	SampleExport       = exporting
	SampleRecoveryCode = testRecoveryCode
	SampleSplit        = testSplit
	SampleTOTP         = testTOTP
)

const SamplePassword = testHash

// SigningPasskey returns a passkey that can sign approvals.
func SigningPasskey(name string) model.Passkey { return newDevice(name).passkey() }
