// This file chooses and tests the wrapping key of a slot. Some HSMs export keys only under a key that their owner has loaded with the
// maker's tools. A token proves that it has the slot's wrapping key by unwrapping a test key, and signing with that.

package slots

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
)

// A WrappingView says which wrapping key a slot uses, and which it could use.
type WrappingView struct {
	Slot    string          `json:"slot"`
	Name    string          `json:"name,omitempty"`    // of the chosen one
	Holders string          `json:"holders,omitempty"` // who has its shares
	Tokens  []WrappingToken `json:"tokens"`            // empty while none is chosen
	Found   []WrappingOffer `json:"found"`             // those on the token of the node that answers
	Problem string          `json:"problem,omitempty"` // why none was found
}

// A WrappingToken says whether a node's token has the wrapping key of its slot.
type WrappingToken struct {
	Node    string `json:"node"`
	Proved  bool   `json:"proved"`            // it has unwrapped the test key, and signed with it
	Problem string `json:"problem,omitempty"` // why not
}

// A WrappingOffer is a wrapping key that can be chosen.
type WrappingOffer struct {
	Name  string `json:"name"`
	Label string `json:"label,omitempty"`
}

// Wrapping describes the wrapping key of a slot. It only reads the token.
func (s *Slots) Wrapping(ctx context.Context, label string) (WrappingView, error) {
	slot, there := s.h.State().Slots[label]
	if !there {
		return WrappingView{}, s.h.NoSlot(label)
	}

	k := slot.WrappingKey()
	v := WrappingView{Slot: label, Name: k.Name, Holders: k.Holders, Tokens: []WrappingToken{}, Found: []WrappingOffer{}}
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		t := WrappingToken{node, slot.HasWrappingKey(node), slot.Seats[node].NoWrappingKey}
		if !t.Proved && t.Problem == "" {
			t.Problem = "not tested yet; that happens while the slot is active there"
		}
		if k.ID != "" {
			v.Tokens = append(v.Tokens, t)
		}
	}

	_, found, err := s.findWrappingKeys(ctx, label)
	if err != nil {
		v.Problem = err.Error()
	}

	for _, k := range found {
		v.Found = append(v.Found, WrappingOffer{k.Name, k.Label})
	}
	return v, nil
}

// findWrappingKeys returns the token of an open slot, and the wrapping keys on it. It is an error if there are none.
func (s *Slots) findWrappingKeys(ctx context.Context, label string) (*hsm.Token, []hsm.FoundKey, error) {
	token, err := s.Token(label)
	if err != nil {
		return nil, nil, err
	}
	if token.Profile().Family == "" {
		return nil, nil, acts.Refuse("the HSM of %s is not of a kind that copies keys under a wrapping key of its owner", s.h.Name())
	}
	found, err := token.WrappingKeys(ctx)
	if err == nil && len(found) == 0 {
		err = acts.Refuse("the token of %s shows no wrapping key: load one with the maker's tools", s.h.Name())
	}
	return token, found, err
}

