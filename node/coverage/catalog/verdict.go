package catalog

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/selftests"
)

// Status says how well a key is backed up.
type Status string

// The statuses of a key.
const (
	Good     Status = "backed-up" // as it is now, on another machine or in a carried backup
	Local    Status = "local"     // as it is now, but only on the machines of nodes
	Outdated Status = "outdated"  // only with earlier names or certificates
	Missing  Status = "missing"   // in no backup that can be restored
	Accepted Status = "accepted"  // outdated or missing, but Keyferry cannot copy it, and a person has accepted that
	Unknown  Status = "unknown"   // nodes report nothing until all are upgraded
)

// Statuses lists them, the best first.
var Statuses = []Status{Good, Local, Outdated, Missing, Accepted, Unknown}

// A Cause is the reason why a key is Outdated or Missing.
type Cause string

// The causes.
const (
	Pending Cause = "pending"          // its slot is active, so the next backup has it
	Closed  Cause = "slot-closed"      // the next backup after its slot is activated has it
	NoCode  Cause = "no-recovery-code" // there is none, or it has not confirmed the owner
	Stays   Cause = "cannot-leave"     // its HSM does not export it
	NoWrap  Cause = "no-wrapping"      // its HSM wraps keys in no way that Keyferry can use
	NoTrial Cause = "no-unwrapping"    // its HSM unwraps no keys, so it cannot test them for a backup
	NoRelay Cause = "no-relay"         // its HSM wraps keys only with RSA, and the node's admin token cannot pass them on
	Refused Cause = "hsm-refuses"      // its HSM does not wrap it or open it again, as the last backup or the self-test of its kind has shown

	NoDomain  Cause = "domain-locked" // its key domain opens only with an earlier recovery code or other smart cards
	NoCards   Cause = "too-few-cards" // too many of the smart cards that open backups were reported lost
	Vanished  Cause = "vanished"      // no token has it any more
	NameTaken Cause = "name-taken"    // it has vanished, and another key has its ID, or a label that they may not share

	FailedDrill Cause = "drill-failed" // it has failed in a drill, and none has verified its stored backups since
	Unproved    Cause = "unproved"     // a backup has it, but its recovery code or smart cards are in doubt since a forced recovery or rollback
)

// Causes lists them.
var Causes = []Cause{FailedDrill, Unproved, Closed, NoCode, Stays, NoWrap, NoTrial, NoRelay, Refused, NoDomain, NoCards, Vanished, NameTaken, Pending}

// A File is a stored or carried backup.
type File struct {
	Node    string    `json:"node"`   // the node that created it
	Target  string    `json:"target"` // the name of the destination; empty for a carried backup
	File    string    `json:"file"`
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Local   bool      `json:"local"` // it is on the machine of that node, and is lost with it

	SHA256 string `json:"sha256,omitempty"` // of a carried backup
	Kept   string `json:"kept,omitempty"`   // where a carried backup is kept and on whose word, for display
}

// Key says how well one key is backed up.
type Key struct {
	Slot        string `json:"slot"`
	Fingerprint string `json:"fingerprint"`
	Label       string `json:"label"`
	ID          string `json:"id"`
	Status      Status `json:"status"`
	Cause       Cause  `json:"cause,omitempty"` // why it is outdated or missing
	Backup      File   `json:"backup,omitzero"` // the best backup that restores it; of equally good ones, the newest

	DrillFailed     bool `json:"drill_failed,omitempty"`     // it lacks a backup because of a failed drill
	AcceptanceEnded bool `json:"acceptance_ended,omitempty"` // it was accepted with a better backup than it has now
	Earlier         bool `json:"earlier_cards,omitempty"`    // its backup is from before the cards were last chosen, so those that were added do not open it

	WrappingKey string `json:"wrapping_key,omitempty"`      // its backup restores it only to a device with this wrapping key
	InCarried   bool   `json:"in_carried_backup,omitempty"` // a carried backup has it, maybe with earlier names or certificates

	// Unchecked is a file that a removed node has stored on another machine, if no other backup there has the key. It does not count.
	Unchecked File `json:"unchecked_backup,omitzero"`

	Since time.Time `json:"-"` // of a key that is Pending: since when a backup could have been created

	listed       time.Time // since when a node has had it
	earlierOpens string    // with Earlier: what opens its backup; see model.BackupOpens
}

