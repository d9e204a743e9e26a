// This file counts the keys of an existing token that can be copied, before the token is taken over. Only a login shows private keys,
// and a review tries no code. So the count is an act of its own, whose result the next review of the takeover shows.

package slots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// An ExistingToken names a token that is in no slot of this node, with its code.
type ExistingToken struct {
	Label  string `json:"label"`            // the label of the slot that is to take the token
	Module string `json:"module,omitempty"` // the PKCS#11 module; by default the first one
	Serial string `json:"serial"`           // the serial number of the token
	Code   []byte `json:"code"`             // the current code of the token
	OrNew  bool   `json:"or_new,omitempty"` // as in the request that creates the slot: nothing is counted if this node would create a token
}

// AuthenticationCodes returns the code, for the checks of the API.
func (t ExistingToken) AuthenticationCodes() [][]byte { return [][]byte{t.Code} }

// An Inspection counts the keys of an existing token.
type Inspection struct {
	Counted  bool `json:"counted"`  // false if the code was not tried, as when a policy requires approval for the takeover
	Keys     int  `json:"keys"`     // the private and secret keys
	Copyable int  `json:"copyable"` // those that Keyferry can copy to other nodes and into backups

	staying []string // the names of the others, sorted
}

// inspectionKey finds an Inspection. Only a person who has entered the code sees the names of the keys.
type inspectionKey struct{ token, actor string }

// maxNamed limits the keys that a review names.
const maxNamed = 5

// Inspect logs in to an existing token once, counts its keys, and logs out again.
func (s *Slots) Inspect(ctx context.Context, caller callers.Caller, t ExistingToken) (Inspection, error) {
	defer clear(t.Code)
	n := NewSlot{Label: strings.TrimSpace(t.Label), Module: t.Module, Serial: t.Serial, Code: t.Code}
	if n.Serial == "" {
		return Inspection{}, acts.Refuse("name the token by its serial number")
	}
	if err := model.CheckLabel(n.Label); err != nil {
		return Inspection{}, acts.Refusing(err)
	}
	if err := s.checkLabelFree(n.Label); err != nil {
		return Inspection{}, err
	}
	if s.h.State().Covers(n.Label, "slot.create") {
		return Inspection{}, nil
	}

	mod, err := s.deps.Module(cmp.Or(n.Module, s.formerModule(n)))
	if err != nil {
		return Inspection{}, acts.Refusing(err)
	}

	caller.Reviewer = nil // the review of a form is about the takeover that follows
	if t.OrNew {
		if lacks, err := s.lacksTakenToken(ctx, mod, caller, n); lacks || err != nil {
			return Inspection{}, err
		}
	}

	rec := seatRecord{Slot: n.Label, Module: mod.Name(), By: caller.Actor}
	if err := s.resolveToken(ctx, caller, mod, &rec, n); err != nil {
		return Inspection{}, err
	}

	var found Inspection
	var from []string
	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "slot.try-code", Object: "slot/" + n.Label,
		Detail: fmt.Sprintf("token %s on node %s, to count its keys before a takeover", rec.Serial, s.h.Name())}
	err = s.h.Acts.Do(ctx, act, func() (err error) {
		found, from, err = s.countKeys(ctx, mod, rec, n.Code)
		return err
	})
	if err != nil {
		return Inspection{}, err
	}
	if err := checkOriginAccess(s.h.State(), s.h.Name(), rec, from); err != nil {
		return Inspection{}, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.inspections[inspectionKey{rec.token(), caller.String()}] = found
	return found, nil
}

// countKeys reads the token of rec. It also returns the IDs of the slots that its keys come from.
func (s *Slots) countKeys(ctx context.Context, mod *hsm.Module, rec seatRecord, code []byte) (Inspection, []string, error) {
	s.adopting.Lock()
	defer s.adopting.Unlock()
	if err := s.checkUnused(rec.Module, rec.Serial); err != nil { // again, because the logout would close a slot
		return Inspection{}, nil, err
	}

	token := mod.Token(rec.Serial)
	if err := token.Login(ctx, code, true); err != nil {
		return Inspection{}, nil, codeError(rec.Slot, err)
	}

	objects, err := token.Objects(ctx, 0, true)
	if err = errors.Join(err, token.Logout(context.WithoutCancel(ctx))); err != nil {
		return Inspection{}, nil, fmt.Errorf("reading the keys of token %s: %w", rec.Serial, err)
	}

	state := s.h.State()
	keys := keyforms.Held(objects)
	found := Inspection{Counted: true}
	for _, key := range keys {
		found.Keys++
		if key.Obstacle == "" {
			found.Copyable++
		} else {
			found.staying = append(found.staying, cmp.Or(key.Label, "ID "+key.ID))
		}
	}
	slices.Sort(found.staying)
	return found, origins(state, rec, slices.Collect(maps.Keys(keys))), nil
}

// checkOriginAccess refuses the count if the cluster would refuse the takeover, because the keys come from a slot in which the actor may
// not work. The cluster cannot do that here, because only the login shows the origins.
func checkOriginAccess(s *state.State, node string, rec seatRecord, from []string) error {
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		origin := s.Slots[label]
		if label == rec.Slot || !slices.Contains(from, origin.ID()) {
			continue
		}
		if state.Authorize(s, rec.By, node, model.MayManageSlots, label) == nil && origin.Refuses(rec.By) == nil {
			continue
		}

		refusal := &model.Error{Code: model.Denied, Reason: "origin-of-others", Values: rec.By.Name + "\t" + label}
		refusal.Message = model.Sentence(refusal.Reason, refusal.Values)
		return views.ConcealRefusal(s, refusal, rec.By)
	}
	return nil
}

// showInspection adds to the review of a takeover how many keys can be copied, if its author has had them counted.
func (s *Slots) showInspection(caller callers.Caller, rec seatRecord) {
	s.mu.Lock()
	found := s.inspections[inspectionKey{rec.token(), rec.By.String()}]
	s.mu.Unlock()

	if found.Keys > 0 {
		count := fmt.Sprintf("%d of %s can be copied", found.Copyable, acts.Plural(found.Keys, "key"))
		local.Show(caller, local.Consequence{Kind: local.Keys, Subject: count, Text: found.consequence()})
	}
}

// consequence says what follows from the count.
func (i Inspection) consequence() string {
	if len(i.staying) == 0 {
		return "Other nodes and backups can get each key of the token."
	}
	return fmt.Sprintf("Keyferry can neither copy nor back up %s. After the takeover, the page of such a key shows what you can do.",
		text.Some(i.staying, maxNamed))
}
