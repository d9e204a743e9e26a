// This file tells users what became of a key that no token has any more, and from which backup it can be restored.

package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// An AbsentKey is a key that has vanished, is destroyed, or was removed from its last token, with the way to get it back.
type AbsentKey struct {
	Slot        string             `json:"slot"`
	Key         coverage.KeyName   `json:"key"`
	Why         string             `json:"why"`                   // what has happened to it, for people
	Vanished    *model.Vanished    `json:"vanished,omitempty"`    // set if nobody has decided that it ends
	Destruction *model.Destruction `json:"destruction,omitempty"` // set if somebody has; restoring it then needs a confirmation

	Backup    catalog.File `json:"backup,omitzero"`      // the best stored backup that has it
	Outdated  bool         `json:"outdated,omitempty"`   // that has earlier names or certificates
	NameTaken bool         `json:"name_taken,omitempty"` // another key has its ID, or a label that they may not share, and must be renamed first
	Namesakes string       `json:"namesakes,omitempty"`  // for each key with its ID or label, a line that names that key and its nodes
	Escrow    bool         `json:"in_escrow"`            // it can be recovered from escrow
	Stored    string       `json:"stored,omitempty"`     // the name by which this node opens that backup
	Problem   string       `json:"problem,omitempty"`    // why this node cannot, and what to do instead

	DrillFailed bool `json:"drill_failed,omitempty"` // it has failed in a drill, so its restore is likely to fail too
}

// Absent describes the absent key of a slot with a label, an ID, or at least 8 characters of a fingerprint.
func (rs *Restores) Absent(slot, name string) (AbsentKey, error) {
	s := rs.h.State()
	found := s.AbsentKeys(slot)
	maps.DeleteFunc(found, func(_ string, h model.Held) bool { return !coverage.HasName(h, name) })

	prints := slices.Sorted(maps.Keys(found))
	switch {
	case len(prints) == 1:
		return rs.Describe(slot, found[prints[0]]), nil
	case len(prints) > 1:
		for i, fp := range prints {
			prints[i] = acts.Short(fp)
		}
		return AbsentKey{}, acts.Refuse("%d former keys of slot %q have this name: use one of the fingerprints %s. "+
			`"keyferry keys list" shows them with --show vanished or --show destroyed`, len(prints), slot, text.Some(prints, 10))
	}

	message := fmt.Sprintf("slot %q has no vanished or destroyed key with the label, ID or fingerprint %q", acts.Clipped(slot), acts.Clipped(name))
	if _, err := coverage.FindKey(s, slot, name); err == nil {
		message += `: a node still has that key. If it was removed on another node, copy it back with "keyferry keys restore"`
	} else if !s.Labeled(slot).Removed.IsZero() {
		message += `. For a key of a removed token, take that token back, or use "keyferry backup restore FILE --slot"`
	}
	return AbsentKey{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
}

// Describe describes a key that State.AbsentKey has returned, as this node can restore it.
func (rs *Restores) Describe(slot string, h model.Held) AbsentKey {
	s := rs.h.State()
	node := rs.h.Name()
	_, closed := rs.deps.Slots.Token(slot)
	named := coverage.InWords(h)
	fp := h.Fingerprint
	k := AbsentKey{Slot: slot, Key: coverage.KeyName{ID: named.ID, Label: named.Label, Type: h.Type, Class: h.Class, Fingerprint: fp},
		Why: "was removed from its last token", Escrow: catalog.FallbackOf(s, slot, fp).Escrow}

	if d, ordered := s.Destruction(slot, fp); ordered {
		k.Why = "was " + destroyedWords(d)
		k.Destruction = &d
	} else if v, vanished := s.VanishedKey(slot, fp); vanished {
		k.Why = v.Words()
		k.Vanished = &v
	}

	k.Namesakes = strings.Join(namesakeWarnings(s, slot, node, h), "\n")
	k.NameTaken = catalog.NamesIn(s, slot).Other(h)
	source, readable := catalog.SourceOf(s, slot, fp, node)
	b := source.Backup
	k.DrillFailed = source.DrillFailed
	_, member := s.Nodes[b.Node]

	k.Backup = b
	k.Outdated = source.Status == catalog.Outdated
	switch {
	case readable && s.Slots[slot].Seats[node].Node == "":
		k.Problem = fmt.Sprintf("it is in the backup %s, but %s has no token in its slot: create the slot there first", b.File, node)
	case readable && closed != nil:
		k.Problem = fmt.Sprintf("it is in the backup %s, but %v", b.File, closed)
	case readable:
		k.Stored = b.Target + "/" + b.File
	case b.Carried():
		k.Problem = fmt.Sprintf("it is in the carried backup %s, which is %s: fetch that file, and restore the key from it", b.File, b.Kept)
	case b.File != "" && member:
		k.Problem = fmt.Sprintf("its backup %s is in the destination %s of %s: restore the key on that node", b.File, b.Target, b.Node)
	case b.File != "":
		k.Problem = fmt.Sprintf("%s had stored it in %s, in its destination %s: get that file, and restore the key from it", b.Node, b.File, b.Target)
	case k.Escrow:
		k.Problem = "no stored backup is known to have it: recover it from escrow"
	case k.DrillFailed:
		k.Problem = "it has failed in a drill: try an older or downloaded backup, or a node with another HSM"
	case h.Obstacle != "":
		k.Problem = "Keyferry could not copy it from its HSM, and no stored backup is known to have it: try the tools of the HSM"
	default:
		k.Problem = "no stored backup that the current recovery code and cards open is known to have it: try an older or downloaded backup"
	}

	return k
}

// Name returns the label of the key, or else its ID.
func (k AbsentKey) Name() string { return cmp.Or(k.Key.Label, k.Key.ID) }

// destroyedWords says who or what has destroyed a key or confirmed its loss, and when.
func destroyedWords(d model.Destruction) string {
	at := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	by := d.By[strings.Index(d.By, "/")+1:] // without the kind of actor
	switch d.Ender() {
	case model.EndedByLoss:
		return fmt.Sprintf("confirmed as lost by %s at %s", by, at(d.Time))
	case model.EndedByDeletion:
		return fmt.Sprintf("deleted on node %s at %s by another program, and then on every node", d.DeletedOn, at(d.DeletedAt))
	case model.EndedByClient:
		return fmt.Sprintf("deleted on every node by the PKCS#11 client %s at %s", by, at(d.Time))
	}
	return fmt.Sprintf("destroyed on every node by order of %s at %s", by, at(d.Time))
}
