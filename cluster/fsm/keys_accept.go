package fsm

import (
	"slices"
	"strings"
	"time"
)

// A key that cannot be copied raises alerts, because other nodes and backups lack it. This file lets a person accept that for one key,
// and ends the acceptance when the facts change.

// An Acceptance is a person's decision that a key which cannot be copied stays where it is. Such a key is not reported as
// missing on other nodes, nor in backups while those are no worse than they were then.
type Acceptance struct {
	Slot   string    `json:"slot"`
	Key    string    `json:"key"`   // the fingerprint of the key
	Nodes  []string  `json:"nodes"` // the nodes that had it then
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"` // why it stays, for people

	Backup BackupState `json:"backup,omitempty"` // what was accepted; empty if an earlier version has recorded it
}

// A BackupState says what the stored backups have of a key.
type BackupState string

// The backup states.
const (
	BackupNone          BackupState = "none"
	BackupOutdatedLocal BackupState = "outdated-local" // earlier names or certificates, on the machine of a node
	BackupOutdated      BackupState = "outdated"       // the same on another machine
	BackupCurrent       BackupState = "current"
)

// backupStates lists the backup states, the worst first.
var backupStates = []BackupState{BackupNone, BackupOutdatedLocal, BackupOutdated, BackupCurrent}

// Covers reports whether the backups of the key are at least as good as those that were accepted.
func (a Acceptance) Covers(now BackupState) bool {
	return slices.Index(backupStates, now) >= slices.Index(backupStates, a.Backup)
}

// completeAcceptances fills in Backup for the acceptances in a slot that an earlier version has recorded without it. It uses the backup
// that the key still has, so that a later loss of that backup is reported.
func (s *State) completeAcceptances(slot string) {
	for name, a := range s.Accepted {
		if s.replays(confirmationsLast) {
			continue
		}
		if a.Slot != slot || a.Backup != "" {
			continue
		}
		if b := s.newestBackupOf(slot, a.Key); b.File != "" {
			a.Backup = BackupOutdated
			if b.Local {
				a.Backup = BackupOutdatedLocal
			}
			s.Accepted = with(s.Accepted, name, a)
		}
	}
}

// Acceptance returns the acceptance of a key, if there is one.
func (s *State) Acceptance(slot, fp string) (Acceptance, bool) {
	if len(s.Accepted) == 0 { // fast path: this is called for every key
		return Acceptance{}, false
	}
	a, ok := s.Accepted[acceptedName(slot, fp)]
	return a, ok
}

// acceptedName returns the key of an acceptance in State.Accepted.
func acceptedName(slot, fp string) string { return fp + " " + slot }

// AcceptKey records that a key which cannot be copied stays where it is on purpose.
type AcceptKey struct {
	Slot   string `json:"slot"`
	Key    string `json:"key"`   // fingerprint
	Label  string `json:"label"` // as its author saw it
	Reason string `json:"reason"`

	NoBackup bool        `json:"no_backup,omitempty"` // no stored backup restores it
	Backup   BackupState `json:"backup,omitempty"`
}

func (c *AcceptKey) Kind() string { return "key.accept" }
func (c *AcceptKey) rules() rules { return scriptable(ofSlot(c.Slot, c.Key), noEffects) }

func (c *AcceptKey) describe() (string, string) {
	stays := "stays where it is"
	if c.NoBackup {
		stays += ", and no backup restores it"
	} else if c.Backup != "" {
		stays += ", and its backup is " + string(c.Backup)
	}
	return "slot/" + c.Slot, clipTo("key "+c.Label+" ("+c.Key+") "+stays+": "+c.Reason, maxText-10)
}

func (c *AcceptKey) validate() error {
	if strings.TrimSpace(c.Reason) == "" {
		return Errorf(Invalid, "a reason is needed, so that anyone who looks at the key later knows why it is on no other node")
	}
	if c.Backup != "" && !slices.Contains(backupStates, c.Backup) {
		return Errorf(Invalid, "%q is not a state of backups", clip(string(c.Backup)))
	}
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key), checkBlob("key label", c.Label, maxKeyLabel), checkText("reason", c.Reason, maxReason))
}