// Restorable reports whether a backup restores the key as it is now.
func (k Key) Restorable() bool { return k.Status == Good || k.Status == Local }

// Wanting reports whether the key needs another backup, or a user's decision.
func (k Key) Wanting() bool { return k.Status == Outdated || k.Status == Missing }

// BackupState returns what a person accepts by accepting the key now.
func (k Key) BackupState() model.BackupState {
	switch {
	case k.Backup.File == "":
		return model.BackupNone
	case k.Restorable() || k.Cause == Unproved:
		return model.BackupCurrent
	case k.Backup.Local:
		return model.BackupOutdatedLocal
	}
	return model.BackupOutdated
}

// Coverage is the backup status of a cluster.
type Coverage struct {
	Known  bool     `json:"known"`               // all nodes run a program that reports what its backups contain
	Remote bool     `json:"remote"`              // a node has a destination on another machine
	Guards Status   `json:"guards"`              // the backup status of accounts, policies and the settings of slots
	Codes  []string `json:"nodes_without_codes"` // nodes whose current codes are in no backup
	Keys   []Key    `json:"-"`                   // by slot and label; with vanished keys, and without those that are being destroyed

	State     File     `json:"state,omitzero"`      // the backup from which to restore the cluster
	Obstacles []string `json:"obstacles,omitempty"` // why the people or smart cards do not suffice for a restore
	Unproved  bool     `json:"unproved,omitempty"`  // the checklist asks for the recovery code or the smart cards

	Devices []Device `json:"devices,omitempty"` // those that a restore needs besides the recovery code

	Incomplete []Listing `json:"incomplete_listings,omitempty"` // tokens that may have keys which are not known, and so in no backup

	Carried []Carried `json:"carried,omitempty"` // the backups that people keep, the newest first

	// If a carried backup counts: what no backup away from the nodes has as it is now, for display.
	Newer []string `json:"newer_than_carried,omitempty"`
}

// Complete reports whether stored backups restore all keys, guards and codes as they are now, with the people and cards that
// there are. The backups may be on the nodes' own machines.
func (c Coverage) Complete() bool {
	hasState := (c.Guards == Good || c.Guards == Local) && len(c.Codes) == 0
	hasKeys := len(c.Incomplete) == 0 && !slices.ContainsFunc(c.Keys, Key.Wanting)
	opens := !c.Unproved && len(c.Obstacles) == 0
	return hasState && hasKeys && opens
}

// Survives reports whether the coverage is Complete with the backups on other machines and the carried ones alone. Codes are left out: they
// are of use only where the HSM has survived.
func (c Coverage) Survives() bool {
	return c.Complete() && c.Guards == Good && !slices.ContainsFunc(c.Keys, func(k Key) bool { return k.Status == Local })
}

// With returns the keys that have one of some statuses.
func (c Coverage) With(statuses ...Status) (keys []Key) {
	for _, k := range c.Keys {
		if slices.Contains(statuses, k.Status) {
			keys = append(keys, k)
		}
	}
	return keys
}

// Of returns the coverage of a cluster.
func Of(s *state.State) Coverage { return new(Cache).Of(s) }

// Of returns the coverage of a cluster.
func (c *Cache) Of(s *state.State) Coverage {
	v := Coverage{Known: true, Codes: []string{}, Keys: c.OfKeys(s), Unproved: s.Backup.Unproved()}
	opens := Opens(s)
	access, guards := guardDigests(s)

	v.State, v.Guards = bestState(s, guards)
	v.addCarried(s)
	for node := range sortedEntries(s.Nodes) {
		codes := Codes(s, node)
		stored := false
		for _, r := range s.Backup.Runs[node] {
			v.Remote = v.Remote || (!r.Local && r.Target != "")
			stored = stored || (r.Opens == opens && r.Codes == codes)
		}
		if !stored || len(RefusedCodes(s, node)) > 0 {
			v.Codes = append(v.Codes, node)
		}
	}

	v.Devices = neededDevices(s, v.Keys)
	v.Incomplete = IncompleteListings(s)
	if s.Backup.Code.Digest() == "" {
		return v
	}

	if c.access != access { // both simulate restores
		c.access = access
		c.obstacles = fsm.RestoreObstacles(s)
		guarded := *s
		// so that the cache does not keep them in memory
		guarded.Keys = nil
		guarded.Audit = nil
		guarded.Packages = nil
		c.restorers = sync.OnceValue(func() *model.Restorers { return new(fsm.Restorers(&guarded, nil)) })
	}

	v.Obstacles = c.obstacles
	if s.Backup.Cards.Lacking() > 0 {
		v.Obstacles = append(slices.Clip(v.Obstacles), cardObstacle(s.Backup.Cards))
	}
	v.Obstacles = append(slices.Clip(v.Obstacles), domainObstacles(s, v.Keys)...)
	return v
}

