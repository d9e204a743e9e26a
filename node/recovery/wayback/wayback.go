// Package wayback chooses how a key is brought back: by keeping the copies that still exist, from another node, from a backup, or from
// escrow. It only reads what a node has reported, so the command line and a page come to the same answer.
package wayback

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// A Way is a means to bring a key back.
type Way string

// The ways. Those that need neither a code nor other people come first, and are preferred.
const (
	Withdraw Way = "withdraw" // withdraw an order to destroy it, which no node has carried out
	Keep     Way = "keep"     // stop the other nodes from following a program's deletion, and copy it back
	Copy     Way = "copy"     // copy it back to the nodes on which it was removed
	Backup   Way = "backup"   // restore it from a backup that this node can read
	Escrow   Way = "escrow"   // recover it from escrow
	None     Way = "none"     // this node has none now, or the key needs none
	Unknown  Way = "unknown"  // the cluster knows no such key, so only a backup file can have it
)

// Facts is what a node knows about the keys of a slot that have one name.
type Facts struct {
	Slot, Name string

	Held    *coverage.KeyCoverage // the key with that name that nodes have, if any
	Absent  *restore.AbsentKey    // the one that has vanished, was removed from its last token, or is ordered destroyed, if any
	Waiting keysync.Waiting       // the keys of the slot that wait for a decision
	Escrow  []escrow.Key          // all keys in escrow

	Destroyed bool // the user has confirmed that they want a destroyed key back
}

// A Choice is the way for one key.
type Choice struct {
	Way Way    `json:"way"`
	Why string `json:"why"` // what has happened to the key and what follows from that, as sentences

	Label       string   `json:"label"`
	Fingerprint string   `json:"fingerprint,omitempty"` // empty if no key, or more than one, has the name
	Nodes       []string `json:"nodes,omitempty"`       // for Keep and Copy: the nodes that get it back

	Absent *restore.AbsentKey `json:"-"` // set if that is the key that is meant

	Stranded bool `json:"-"` // none of the nodes that have the key can send it now
	Present  bool `json:"-"` // no node waits for the key, so at most its certificate is to be restored
}

// Choose returns the way back for a key.
func Choose(f Facts) Choice {
	waiting := slices.DeleteFunc(OnOtherNodes(f.Waiting), func(c Choice) bool { return !f.names(c.Fingerprint) })

	// A key that was destroyed on purpose may have left its name to another, which is then the one that is meant.
	replaced := f.Absent != nil && f.Absent.Destruction != nil && !f.Destroyed && len(waiting) > 0
	switch {
	case f.Absent != nil && !replaced:
		return forAbsent(f, *f.Absent)
	case len(waiting) == 1:
		return waiting[0]
	case len(waiting) > 1:
		return f.ambiguous(waiting)
	case f.Held != nil:
		return forHeld(*f.Held)
	}

	var escrowed []Choice
	for _, k := range f.Escrow {
		if k.Slot == f.Slot && coverage.HasName(model.Held{Label: k.Label, Fingerprint: k.Fingerprint}, f.Name) {
			escrowed = append(escrowed, Choice{Way: Escrow, Label: k.Label, Fingerprint: k.Fingerprint,
				Why: fmt.Sprintf("No node has the key %s in slot %s. %s", k.Label, f.Slot, fromEscrow)})
		}
	}

	switch len(escrowed) {
	case 0:
		return Choice{Way: Unknown, Label: f.Name, Why: fmt.Sprintf("The cluster knows no key %s of slot %s.", f.Name, f.Slot)}
	case 1:
		return escrowed[0]
	}
	return f.ambiguous(escrowed)
}

const fromEscrow = "It is recovered from escrow, which other people must approve."

// OnOtherNodes returns the ways for all keys of a slot that some nodes have lost, and others still have.
func OnOtherNodes(w keysync.Waiting) (list []Choice) {
	deleted := map[string]bool{}
	for _, k := range w.Deletions {
		deleted[k.Key.Fingerprint] = true
		why := "A program has deleted the key %s on %s, and %s would follow. It is kept there, and copied back."
		if k.Deletion.Certs {
			why = "A program has deleted the certificates of the key %s on %s, and %s would follow. They are kept there, and copied back."
		}
		list = append(list, Choice{Way: Keep, Label: nameOf(k.Key), Fingerprint: k.Key.Fingerprint, Nodes: k.Nodes,
			Why: fmt.Sprintf(why, nameOf(k.Key), k.Deletion.Node, text.And(k.Deletion.On))})
	}

	for _, k := range w.Removed {
		if deleted[k.Key.Fingerprint] {
			continue
		}
		how := "It is copied back from a node that still has it."
		if w.Mode == model.ByHand {
			how = "Another node still has it, so the next package file can bring it back."
		}
		list = append(list, Choice{Way: Copy, Label: nameOf(k.Key), Fingerprint: k.Key.Fingerprint, Nodes: k.Nodes,
			Why: fmt.Sprintf("The key %s was removed on %s. %s", nameOf(k.Key), text.And(k.Nodes), how)})
	}
	return list
}