func (c *AcceptKey) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}

	holders := s.holdersOf(c.Slot, c.Key)
	_, ordered := s.Destruction(c.Slot, c.Key)
	called := func(node string) bool { return s.Keys[c.Slot][node].List().Get(c.Key).Label == c.Label }
	switch old, accepted := s.Acceptance(c.Slot, c.Key); {
	case accepted && (c.Backup == "" || old.Covers(c.Backup)):
		return refuse("accepted-already", by(old.By), clip(c.Key), c.Slot, old.Time.UTC().Format(time.RFC3339))
	case len(holders) == 0:
		return refuse("no-key", clip(c.Key), c.Slot)
	case ordered:
		return refuse("being-destroyed", clip(c.Key), c.Slot)
	case !slices.ContainsFunc(holders, called):
		return refuse("accepted-another", clip(c.Key), c.Slot, clip(c.Label))
	case !s.noneCanSend(c.Slot, c.Key, holders):
		return refuse("can-be-copied", clip(c.Key), c.Slot)
	case !accepted && len(s.Accepted) >= maxAccepted:
		return refuse("accepted-full", len(s.Accepted))
	}

	a := Acceptance{Slot: c.Slot, Key: c.Key, Nodes: holders, Time: m.Time, By: m.Actor.String(), Reason: c.Reason, Backup: c.Backup}
	s.Accepted = with(s.Accepted, acceptedName(c.Slot, c.Key), a)
	return nil
}

// holdersOf returns the nodes that have a key, sorted.
func (s *State) holdersOf(slot, fp string) []string {
	return slices.DeleteFunc(sorted(s.Keys[slot]), func(node string) bool { return !s.Keys[slot][node].List().Has(fp) })
}

// noneCanSend reports whether none of the nodes that hold a key can send it.
func (s *State) noneCanSend(slot, fp string, holders []string) bool {
	return !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[slot][node].List().Get(fp).Obstacle == "" })
}

// ReportKeyAgain undoes an AcceptKey.
type ReportKeyAgain struct {
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c *ReportKeyAgain) Kind() string { return "key.report-again" }
func (c *ReportKeyAgain) rules() rules { return scriptable(ofSlot(c.Slot, c.Key), noEffects) }

func (c *ReportKeyAgain) describe() (string, string) {
	return "slot/" + c.Slot, "key " + c.Key
}

func (c *ReportKeyAgain) validate() error {
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key))
}

func (c *ReportKeyAgain) apply(s *State, _ Meta) error {
	if _, accepted := s.Acceptance(c.Slot, c.Key); !accepted {
		return refuse("not-accepted", clip(c.Key), c.Slot)
	}
	s.forgetAccepted(acceptedName(c.Slot, c.Key))
	return nil
}

func (s *State) forgetAccepted(name string) {
	if s.Accepted = without(s.Accepted, name); len(s.Accepted) == 0 {
		s.Accepted = nil // as a snapshot has it
	}
}

// pruneAcceptances ends the acceptances in a slot whose key can now be copied, is gone from all nodes, or is on another token.
func (s *State) pruneAcceptances(slot string) {
	if len(s.Accepted) == 0 {
		return
	}

	for _, name := range sorted(s.Accepted) {
		a := s.Accepted[name]
		if a.Slot != slot {
			continue
		}
		holders := s.holdersOf(slot, a.Key)
		elsewhere := slices.ContainsFunc(holders, func(node string) bool { return !s.sameSerial(slot, node, a.Nodes) })
		if len(holders) == 0 || elsewhere || !s.noneCanSend(slot, a.Key, holders) {
			s.forgetAccepted(name)
		}
	}
}

// sameSerial reports whether node is one of nodes, or its token in the slot has the same serial number as the token of one of them. Nodes
// may share a token.
func (s *State) sameSerial(slot, node string, nodes []string) bool {
	seats := s.Slots[slot].Seats
	return slices.ContainsFunc(nodes, func(other string) bool {
		return other == node || (seats[node].Serial != "" && seats[other].Serial == seats[node].Serial)
	})
}