// Restorers returns a function that finds who has to take part in a restore of the state that Of saw last. It is nil if there are no
// backups yet. The function is slow, but safe for concurrent use.
func (c *Cache) Restorers() func() *model.Restorers { return c.restorers }

// OfKeys returns the status of all keys.
func OfKeys(s *state.State) []Key { return new(Cache).OfKeys(s) }

// OfSlot returns the status of the keys of a slot.
func OfSlot(s *state.State, slot string) []Key {
	return newEvaluator(s, slot).appendKeys(nil, newTable().Rows(s.Keys[slot]), s.VanishedKeys())
}

// OfKey returns the status of one key.
func OfKey(s *state.State, slot, fingerprint string) Key {
	return newEvaluator(s, slot).key(fingerprint)
}

// An evaluator computes the status of the keys of one slot.
type evaluator struct {
	s          *state.State
	slot       string
	possible   bool // see Possible
	needs      model.BackupNeeds
	lastResort bool             // backups count despite failed drills
	holders    []string         // the nodes that have reported keys of the slot, in order
	files      []reportedBackup // that open with the current secrets, the newest first
	unchecked  []reportedBackup // likewise, of removed nodes
	carried    []carriedBackup
}

type reportedBackup struct {
	node string
	model.StoredBackup
}

func newEvaluator(s *state.State, slot string) evaluator {
	j := evaluator{s: s, slot: slot, possible: Possible(s), holders: slices.Sorted(maps.Keys(s.Keys[slot]))}
	j.needs = s.BackupNeeds(slot)
	j.files = newestFirst(s.CurrentBackups(slot))
	j.unchecked = newestFirst(s.RemovedBackups(slot))
	j.carried = carriedBackups(s, slot)
	return j
}

func newestFirst(reports []model.BackedUp) (files []reportedBackup) {
	for _, b := range reports {
		for _, f := range b.Files {
			files = append(files, reportedBackup{b.Node, f})
		}
	}
	slices.SortStableFunc(files, func(a, b reportedBackup) int { return cmp.Compare(b.Index, a.Index) })
	return files
}

func (f reportedBackup) file() File {
	return File{Node: f.node, Target: f.Target, File: f.File, ID: f.ID, Created: f.Created, Local: f.Local}
}

// appendKeys appends the status of the keys on the slot's tokens, except those being destroyed, and then of its vanished keys.
func (j evaluator) appendKeys(keys []Key, subjects []*keySummary, vanished []model.Vanished) []Key {
	for _, s := range subjects {
		if _, destroyed := j.s.Destruction(j.slot, s.fingerprint); !destroyed {
			keys = append(keys, j.evaluate(s))
		}
	}

	taken := sync.OnceValue(func() Names { return NamesIn(j.s, j.slot) })
	for _, v := range vanished {
		if v.Slot != j.slot {
			continue
		}
		k := j.key(v.Key.Fingerprint)
		if k.Restorable() && taken().Other(v.Key) {
			k.Status = Missing
			k.Cause = NameTaken
		}
		keys = append(keys, k)
	}

	return keys
}

func (j evaluator) key(fp string) Key { return j.evaluate(summarize(j.s, j.slot, fp)) }

