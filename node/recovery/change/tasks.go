package change

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A Task is a step of a change, or a reason to keep what was replaced.
type Task struct {
	Kind string `json:"kind"` // "relock", "start", "activate", "back-up", "checklist", "drill", "download", "carried", "keep" or "hidden"
	Slot string `json:"slot,omitempty"`
	Text string `json:"text"`
}

// The kinds of tasks.
const (
	Relock    = "relock"
	Start     = "start"
	Activate  = "activate"
	BackUp    = "back-up"
	Checklist = "checklist"
	Drill     = "drill"
	Download  = "download" // Keyferry learns of it only if a person records the file
	Carried   = "carried"  // that was done, but nobody can check it
	Keep      = "keep"     // no step helps
	Hidden    = "hidden"
)

// A survey finds the tasks of the last change, or with ahead those of one that has not happened yet.
type survey struct {
	*state.State
	offline []string // the nodes that do not answer
	ahead   bool
}

func (s survey) tasks() (list []Task) {
	c := catalog.Of(catalog.WithoutCarried(s.State))
	for _, label := range s.Labels() {
		if d := s.Labeled(label).Domain; d.ID != "" && (s.ahead || !d.Opens(s.Backup)) {
			otherwise := "If that is lost first, its private keys never reach a new token or backup, unless you have the SO PINs."
			if backups.HasAnySpare(d) {
				otherwise = "If that is lost, use its spare code."
			}
			list = append(list, Task{Relock, label, fmt.Sprintf("Relock the key domain of slot %s, which needs %s. %s", label, s.needs(d.Sealed), otherwise)})
		}
		list = append(list, s.officerTasks(s.Slots[label])...)
		list = append(list, s.keyTasks(label, c)...)
	}

	for _, node := range s.offline {
		if s.ahead || slices.Contains(c.Codes, node) {
			list = append(list, Task{Kind: Start, Text: "Start " + node + ", which is offline. Only its own backups have its authentication codes."})
		}
	}

	// The backups on the nodes are lost with them. Without a destination elsewhere, the only others are downloads, which need the old secrets.
	if !c.Remote && (s.ahead || len(retired(s.Backup)) > 0) {
		list = append(list, s.downloadTask())
	}

	if s.ahead {
		return list
	}
	if !suffices(c.Guards, c) || len(c.Codes)+len(c.Obstacles) > 0 {
		list = append(list, Task{Kind: BackUp, Text: "Wait until the new backups of all nodes restore the accounts, policies and authentication codes."})
	}
	if s.Unfinished() || c.Unproved {
		list = append(list, Task{Kind: Checklist, Text: "Finish the checklist of the restore or recovery, which may need older backups."})
	}
	if !s.drilled(c) {
		list = append(list, Task{Kind: Drill, Text: "Last, run a drill, to prove that you can open a new backup (\"keyferry backup drill\")."})
	}
	return list
}

// downloadTask says how new backups leave the nodes of a cluster that has no destination on another machine.
func (s survey) downloadTask() Task {
	if c := catalog.Of(s.State); !s.ahead && c.Survives() {
		return Task{Kind: Carried, Text: "Check that the carried backups are where " + c.OnWordOf() + " recorded them."}
	}

	advice := "No destination is on another machine. Add one, or replace your downloads"
	if s.Settings.Offline {
		advice = "Replace your carried backups"
	}
	return Task{Kind: Download, Text: advice + ": with all slots active, " +
		`run "keyferry backup create --file FILE" and "keyferry backup drill FILE --kept-at PLACE", and take that file there.`}
}

// needs names what it takes to relock a seal.
func (s survey) needs(sealed model.SealedDomain) string {
	what := codeWords(sealed.Code)
	if lock, err := backups.ReadLock(sealed.Lock); err == nil && sealed.Cards {
		var names []string
		for _, share := range spares.Extend(lock, spares.Usable(s.Backup)).Shares {
			names = append(names, cardsWords(spares.Cards(s.Backup, share)))
		}
		what += fmt.Sprintf(" and %d of the cards %s", lock.Need, text.And(names))
	}
	if len(s.AllPolicies()) > 0 {
		what += ", and any approvals that your policies require"
	}
	return what
}

// cardsWords names the cards of one share.
func cardsWords(cards []model.BackupCard) string {
	var names []string
	for _, k := range cards {
		holder := cmp.Or(k.Holder, "removed")
		if k.Lost {
			holder += ", lost"
		}
		names = append(names, k.Check()+" ("+holder+")")
	}
	return strings.Join(names, " or ")
}