// UseWrappingKey makes a wrapping key on this node's token the wrapping key of the slot. It first checks that a test key can be
// exported and imported again under that key.
func (s *Slots) UseWrappingKey(ctx context.Context, caller callers.Caller, label, name, holders string) error {
	state := s.h.State()
	c := &commands.SetWrappingKey{Slot: label, Name: strings.ToLower(name), Holders: strings.TrimSpace(holders)}
	if c.Holders == "" {
		return acts.Refuse(`say who holds the shares of the wrapping key, such as "2 of Ann, Bob and Eve": a restore needs them`)
	}

	token, found, err := s.findWrappingKeys(ctx, label)
	if err != nil {
		return err
	}

	var names []string
	for _, k := range found {
		names = append(names, k.Name)
	}

	if !slices.Contains(names, c.Name) {
		return acts.Refuse("the token of %s has no wrapping key with that name: it has %s", s.h.Name(), coverage.ListOf(names))
	}

	known := slices.DeleteFunc(slices.Clone(state.Slots[label].WrappingKeys), func(k model.WrappingKey) bool { return k.Name != c.Name })

	// The command is validated and reviewed before the test key exists, so it gets placeholders, or the last known test key.
	c.Public = make([]byte, 16)
	c.Blob = make([]byte, 16)
	if n := len(known); n > 0 && state.Slots[label].Seats[s.h.Name()].NoWrappingKey == "" {
		c.Public = known[n-1].Public
		c.Blob = known[n-1].Blob
	}
	if err := fsm.Refuses(state, c, caller.Actor, s.h.Name()); errors.Is(err, model.Invalid) { // the cluster records other refusals
		return err
	}

	current := state.Slots[label].WrappingKey()
	if current.Name == c.Name && state.Slots[label].Seats[s.h.Name()].NoWrappingKey != "" {
		return s.refuseNamesake(label)
	}
	if err := caller.Review(ctx, state, c); err != nil {
		return err
	}

	test := acts.Act{Caller: caller, Permission: model.MayManageCodes, Name: "slot.test", Object: "slot/" + label, Detail: "wrapping key " + c.Name}
	if err := s.h.Acts.Do(ctx, test, func() error {
		k, err := testKeyFor(ctx, token, c.Name, known)
		if err == nil && current.Name == c.Name && !bytes.Equal(k.Public, current.Public) {
			return s.refuseNamesake(label)
		}
		c.Public = k.Public
		c.Blob = k.Blob
		return err
	}); err != nil {
		return err
	}

	if _, err = s.h.Cluster.Apply(ctx, c, caller); err == nil {
		s.AttestNow(ctx, label)
	}
	return err
}

// refuseNamesake refuses a key that has the name of the slot's wrapping key, but may be another key. Otherwise a repeated command,
// which looks like no change, would replace the wrapping key.
func (s *Slots) refuseNamesake(label string) error {
	return acts.Refuse(`the token of %s fails the test of the slot's wrapping key, and may have another key with the same name: `+
		`"keyferry slots test %s" says why. `+
		"To replace the wrapping key, end its use first (--none). Its backups then no longer count", s.h.Name(), label)
}

// testKeyFor tests the wrapping key with a name, and returns it with its test key. It prefers a test key from known, so that the
// backups under that wrapping key keep counting.
func testKeyFor(ctx context.Context, token *hsm.Token, name string, known []model.WrappingKey) (hsm.WrappingKey, error) {
	for _, old := range slices.Backward(known) {
		if k, err := token.TestWrappingKey(ctx, coverage.TestKey(old)); !errors.Is(err, hsm.NoWrappingKey) {
			return k, err
		}
	}
	return token.TestWrappingKey(ctx, hsm.WrappingKey{Name: name})
}

// proveWrappingKey returns the ID of the slot's wrapping key if the token has it, or why it does not.
func (s *opener) proveWrappingKey(ctx context.Context, rec seatRecord, token *hsm.Token) (id, why string, err error) {
	k := s.h.State().Labeled(rec.Slot).WrappingKey()
	if k.ID == "" {
		return "", "", nil
	}

	_, err = token.TestWrappingKey(ctx, coverage.TestKey(k))
	e, answered := errors.AsType[*hsm.Error](err)
	switch {
	case err == nil:
		return k.ID, "", nil
	case !answered:
		return "", "", err
	case hsm.IsFull(err): // report the failure: without the test, no key is exported or imported until a person makes room
	case rec.WrappingKey == k.ID && (tokens.Interrupted(err) || hsm.Transient(e.RV) || e.Code == hsm.NotLoggedIn):
		// A transient failure does not undo an earlier proof, because each export tests the key too.
		return k.ID, "", nil
	}

	cause := *e
	cause.Object = ""
	return "", acts.Line(cause.Error()), nil
}

// needsNoTransport reports whether a token receives packages without a transport key, which it may be unable to create.
func (s *opener) needsNoTransport(label string, token *hsm.Token) bool {
	return token.Profile().Family != "" && len(s.h.State().Labeled(label).WrappingKeys) > 0
}

// deviceName returns a substitute for the public transport key of a token that has none. Nodes compare transport keys to notice that
// they see the same token. The result is empty if the device has no unique serial number.
func deviceName(token *hsm.Token) []byte {
	if p := token.Profile(); p.UniqueSerials {
		return []byte(p.Family + " " + token.Serial)
	}
	return []byte{}
}
