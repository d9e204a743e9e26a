// This file gives the codes of open slots to the applications on this node.

package slots

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots/apps"
)

// Withheld returns why an application does not get the code of a slot now, or "" if it does.
func (s *table) Withheld(app model.App, label string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.seats[label]
	switch {
	case t == nil:
		return "this node has no token in the slot"
	case t.rec.Mode != model.Generated && !app.Delivery.Manual:
		return "people have the authentication code of this slot, and the application gets such codes only with the option --manual-codes"
	case !t.open:
		return "the slot is closed"
	}
	return ""
}

// Comes reports whether a closed slot is about to open automatically, as after a restart. An application's file with the code is then
// left in place, so that the application does not notice the gap.
func (s *table) Comes(label string) bool {
	if !s.h.Removed().IsZero() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.seats[label]
	return t != nil && !t.open && t.rec.reopens()
}

// Reopening lists the slots that open automatically at the next start of the daemon.
func (s *table) Reopening() (labels []string) {
	if !s.h.Removed().IsZero() {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for label, t := range s.seats {
		if t.rec.reopens() {
			labels = append(labels, label)
		}
	}
	return labels
}

func (r seatRecord) reopens() bool { return r.opensAutomatically() && !r.Refused && !r.Leaving }

// Code returns the code of an open slot from its module. The caller clears it.
func (s *table) Code(label string) ([]byte, error) {
	s.mu.Lock()
	t := s.seats[label]
	s.mu.Unlock()

	if t == nil {
		return nil, s.noSlotError(label)
	}

	t.changing.Lock() // wait for a change of code or mode
	defer t.changing.Unlock()
	rec := s.recordOf(t)
	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return nil, err
	}

	code, held := mod.Token(rec.Serial).Code()
	if !held {
		return nil, apps.ErrSlotClosed
	}
	return code, nil
}

// Opened reports whether this node has a token in a slot, and whether it is logged in.
func (s *table) Opened(label string) (there, open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, there := s.seats[label]
	return there, there && t.open
}

// TokenLabel returns the label by which programs find the token of a slot on this node.
func (s *table) TokenLabel(slot string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.seats[slot]; t != nil {
		return cmp.Or(t.rec.Label, slot)
	}
	return slot
}
