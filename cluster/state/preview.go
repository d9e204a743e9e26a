package state

import (
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// ScratchCopy returns a copy of s to which a command can be applied without side effects.
func (s *State) ScratchCopy() *State {
	trial := *s
	// Appending to these slices would write to arrays that the real States share.
	trial.Audit = nil
	trial.Checkpoints = nil
	return &trial
}

// A Preview is the result of a command on a copy of the State.
type Preview struct {
	Command commands.Command
	Act     string   // its name in the audit log
	Slot    string   // the slot that the command is about, if any
	Detail  string   // as in the audit log
	Nodes   []string // the nodes on which the command runs
	Before  *State   // as the actor sees it
	After   *State   // with the intended result of an act on an HSM; it has hidden slots, too

	Access []access.Change
	Lost   []model.KeyLoss
	Loss   *model.Error // the refusal, unless the actor accepts its ID

	Waits    bool // the command would wait for approval
	Approved bool // the command is already approved, and its requester repeats it
}