func nameOf(k coverage.KeyName) string { return cmp.Or(k.Label, k.ID) }

// names reports whether the waiting key with a fingerprint has the name that is asked for.
func (f Facts) names(fingerprint string) bool {
	return slices.ContainsFunc(slices.Concat(f.Waiting.Deletions, f.Waiting.Removed), func(k keysync.WaitingKey) bool {
		return k.Key.Fingerprint == fingerprint && coverage.HasName(model.Held{ID: k.Key.ID, Label: k.Key.Label, Fingerprint: fingerprint}, f.Name)
	})
}

func (f Facts) ambiguous(list []Choice) Choice {
	var prints []string
	for _, c := range list {
		prints = append(prints, fmt.Sprintf("%.16s", c.Fingerprint))
	}
	return Choice{Way: None, Label: f.Name, Why: fmt.Sprintf("Several keys have the name %s: use one of the fingerprints %s.", f.Name, text.Some(prints, 10))}
}

// Of returns the way back for a key that is gone. Escrow needs other people, so it is chosen only if no backup is known, also on other nodes.
func Of(k restore.AbsentKey) Way {
	switch {
	case k.Stored != "":
		return Backup
	case k.Escrow && k.Backup.File == "":
		return Escrow
	}
	return None
}

func forAbsent(f Facts, k restore.AbsentKey) Choice {
	c := Choice{Label: k.Name(), Fingerprint: k.Key.Fingerprint, Absent: &k}
	happened := fmt.Sprintf("The key %s %s. ", k.Name(), k.Why)
	stillHeld := f.Held != nil && f.Held.Key.Fingerprint == k.Key.Fingerprint

	c.Way = Of(k)
	switch {
	case k.Destruction != nil && k.Destruction.Untouched() && stillHeld:
		c.Way = Withdraw
		c.Why = fmt.Sprintf("No node has carried out the order to destroy the key %s. The order is withdrawn, and the key stays.", k.Name())
	case c.Way == Backup:
		c.Why = happened + "It is restored from a stored backup, which needs the recovery code."
	case c.Way == Escrow:
		c.Why = happened + "No stored backup is known to have it. " + fromEscrow
	default:
		c.Why = happened + "This node cannot restore it now: " + k.Problem + "."
	}
	return c
}

// forHeld explains why a key that nobody has removed is not restored.
func forHeld(k coverage.KeyCoverage) Choice {
	c := Choice{Way: None, Label: nameOf(k.Key), Fingerprint: k.Key.Fingerprint}
	if inClosedSlot(k) {
		c.Why = fmt.Sprintf("The slot is closed. When it was last active, the key %s was on %s. Activate the slot to see whether the key is still there.",
			c.Label, text.And(k.Holders))
		return c
	}

	var lacking []string
	for node, p := range k.Nodes {
		unseen := p == coverage.Unknown && !slices.Contains(k.Holders, node)
		if (p.Gap() || unseen) && k.Reasons[node] != "" {
			lacking = append(lacking, node)
		}
	}

	slices.Sort(lacking)

	c.Why = fmt.Sprintf("A node still has that key: %s is on %s.", c.Label, text.And(k.Holders))
	switch cause := whyNoSender(k); {
	case cause != "":
		c.Stranded = true
		c.Why += " It cannot be copied now, because " + cause + "."
	case len(lacking) > 0:
		c.Why += fmt.Sprintf(" It is not on %s: %s.", lacking[0], k.Reasons[lacking[0]])
	default:
		c.Present = true
	}
	return c
}

// inClosedSlot reports whether the slot is closed on each node that had the key.
func inClosedSlot(k coverage.KeyCoverage) bool {
	return len(k.Holders) > 0 && !slices.ContainsFunc(k.Holders, func(node string) bool { return k.Nodes[node] != coverage.SlotDown })
}
