// Package drills builds the report of a restore drill: which keys of a backup can be restored, and why the others cannot.
// It compares them with the keys that the cluster had recorded when the backup was created.
package drills

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/syncpkg"
)

// Recorded are keys that a node had, by slot and fingerprint.
type Recorded map[string]map[string]model.Held

// RecordedBy returns a node's keys in the given slots, or in all if none is named.
func RecordedBy(s *state.State, node string, slots []string) Recorded {
	r := Recorded{}
	for slot, nodes := range s.Keys {
		if keys := nodes[node].List(); keys.Len() > 0 && (len(slots) == 0 || slices.Contains(slots, slot)) {
			r[slot] = keys.Map()
		}
	}
	return r
}

// A List collects the result for each key.
type List struct {
	backup   backup.Manifest
	recorded Recorded
	seen     map[string]map[string]bool // keys in the backup, by slot and fingerprint
	keys     []syncpkg.DrilledKey
	tokens   []syncpkg.DrillToken
}

// NewList begins the list of a backup. recorded is from the state in it.
func NewList(m backup.Manifest, recorded Recorded) *List {
	return &List{backup: m, recorded: recorded, seen: map[string]map[string]bool{}}
}

// Opened adds a key of the backup. result is the outcome of its test, as after an import.
func (l *List) Opened(slot string, result syncpkg.KeyResult) {
	if l.seen[slot] == nil {
		l.seen[slot] = map[string]bool{}
	}

	l.seen[slot][result.Fingerprint] = true
	k := syncpkg.DrilledKey{Slot: slot, Fingerprint: result.Fingerprint, ID: result.ID, Label: acts.Line(result.Label),
		Result: syncpkg.Proved, Proof: result.Proof, Error: result.Error}

	_, known := l.recorded[slot][result.Fingerprint]
	switch {
	case result.Result != syncpkg.Imported:
		k.Result, k.Proof, k.Error = syncpkg.Broken, nil, cmp.Or(k.Error, "it could not prove itself")
	case !known:
		k.Result = syncpkg.Unknown
		k.Error = "it fits its public key in the backup, but the cluster had not recorded this key when the backup was created"
	}
	l.keys = append(l.keys, k)
}

// OpenedBy adds a token that keys were tried in.
func (l *List) OpenedBy(t syncpkg.DrillToken) {
	i := slices.IndexFunc(l.tokens, func(o syncpkg.DrillToken) bool { return o.Slot == t.Slot && (o.Unproved == "") == (t.Unproved == "") })
	if i < 0 {
		i = len(l.tokens)
		l.tokens = append(l.tokens, t)
	} else {
		l.tokens[i].Keys = append(l.tokens[i].Keys, t.Keys...)
	}
	slices.Sort(l.tokens[i].Keys)
}

// TokenWords names the token that has opened keys, and says what that leaves open.
func TokenWords(t syncpkg.DrillToken) string {
	name := fmt.Sprintf("%s (module %s, serial %s)", t.HSM, t.Module, t.Serial)
	switch {
	case t.WrappingKey != "" && t.Unproved != "":
		return acts.Plural(len(t.Keys), "key") + " only accepted as intact by " + name + ". That does not prove a restore, because " + t.Unproved
	case t.WrappingKey != "":
		return "tested in the slot's token on " + name + ". That does not prove that the shares of the wrapping key " + t.WrappingKey +
			" still exist: load them into a spare device to test that"
	case t.Unproved == "":
		return "tested in the slot's token on " + name
	}

	text := "tested only in the admin token on " + name + ". That shows whether the keys in the backup are intact. " +
		"It does not prove a restore to the slot, because " + t.Unproved
	if len(t.Keys) > 0 {
		text = acts.Plural(len(t.Keys), "key") + " " + text
	}
	return text
}

// Counts says how many keys had each result.
func Counts(d model.Drill) string {
	text := fmt.Sprintf("%d verified", d.Proved-d.OpenedOnly)
	if d.OpenedOnly > 0 {
		text += fmt.Sprintf(", %d opened only", d.OpenedOnly)
	}
	return text + fmt.Sprintf(", %d failed, %d missing", d.Failed, d.Absent)
}

// missing returns the keys that the node had and the backup lacks.
func (l *List) missing() (list []syncpkg.DrilledKey) {
	for slot, keys := range l.recorded {
		for fp, h := range keys {
			if !l.seen[slot][fp] {
				list = append(list, syncpkg.DrilledKey{Slot: slot, Fingerprint: fp, ID: h.ID, Label: acts.Line(h.Label),
					Result: syncpkg.Missing, Error: acts.Line(l.missingReason(slot, h))})
			}
		}
	}
	return list
}