// evaluate finds the best backup of one key, and derives the key's status and cause from it.
func (j evaluator) evaluate(s *keySummary) Key {
	fp := s.fingerprint
	k := Key{Slot: j.slot, Fingerprint: fp, Label: s.label, ID: s.id, Status: Missing, listed: s.listed}
	tested := j.s.Tested(j.slot, fp)
	failed := tested.Result == model.TestFailed
	for i := range j.files {
		f := &j.files[i]
		if f.Local && k.Status == Local { // it cannot be better
			continue
		}

		e, found := Keys(f.Keys).find(s.mark)
		// After a failed drill, a backup counts for the key only once another drill has cleared it.
		if found && !j.lastResort && !state.BackupCounts(tested, j.s, f.node, f.Index) {
			failed = failed || slices.Contains(s.current, e)
			continue
		}

		if status := rank(slices.Contains(s.current, e), f.Local); found && better(k.Status, status) != k.Status {
			k = j.restoredBy(k, status, f.file(), f.StoredBackup)
		}

		if k.Status == Good {
			break
		}
	}

	k = j.withCarried(k, s, tested)

	// A file of a removed node never counts, but is named if no other backup on another machine has the key.
	for _, f := range j.unchecked {
		if _, found := Keys(f.Keys).find(s.mark); found && (k.Backup.File == "" || k.Backup.Local) {
			k.Unchecked = f.file()
			break
		}
	}

	k.DrillFailed = failed && k.Wanting()
	a, accepted := j.s.Acceptance(j.slot, fp)
	k.AcceptanceEnded = accepted && !a.Covers(k.BackupState())
	switch {
	case j.needs.Unproved && k.Restorable():
		k.Status = Missing
		k.Cause = Unproved
	case accepted && !k.AcceptanceEnded && k.Wanting():
		k.Status = Accepted
	case k.DrillFailed:
		k.Cause = FailedDrill
	case k.Wanting():
		k.Cause, k.Since = j.cause(fp)
	}

	return k
}

// restoredBy returns a key with its best backup so far. needs says what opens that.
func (j evaluator) restoredBy(k Key, status Status, f File, needs model.StoredBackup) Key {
	k.Status = status
	k.Backup = f
	k.Earlier = slices.Contains(j.needs.Earlier, needs.Opens)
	k.earlierOpens = ""
	if k.Earlier {
		k.earlierOpens = needs.Opens
	}

	k.WrappingKey = ""
	if needs.Under != "" {
		k.WrappingKey = j.s.Labeled(j.slot).WrappingKey().Name
	}
	return k
}

// cause returns the cause that is easiest to remove, of those on the nodes that hold a key.
func (j evaluator) cause(fp string) (Cause, time.Time) {
	if _, vanished := j.s.VanishedKey(j.slot, fp); vanished {
		return Vanished, time.Time{}
	}

	cause := Stays
	for _, node := range j.holders {
		h, has := j.s.Keys[j.slot][node].List().Lookup(fp)
		switch seat := j.s.Slots[j.slot].Seats[node]; {
		case !has || h.Obstacle != "":
		case j.slotCause(node) != "":
			if cause == Stays {
				cause = j.slotCause(node)
			}
		case j.refuses(node, fp, h.Type):
			if cause == Stays {
				cause = Refused
			}
		case j.needs.LacksCards:
			return NoCards, time.Time{}
		case h.Protected && j.possible && !j.s.Slots[j.slot].Domain.Opens(j.s.Backup):
			return NoDomain, time.Time{}
		case !j.possible:
			return NoCode, time.Time{}
		case seat.State == model.Active:
			return Pending, coverage.Latest(h.Since, h.Touched(), seat.Since, j.s.Backup.Code.Set, j.s.Backup.Cards.Set)
		default:
			cause = Closed
		}
	}

	return cause, time.Time{}
}

// slotCause returns the cause, if any, that keeps all keys of the slot out of a node's backups.
func (j evaluator) slotCause(node string) Cause {
	switch seat := j.s.Slots[j.slot].Seats[node]; {
	case coverage.BackupUnder(j.s.Slots[j.slot], node).ID != "":
	case !coverage.BacksUp(j.s, j.slot, node):
		return NoWrap
	case coverage.FailsTrial(seat.Wrapping):
		return NoTrial
	case seat.Relay == coverage.RelayRefused:
		return NoRelay
	}
	return ""
}

// refuses reports whether the next backup of a node is expected to lack a key, because its HSM refuses it.
func (j evaluator) refuses(node, fp, kind string) bool {
	slot := j.s.Slots[j.slot]
	failedTest := selftests.Among(slot.Seats[node].NotBackedUp, kind) && coverage.BackupUnder(slot, node).ID == ""
	return failedTest || j.s.BackupRefused(j.slot, node, fp)
}

// rank returns the status that one backup gives to an item in it.
func rank(current, local bool) Status {
	switch {
	case !current:
		return Outdated
	case local:
		return Local
	}
	return Good
}

func better(a, b Status) Status {
	if slices.Index(Statuses, b) < slices.Index(Statuses, a) {
		return b
	}
	return a
}
