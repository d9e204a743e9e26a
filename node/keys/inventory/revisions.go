// This file notices that the machine has returned to a snapshot, which takes the token back together with the node's record of its last
// mark. The node raises a revision for the changes that it reports, and compares it with the one in the state. Marks contain the revision
// too, so a token that was not in the snapshot shows that it is current.

package inventory

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/store"
)

// An order says which of two marks is the later one.
type order struct {
	Count    uint64 `json:"count,omitempty"`    // of the marks so far
	Revision uint64 `json:"revision,omitempty"` // see commands.ReportKeys
}

// newLabel returns a new mark with this order, as a label for Keyferry's own key.
func (o order) newLabel(own hsm.Key) string {
	return fmt.Sprintf("%s %x %x %x", own.ID, random(4), o.Count, o.Revision)
}

// orderOf returns the order of the mark in the label of Keyferry's own key. It is zero for the marks of earlier programs.
func orderOf(own hsm.Key) order {
	text := strings.TrimPrefix(own.Label, string(own.ID))
	var nonce []byte
	var o order
	if _, err := fmt.Sscanf(text, " %x %x %x", &nonce, &o.Count, &o.Revision); err != nil {
		return order{}
	}
	return o
}

// after reports whether a mark is later than last, and has all changes up to the revision in the state. A higher revision alone proves
// nothing, because it may be from a history that a snapshot of all machines has ended.
func (o order) after(last order, reported uint64) bool {
	return o.Revision == max(last.Revision, reported) && (o.Revision > last.Revision || o.Count > last.Count)
}

// reachedBy reports whether a token has all changes up to the revision of m, although it may lack later ones up to reported. A revision
// between the two counts only in the first era, because it may otherwise be from a lost history.
func (m mark) reachedBy(token *hsm.Token, own hsm.Key, reported uint64, era string) bool {
	shown := orderOf(own)
	unmarked := m.Text == "" && m.Count == 0
	later := m.Serial == token.Serial && shown.Count > m.Count
	if !unmarked && !later && !m.on(token, own) {
		return false
	}

	between := m.Revision < shown.Revision && shown.Revision < reported
	return shown.Revision == m.Revision || (between && era == "")
}

// inventoriesOf returns what a state lists for a node, by slot.
func inventoriesOf(s *state.State, node string) map[string]model.Inventory {
	own := map[string]model.Inventory{}
	for label, byNode := range s.Keys {
		own[label] = byNode[node]
	}
	return own
}

// adoptLater takes the mark on a token as the last one, if the node has forgotten that it wrote it. The keys that the mark covers are lost
// with the record, so no deletion is followed until the next mark.
func (k *Keys) adoptLater(ctx context.Context, label string, token *hsm.Token, last *markedSlot, w *rollbackWatch) error {
	shown := orderOf(w.own)
	if shown.Revision > max(last.Revision, w.revision) && w.foreign != w.own.Label {
		if err := k.catchUp(ctx, label, w.revision); err != nil { // the state may have been in the snapshot too
			return err
		}

		w.foreign = w.own.Label
		return k.marks.setDue(label, last, true)
	}
	if !shown.after(last.order, w.revision) {
		return nil
	}
	return k.marks.keep(last, mark{Slot: label, Serial: token.Serial, Text: w.own.Label, Due: last.Due, Unraised: last.Unraised, order: shown})
}

// errOldState means that a scan must be compared again, with the current state.
var errOldState = errors.New("the state had an earlier revision of this node's keys")

// catchUp waits until the state has all earlier reports of this node. It returns errOldState unless their revision is the one with which
// the scan was compared. An empty report serves for that: it waits for a leader, and fails, as the real one would.
func (k *Keys) catchUp(ctx context.Context, label string, compared uint64) error {
	if err := k.h.Apply(ctx, &commands.ReportKeys{Slot: label}, k.h.Self()); err != nil {
		return err
	}
	if k.h.State().Keys[label][k.h.Name()].Revision != compared {
		return errOldState
	}
	return nil
}

// maxRevisionStep bounds the random step from one revision to the next. Two histories thus do not have the same revision.
const maxRevisionStep = 1 << 30

// raiseRevision stores a revision above all that this node has reported. It catches up first: after a snapshot, the node could otherwise
// pass a revision that it has forgotten, and never notice. For compared, see catchUp.
func (k *Keys) raiseRevision(ctx context.Context, label string, last *markedSlot, compared uint64) error {
	if err := k.marks.setDue(label, last, true); err != nil { // the mark must get this revision, even if its change is taken back
		return err
	}
	if err := k.catchUp(ctx, label, compared); err != nil {
		return err
	}

	next := last.mark
	next.Slot = label
	next.Revision = max(last.Revision, compared) + 1 + binary.BigEndian.Uint64(random(8))%maxRevisionStep
	next.Unraised = false
	return k.marks.keep(last, next)
}

// postponeRevision records that a change is reported without a new revision. A full disk must not stop the report of a lost key, so
// a record that cannot be stored holds only until the node stops.
func (m *marks) postponeRevision(label string, last *markedSlot) {
	if last.Unraised {
		return
	}

	last.Slot = label
	last.Unraised = true
	if err := m.h.Store.Put(store.Marks, label, last.mark); err != nil {
		m.h.Log.Warn("the node cannot store that the token needs a new mark", "slot", label, "error", err)
	}
}

// reportRevision tells the cluster of a revision that markLate has raised. Without a majority, or after a failure, a later scan does.
func (k *Keys) reportRevision(ctx context.Context, label string) error {
	state := k.h.State()
	r := &commands.ReportKeys{Slot: label}
	if err := k.addRevision(label, []*commands.ReportKeys{r}); err != nil {
		return err
	}

	_, seated := state.Slots[label].Seats[k.h.Name()]
	if !seated || r.Revision <= state.Keys[label][k.h.Name()].Revision || !k.h.Cluster.Status().Quorum {
		return nil
	}
	return k.h.Apply(ctx, r, k.h.Self())
}

// addRevision gives reports the node's current revision.
func (k *Keys) addRevision(label string, reports []*commands.ReportKeys) error {
	last, err := k.marks.of(label)
	if err != nil {
		return err
	}

	for _, r := range reports {
		r.Revision = last.Revision
	}
	return nil
}
