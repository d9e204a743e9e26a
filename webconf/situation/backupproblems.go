package situation

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/words"
)

type Backups struct {
	Here string
	backups.View
	Rows   []backupRow
	Newest time.Time // the last good backup of any node
}

// Stores reports whether this node has a place for backups.
func (b Backups) Stores() bool {
	return slices.ContainsFunc(b.Rows, func(r backupRow) bool { return r.Node == b.Here && r.Target != "" })
}

// drillProblems tells of backups of which nobody knows whether their keys can be restored.
func (b Backups) drillProblems(v *Situation) []Problem {
	if b.Newest.IsZero() || len(v.State.Backup.Code.Lock) == 0 {
		return nil
	}
	if len(b.Drills) > 0 && !b.Drills[0].Good() {
		d := b.Drills[0]
		return []Problem{{Bad, fmt.Sprintf("%s in a backup of %s cannot be restored.", words.Plural(d.Failed, "key"), d.From), "The result of the drill names them. Create another backup, and run another drill with it.", paths.Drill(d.ID), "Show result"}}
	}
	since, text := b.Code.Set, "No drill has shown yet that the backups can be restored."
	if d := b.Drilled(); d != nil {
		since, text = d.Time, fmt.Sprintf("The last drill of a backup was %s.", words.Relative(d.Time, v.Now))
	}
	if v.Now.Sub(since) < drillMost {
		return nil
	}
	return []Problem{{Warn, text, "Run a drill with the recovery code. It restores nothing.", paths.Drills, "Run a drill"}}
}

// A backupRow is one node and place.
type backupRow struct {
	Node string
	cluster.BackupRun
	Mark words.Mark
	Next time.Time
}

func NewBackups(v *Situation) Backups {
	b := Backups{Here: v.Node, View: backups.Overview(v.State, v.Now)}
	every := time.Duration(b.Every) * time.Hour
	for _, n := range b.Nodes {
		if n.Good.After(b.Newest) {
			b.Newest = n.Good
		}
		if len(n.Runs) == 0 {
			b.Rows = append(b.Rows, backupRow{Node: n.Node, Mark: backupMark(cluster.BackupRun{}, every, v.Now)})
		}
		for _, r := range n.Runs {
			b.Rows = append(b.Rows, backupRow{n.Node, r, backupMark(r, every, v.Now), n.Next})
		}
	}
	return b
}

// backupMark says how the backups at a place stand.
func backupMark(r cluster.BackupRun, every time.Duration, now time.Time) words.Mark {
	switch {
	case r.Target == "":
		return words.Mark{Tone: "mute", Icon: "none", Word: "Stores none"}
	case r.Good.IsZero() && r.Error == "":
		return words.Mark{Tone: "mute", Icon: "wait", Word: "None yet"}
	case r.Error != "":
		return words.Mark{Tone: Bad, Icon: "bad", Word: "Failed"}
	case now.Sub(r.Good) > 2*every:
		return words.Mark{Tone: Warn, Icon: "warn", Word: "Too old"}
	}
	return words.Mark{Tone: "ok", Icon: "ok", Word: "Good"}
}

// drillMost is after what time another drill is due.
const drillMost = 180 * 24 * time.Hour

// backupProblems tells of backups that are missing, old or doubtful.
func (v *Situation) backupProblems() []Problem {
	b := NewBackups(v)
	show := func(severity, text, remedy string) Problem {
		return Problem{severity, text, remedy, "/backups", "Show backups"}
	}
	var list []Problem
	if n := len(b.Still); n > 0 && len(b.After.Nodes) == 0 { // a restore by an older program has no checklist
		list = append(list, Problem{Info, fmt.Sprintf("%s %s disabled since the cluster was restored: %s.", words.Plural(n, "account"), words.Are(n), words.And(b.Still)), "Enable the accounts that are still needed, and remove the others.", "/backups/accounts", "Show accounts"})
	}
	if b.Code == nil {
		return append(list, show(Info, "There are no backups of this cluster.", "If all nodes are lost, so are its accounts, policies and audit log. A security officer can create the recovery code; then nodes create backups automatically."))
	}
	if !b.Code.Confirmed {
		list = append(list, show(Warn, "The recovery code does not know the new owner of the cluster.", "New backups cannot be restored until a security officer has entered the recovery code again."))
	}
	list = append(list, b.drillProblems(v)...)
	var without []string
	for _, r := range b.Rows {
		switch {
		case r.Target == "":
			without = append(without, r.Node)
		case r.Mark.Tone == Warn || r.Mark.Tone == Bad:
			text := fmt.Sprintf("The last good backup of %s in %s was %s.", r.Node, r.Target, words.Relative(r.Good, v.Now))
			if r.Good.IsZero() {
				text = fmt.Sprintf("%s has no good backup in %s.", r.Node, r.Target)
			}
			remedy := "Check that the node is running and that its clock is right."
			if r.Error != "" {
				remedy = "The last attempt failed: " + words.Sentence(r.Error)
			}
			list = append(list, show(Warn, text, remedy))
		case r.Size*2 < r.Before:
			list = append(list, show(Warn, fmt.Sprintf("The last backup of %s in %s is less than half as large as the one before.", r.Node, r.Target), "Find out what is missing before older backups are removed."))
		case r.Local:
			list = append(list, show(Info, fmt.Sprintf("The backups of %s in %s are on the same disk as its data.", r.Node, r.Target), "If the disk is lost, both are. Store backups on another machine."))
		}
	}
	switch {
	case len(without) == len(b.Nodes):
		list = append(list, show(Warn, "No node stores backups.", "Add a [[backup]] section with a name and a directory to the configuration of the nodes, and restart them."))
	case len(without) > 0:
		list = append(list, show(Info, fmt.Sprintf("%s no backups.", doing(without, "stores", "store")), "The codes that only these nodes have are in no backup. Add a [[backup]] section with a name and a directory to their configuration."))
	}
	return list
}

// doing is a sentence about one node or several.
func doing(nodes []string, one, more string) string {
	if len(nodes) == 1 {
		return nodes[0] + " " + one
	}
	return words.And(nodes) + " " + more
}