// missingReason returns the reason that a key is not in the backup. The manifest counts such keys, and names none.
func (l *List) missingReason(slot string, h model.Held) string {
	if h.Obstacle != "" {
		return coverage.ObstacleWords(h.Obstacle)
	}

	of := map[string]bool{} // reasons that other keys of the slot have
	for _, other := range l.recorded[slot] {
		of[coverage.ObstacleSummary(other.Obstacle)] = true
	}

	var reasons []string
	for _, left := range l.backup.LeftOut {
		if left.Slot == slot && !of[left.Why] {
			reasons = append(reasons, left.Why)
		}
	}
	return cmp.Or(strings.Join(reasons, "; "), "it was not on the token when the backup was created")
}

// Result returns the whole list, with the problems first.
func (l *List) Result(clusterID, node string, now time.Time) syncpkg.Drill {
	m := l.backup
	keys := slices.Concat(l.keys, l.missing())
	order := map[syncpkg.DrillResult]int{syncpkg.Broken: 1, syncpkg.Missing: 2, syncpkg.Unknown: 3, syncpkg.Proved: 4}
	slices.SortFunc(keys, func(a, b syncpkg.DrilledKey) int {
		return cmp.Or(cmp.Compare(order[a.Result], order[b.Result]), cmp.Compare(a.Slot, b.Slot),
			cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})
	return syncpkg.Drill{Cluster: clusterID, Node: node, Time: now, Keys: keys, Tokens: l.tokens,
		Backup: syncpkg.DrilledBackup{ID: m.ID, Cluster: m.Cluster.ID, Node: m.Node, Created: m.Created}}
}

// Explain adds to each missing key which backup has it instead, by the current state. It returns how many need none, because a
// person has accepted that or has ordered them to be destroyed.
func Explain(d syncpkg.Drill, s *state.State) (excused int) {
	others := map[[2]string]catalog.Key{}
	for _, k := range catalog.OfKeys(s) {
		others[[2]string{k.Slot, k.Fingerprint}] = k
	}

	for i, k := range d.Keys {
		if k.Result != syncpkg.Missing {
			continue
		}
		other := others[[2]string{k.Slot, k.Fingerprint}]
		_, accepted := s.Acceptance(k.Slot, k.Fingerprint)
		if _, destroyed := s.Destruction(k.Slot, k.Fingerprint); (accepted && !other.AcceptanceEnded) || destroyed {
			excused++
		} else if f := other.Backup; f.Carried() {
			d.Keys[i].Error = acts.Line(fmt.Sprintf("%s; it is in the carried backup %s", k.Error, f.File))
		} else if f.File != "" {
			d.Keys[i].Error = acts.Line(fmt.Sprintf("%s; it is in %s, which %s has in its destination %s", k.Error, f.File, f.Node, f.Target))
		}
	}

	return excused
}

// Summary returns the cluster's record of a drill.
func Summary(id string, by model.Actor, d syncpkg.Drill) model.Drill {
	s := model.Drill{ID: id, By: by.String(), Backup: d.Backup.ID, From: d.Backup.Node, Made: d.Backup.Created}
	for _, k := range d.Keys {
		switch k.Result {
		case syncpkg.Proved, syncpkg.Unknown:
			s.Proved++
			if d.OpenedOnly(k) {
				s.OpenedOnly++
			}
		case syncpkg.Missing:
			s.Absent++
		default:
			s.Failed++
		}
	}

	return s
}

// Reports returns the commands that record the result of each key, and which backup was tested. A drill counts only if the current
// recovery code and cards open that backup.
func (l *List) Reports(d syncpkg.Drill, s *state.State) []commands.Command {
	return reportsAt(d, s, catalog.OpensOf(l.backup), min(l.backup.Index, s.Index)) // a restore of the cluster sets its index back
}

// reportsAt groups the results by slot and outcome. opens identifies the recovery code and cards that open the backup, and index is the log
// index at which the backup was created.
func reportsAt(d syncpkg.Drill, s *state.State, opens string, index uint64) (reports []commands.Command) {
	if opens != catalog.Opens(s) {
		return nil
	}

	type group struct{ slot, result string }
	open := map[group]*commands.ReportTested{}
	for _, k := range d.Keys {
		g := group{k.Slot, model.TestFailed}
		switch k.Result {
		case syncpkg.Proved, syncpkg.Unknown:
			g.result = model.TestVerified
		case syncpkg.Missing:
			g.result = model.TestMissing
		}

		if d.OpenedOnly(k) {
			g.result = model.TestOpened
		}

		if r := open[g]; r == nil || len(r.Keys) == model.MaxTestedKeys {
			open[g] = &commands.ReportTested{Slot: g.slot, Opens: opens, Result: g.result, From: d.Backup.Node, Index: index}
			reports = append(reports, open[g])
		}
		open[g].Keys = append(open[g].Keys, k.Fingerprint)
	}

	return reports
}
