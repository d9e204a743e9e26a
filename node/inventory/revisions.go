// This file notices that the machine has returned to a snapshot, which takes the token back together with the node's record of its last
// mark. The node counts its reports of changes, and compares that revision with the one in the state. Marks contain the revision too, so a
// token that was not in the snapshot shows that it is current.

package inventory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// An order says which of two marks is the later one.
type order struct {
	Count    uint64 `json:"count,omitempty"`    // of the marks so far
	Revision uint64 `json:"revision,omitempty"` // see fsm.ReportKeys
}

// newLabel returns a new mark with this order, as a label for Keyferry's own key.
func (o order) newLabel(own hsm.Key) string {
	return fmt.Sprintf("%s %x %d %d", own.ID, random(8), o.Count, o.Revision)
}

// orderOf returns the order of the mark in the label of Keyferry's own key. It is zero for the marks of earlier programs.
func orderOf(own hsm.Key) order {
	text := strings.TrimPrefix(own.Label, string(own.ID))
	var nonce []byte
	var o order
	if _, err := fmt.Sscanf(text, " %x %d %d", &nonce, &o.Count, &o.Revision); err != nil {
		return order{}
	}
	return o
}

// after reports whether a mark was written after another. A higher count with a lower revision is from a history that a snapshot has ended.
func (o order) after(other order) bool { return o.Count > other.Count && o.Revision >= other.Revision }

// adoptLater takes the mark on a token as the last one, if the node has forgotten that it wrote it. The keys that the mark covers are lost
// with the record, so no deletion is followed until the next mark.
func (m *marks) adoptLater(label string, token *hsm.Token, last *markedSlot, own hsm.Key) error {
	shown := orderOf(own)
	if !shown.after(last.order) {
		return nil
	}
	return m.keep(last, mark{Slot: label, Serial: token.Serial, Text: own.Label, Due: last.Due, order: shown})
}

// errOldState means that a scan must be compared again, with the current state.
var errOldState = errors.New("the state had an earlier revision of this node's keys")

// raiseRevision stores a revision above all that this node has reported. compared is the revision in the state with which the scan was
// compared. The node first catches up: after a snapshot, it could otherwise reach a revision that it has forgotten, and never notice.
func (k *Keys) raiseRevision(ctx context.Context, label string, last *markedSlot, compared uint64) error {
	if k.CatchUp != nil && !k.CatchUp(ctx) {
		return cmp.Or[error](ctx.Err(), fsm.Errorf(fsm.NoLeader, "new names and certificates of keys cannot be reported, because no leader of the cluster answers"))
	}
	if k.h.State().Keys[label][k.h.Name()].Revision != compared {
		return errOldState
	}

	next := last.mark
	next.Slot = label
	next.Revision = max(last.Revision, compared) + 1
	return k.marks.keep(last, next)
}

// addRevision gives reports the node's current revision.
func (k *Keys) addRevision(state *fsm.State, label string, reports []*fsm.ReportKeys) error {
	last, err := k.marks.of(label)
	if err != nil || state.Protocol() < fsm.ProtocolRevisions {
		return err
	}

	for _, r := range reports {
		r.Revision = last.Revision
	}
	return nil
}
