// This file sums up the backups of all nodes from the replicated state, for pages, commands and the API.

package backups

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/checklist"
)

// A View is the state of the backups of all nodes.
type View struct {
	Code  *CodeView       `json:"recovery_code,omitempty"` // missing until there is one
	Cards CardsView       `json:"cards"`
	Every int             `json:"every"` // hours between two backups
	At    int             `json:"at"`    // the hour of the day in UTC from which they are counted
	Nodes []NodeView      `json:"nodes"`
	After *model.Restored `json:"restored,omitempty"`     // the last restore of the whole cluster
	Still []string        `json:"still_closed,omitempty"` // accounts that a restore has disabled, and that are still disabled

	Drills []model.Drill `json:"drills"` // the newest first

	Coverage Coverage `json:"coverage"`
	Opens    string   `json:"opens"` // digest of the recovery code and the backup key that new backups need
}

// Coverage sums up which keys the stored backups restore.
type Coverage struct {
	catalog.Coverage
	Complete  bool                   `json:"complete"`            // stored backups restore all current keys, settings and codes, but may be on the nodes
	Elsewhere bool                   `json:"survives"`            // it is complete with the backups on other machines alone
	Restoring bool                   `json:"restoring,omitempty"` // keys of a lost cluster are not restored yet; the other fields do not count them
	Count     map[catalog.Status]int `json:"keys"`                // the number of keys, by status
	Files     []catalog.Needed       `json:"files"`               // the backups that a restore needs, in this order

	People  *model.Restorers `json:"people,omitempty"` // who has to take part in a restore
	Drilled catalog.Drilled  `json:"drilled,omitzero"` // what drills have shown of the keys
}

// IsRehearsal reports whether the view is of a rehearsal, which has no backups.
func (v View) IsRehearsal() bool { return v.After != nil && v.After.Rehearsal }

// Drilled returns the last drill that has passed with the current recovery code and cards, or nil.
func (v View) Drilled() *model.Drill {
	for i, d := range v.Drills {
		if d.Passed() && !d.Partial && d.OpenedOnly == 0 && v.IsCurrent(d) {
			return &v.Drills[i]
		}
	}
	return nil
}

// DrilledKeysOnly reports whether the newest backup with a current drill could not restore the cluster. Older ones only add keys.
func (v View) DrilledKeysOnly() bool {
	var newest model.Drill
	for _, d := range v.Drills {
		if v.IsCurrent(d) && d.Made.After(newest.Made) {
			newest = d
		}
	}
	return newest.KeysOnly
}

// IsCurrent reports whether a drill has used the current recovery code and cards. None counts while those are in doubt.
func (v View) IsCurrent(d model.Drill) bool {
	return !v.Coverage.Unproved && (d.Opens == v.Opens || (d.Opens == "" && d.Time.After(v.Changed())))
}

// ForDrill returns up to limit backups, the best for a drill first: the last one of a node that has keys which a restore needs.
func (v View) ForDrill(list []Stored, limit int) []Stored {
	rank := func(f Stored) int {
		needed := slices.ContainsFunc(v.Coverage.Files, func(n catalog.Needed) bool { return n.File.File == f.File && n.Keys > 0 })
		switch {
		case f.NoKeys:
			return 3
		case !v.IsLast(f): // not the last backup of its node; unlike a comparison of times, this does not depend on a clock
			return 2
		case !needed && v.hasRun(func(r model.BackupRun) bool { return r.File == f.File && r.Opens != v.Opens }):
			return 2 // its node has stored none since the recovery code or the cards were replaced
		case !needed:
			return 1
		}
		return 0
	}

	list = Newest(list, len(list))
	slices.SortStableFunc(list, func(a, b Stored) int { return rank(a) - rank(b) })
	return list[:min(len(list), limit)]
}

// Changed returns when the recovery code or the cards were last set.
func (v View) Changed() time.Time {
	if v.Code == nil || v.Cards.Set.After(v.Code.Set) {
		return v.Cards.Set
	}
	return v.Code.Set
}

// IsLast reports whether a file is the last good backup of a node at a destination.
func (v View) IsLast(f Stored) bool {
	return v.hasRun(func(r model.BackupRun) bool { return r.File == f.File })
}

func (v View) hasRun(is func(model.BackupRun) bool) bool {
	return slices.ContainsFunc(v.Nodes, func(n NodeView) bool { return slices.ContainsFunc(n.Runs, is) })
}

// CodeView describes the recovery code, without revealing it.
type CodeView struct {
	Set       time.Time `json:"set"` // when it was set
	By        string    `json:"by"`
	Check     string    `json:"check"`     // a check value that distinguishes it from other codes
	Confirmed bool      `json:"confirmed"` // whether it was entered since the cluster has its current owner
}

// A NodeView is the state of one node's backups.
type NodeView struct {
	Node string            `json:"node"`
	Runs []model.BackupRun `json:"targets"`       // the last backup to each destination; empty if it stores none
	Good time.Time         `json:"good,omitzero"` // when a backup last succeeded, at any destination
	Next time.Time         `json:"next"`          // when the next one is scheduled

	LeftOut []backup.LeftOut `json:"left_out,omitempty"` // keys that are not in the backup that was just created
	Verdict                  // on the backup that was just created
}

// Overview returns the state of the backups according to s.
func Overview(s *state.State, now time.Time) View { return OverviewWith(s, catalog.Of(s), now) }

// OverviewWith is Overview for a caller that has the coverage of s.
func OverviewWith(s *state.State, c catalog.Coverage, now time.Time) View {
	v := View{Every: int(Every(s.Backup.Plan) / time.Hour), At: s.Backup.Plan.At, Nodes: []NodeView{}, After: s.Backup.After, Still: s.StillClosed()}
	restoring := s.Unfinished() && checklist.Exists(s) && checklist.Of(s, nil).Item(model.ItemKeys).State == checklist.Open
	v.Opens = catalog.Opens(s)
	v.Coverage = Coverage{Coverage: c, Complete: c.Complete() && !restoring, Elsewhere: c.Survives() && !restoring, Restoring: restoring,
		Count: map[catalog.Status]int{}, Files: c.Needed()}
	if s.IsRehearsal() { // what it remembers of the real cluster's backups is no verdict on them
		v.Coverage.Complete = false
		v.Coverage.Elsewhere = false
		v.Coverage.Files = []catalog.Needed{}
	}

	for _, k := range c.Keys {
		v.Coverage.Count[k.Status]++
	}

	if c := s.Backup.Code; c.Digest() != "" {
		v.Code = &CodeView{Set: c.Set, By: c.By, Check: model.CheckValue(c.Digest()), Confirmed: c.Owner == model.CertificateHash(s.Cluster.Owner)}
	}

	v.Drills = append([]model.Drill{}, s.Backup.Drills...)
	slices.Reverse(v.Drills)
	v.Cards = cardsView(s.Backup.Cards)
	v.Cards.Earlier = v.Cards.differing(catalog.EarlierCardsOf(s.Backup, c.Keys))
	v.Coverage.Drilled = catalog.DrilledKeys(s, c.Keys, v.Changed(), now)
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		n := NodeView{Node: name, Runs: s.Backup.Runs[name], Next: Scheduled(s.Backup.Plan, name, now).Add(Every(s.Backup.Plan))}
		if n.Runs == nil {
			n.Runs = []model.BackupRun{}
		}
		for _, r := range n.Runs {
			if r.Good.After(n.Good) {
				n.Good = r.Good
			}
		}
		v.Nodes = append(v.Nodes, n)
	}

	return v
}
