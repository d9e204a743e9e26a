package state

import (
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// RestoresElsewhere reports whether an act copies keys from a backup to a token that never had them. The first copy of a key after a
// restore of the cluster does not count, because the key has no other way back.
func (s *State) RestoresElsewhere(c *commands.BeginAct, node string) bool {
	if s.Replays(earlier.AccessByList) {
		return false
	}
	if c.Act != model.ActBackupRestore {
		return false
	}
	lost := s.LostBy(s.Slots[c.Slot])
	here := s.Keys[c.Slot][node]
	return slices.ContainsFunc(c.Keys.Items(), func(k model.ActKey) bool {
		has := here.List().Has(k.Fingerprint)
		_, had := here.Gone[k.Fingerprint]
		_, missed := lost[k.Fingerprint]
		// The token never had the key. Either the key was not lost with the cluster, or it has come back to some node already.
		return !has && !had && (!missed || s.KnowsKey(c.Slot, k.Fingerprint))
	})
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

// LegacyCount returns a number that protocol 2 recorded with its noun.
func LegacyCount(n int, before string) model.LegacyValue {
	return model.LegacyValue{Value: strconv.Itoa(n), Text: before}
}

// RefusalEntry completes the audit entry of a refused command, in the form of the cluster's protocol.
func (s *State) RefusalEntry(e model.Entry, why *model.Error) model.Entry {
	e.Result = model.Refused
	asSentence := s.Replays(earlier.RefusalsAsSentences)
	if asSentence || why.Reason == "" {
		e.Detail = why.LegacySentence()
		return e
	}
	e.Reason = why.Reason
	e.Values = why.Values
	return e
}

// ChangedBy says who changed an object last, as far as the audit trail tells.
func (s *State) ChangedBy(kind, object string) string {
	family, _, _ := strings.Cut(kind, ".")
	for _, e := range slices.Backward(s.Audit) {
		if e.Object == object && e.Result == model.Done && (e.Act == kind || e.Act == family+".put" || e.Act == family+".set" || e.Act == family+".remove") {
			return e.Actor.Name
		}
	}
	return ""
}

// Replays reports whether r applies to the next log entry.
func (s *State) Replays(r earlier.Rule) bool { return r.AppliesIn(s.Protocol()) }

// KeepsCommandBytes reports whether the next log entry has its command in the bytes that its sender wrote.
func (s *State) KeepsCommandBytes() bool { return !s.Replays(earlier.LeadersReencodeCommands) }
