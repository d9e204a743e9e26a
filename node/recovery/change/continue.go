package change

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/domains"
)

// Codes are the secrets that relock the key domains and the SO PINs.
type Codes struct {
	Code     []byte `json:"recovery_code,omitempty"` // the current recovery code
	Previous []byte `json:"previous_code,omitempty"` // the one before it was replaced, or the spare code of that one

	Spares map[string][]byte `json:"spare_codes,omitempty"` // by slot: the spare code of its domain, instead of the previous code and cards
}

// Clear overwrites the codes.
func (c Codes) Clear() {
	clear(c.Code)
	clear(c.Previous)
	for _, code := range c.Spares {
		clear(code)
	}
}

// Continue relocks the domains and SO PINs in s, and then creates a backup; the other nodes follow automatically. A slot that fails or waits
// for approval does not stop the others. If one needs smart cards, it returns their request, and must be called again after the last answer.
func Continue(ctx context.Context, s *state.State, d *domains.Domains, b *backups.Backups, caller callers.Caller, codes Codes) (*restore.Opened, error) {
	var ofDomains, ofOfficers error
	for _, r := range relockings(s, caller, codes) {
		q := domains.Request{Step: domains.Relock, Code: bytes.Clone(codes.Code), Previous: bytes.Clone(r.previous), Spare: bytes.Clone(r.spare)}
		v, err := d.Run(ctx, caller, r.slot, q)
		_, wrong := errors.AsType[restore.WrongCode](err)
		_, previous := errors.AsType[domains.WrongPrevious](err) // it may be right for another slot
		_, spare := errors.AsType[domains.WrongSpare](err)
		switch {
		case wrong && !previous && !spare:
			return nil, err
		case err != nil && r.domain:
			ofDomains = cmp.Or(ofDomains, fmt.Errorf("relocking the key domain of slot %s: %w", r.slot, err))
		case err != nil:
			ofOfficers = cmp.Or(ofOfficers, fmt.Errorf("relocking the SO PINs of slot %s: %w", r.slot, err))
		case v.Cards != nil:
			return v.Cards, nil
		}
	}

	if ofDomains != nil { // the backup would lack their keys
		return nil, ofDomains
	}
	_, err := b.Run(ctx, caller)
	return nil, cmp.Or(err, ofOfficers)
}

// A relocking is one ceremony of a change, with the earlier code that it gets.
type relocking struct {
	slot            string
	domain          bool // otherwise it is about SO PINs alone
	previous, spare []byte
}

// relockings returns the ceremonies that are left. Domains with a spare code come first, because the others may wait for cards that are lost.
func relockings(s *state.State, caller callers.Caller, codes Codes) (list []relocking) {
	labels := locked(s)
	slices.SortStableFunc(labels, func(a, b string) int { return len(codes.Spares[b]) - len(codes.Spares[a]) })
	for _, label := range labels {
		r := relocking{slot: label, domain: true, spare: codes.Spares[label]}
		if len(r.spare) == 0 && needsPrevious(s, label) {
			r.previous = codes.Previous
		}
		list = append(list, r)
	}

	for _, label := range s.Labels() {
		if slices.Contains(labels, label) || !s.Sees(caller.Actor, label) {
			continue
		}
		for range domains.OfficerLocks(s.Slots[label], s.Backup) {
			list = append(list, relocking{slot: label, previous: codes.Previous})
		}
	}
	return list
}

// holdTime bounds how long codes wait for the cards of one slot.
const holdTime = 15 * time.Minute

// Held keeps codes between two pages of a browser, by the ID of a request for cards. The zero value is ready for use.
type Held struct{ codes sync.Map }

// Put takes over codes, and clears them unless they are taken in time.
func (h *Held) Put(id string, c Codes) {
	h.codes.Store(id, c)
	time.AfterFunc(holdTime, func() {
		c, _ := h.Take(id)
		c.Clear()
	})
}

// Take hands the codes back, once.
func (h *Held) Take(id string) (Codes, bool) {
	held, _ := h.codes.LoadAndDelete(id)
	c, ok := held.(Codes)
	return c, ok
}