// suffices reports whether a new backup is as good as a stored one can be.
func suffices(status catalog.Status, c catalog.Coverage) bool {
	return status == catalog.Good || (status == catalog.Local && !c.Remote)
}

// drilled reports whether a drill has passed with the current recovery code and cards. If new backups have keys, it must have verified at
// least one.
func (s survey) drilled(c catalog.Coverage) bool {
	hasKeys := slices.ContainsFunc(c.Keys, func(k catalog.Key) bool { return k.Restorable() && !k.Earlier })
	return slices.ContainsFunc(s.Backup.Drills, func(d model.Drill) bool {
		return d.Opens == catalog.Opens(s.State) && d.Good() && (d.Proved > 0 || !hasKeys)
	})
}

// keyTasks returns what it takes to get the keys of a slot into new backups.
func (s survey) keyTasks(label string, c catalog.Coverage) (list []Task) {
	keys := map[string][]catalog.Key{} // by the kind of task
	for _, k := range slices.Concat(s.absent(label), c.Keys) {
		if k.Slot == label && (s.ahead || k.Earlier || !suffices(k.Status, c)) {
			kind := s.wayOf(k)
			keys[kind] = append(keys[kind], k)
		}
	}

	add := func(kind, format string) {
		if len(keys[kind]) > 0 {
			list = append(list, Task{kind, label, fmt.Sprintf(format, label, catalog.Named(keys[kind]))})
		}
	}

	add(Activate, "Activate slot %s on a running node, so that a new backup gets the %s.")
	if !s.ahead {
		add(BackUp, "Slot %s waits for a new backup of the %s.")
	}

	return append(list, s.keepTasks(label, keys[Keep])...)
}

// keepTasks names the keys that no new backup can have, with the older backups that have them.
func (s survey) keepTasks(label string, keys []catalog.Key) (list []Task) {
	if len(keys) == 0 {
		return nil
	}

	var files []catalog.Retired
	byFile := map[catalog.Retired][]catalog.Key{}
	retiredOf := catalog.RetiredBackups(s.State, label)
	for _, k := range keys {
		f := retiredOf(k.Fingerprint)
		if s.ahead && k.Backup.File != "" && !k.Earlier {
			f = catalog.Retired{File: k.Backup, Code: s.Backup.Code.Digest()}
		}
		if byFile[f] == nil {
			files = append(files, f)
		}
		byFile[f] = append(byFile[f], k)
	}

	for _, f := range files {
		list = append(list, Task{Keep, label, fmt.Sprintf("No new backup of slot %s can have the %s (non-extractable, deleted, or on a removed token). %s",
			label, catalog.Named(byFile[f]), keepWords(f))})
	}
	return list
}

// keepWords says what to keep for the keys of an older backup. f is zero if no node reports one.
func keepWords(f catalog.Retired) string {
	if f.File.File == "" {
		return "An older backup or download may be the last, and is useless without the recovery code and cards of its time."
	}

	code := "the recovery code"
	if f.Code != "" {
		code = codeWords(f.Code)
	}
	return fmt.Sprintf("Keep the backup %s (destination %s of %s), with %s and any cards of its time.", f.File.File, f.Target, f.Node, code)
}

// absent returns the keys that have left a slot although no person has destroyed them. The coverage has those that have vanished.
func (s survey) absent(label string) (keys []catalog.Key) {
	names := map[string]string{}
	for fp, k := range s.Labeled(label).Removed.Keys {
		names[fp] = k.Label
	}

	for fp, h := range s.AbsentKeys(label) {
		names[fp] = h.Label
	}

	stored := catalog.WithoutCarried(s.State)
	for _, fp := range slices.Sorted(maps.Keys(names)) {
		d, destroyed := s.Destruction(label, fp)
		_, vanished := s.VanishedKey(label, fp)
		if !vanished && !(destroyed && (d.Ender().Confirmed() || d.Ender() == model.EndedByFailure)) {
			k := catalog.OfKey(stored, label, fp)
			k.Label = cmp.Or(names[fp], fmt.Sprintf("%.16s", fp))
			keys = append(keys, k)
		}
	}

	return keys
}

// wayOf returns the easiest kind of task that gets a key into a new backup.
func (s survey) wayOf(k catalog.Key) string {
	kind := Keep
	for node, seat := range s.Slots[k.Slot].Seats {
		switch h, has := s.Keys[k.Slot][node].List().Lookup(k.Fingerprint); {
		case !has || h.Obstacle != "" || !coverage.BacksUp(s.State, k.Slot, node):
		case seat.State == model.Active && !slices.Contains(s.offline, node):
			return BackUp
		default:
			kind = Activate
		}
	}
	return kind
}
