// This file converts the records of tokens to the form that they have in a backup, and back.

package slots

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

// A Secret describes the token of a slot in a backup. Code is set if the node stores it.
type Secret struct {
	Slot    string `json:"slot"`
	Module  string `json:"module"`
	Serial  string `json:"serial"`
	Label   string `json:"label"`
	Mode    string `json:"mode"`
	Code    []byte `json:"code,omitempty"`
	Pending []byte `json:"pending,omitempty"` // the code that it may have instead, after an interrupted change
	MinCode int    `json:"minCode"`
	MaxCode int    `json:"maxCode"`

	Generation int `json:"generation,omitempty"` // of the shared code

	CodeSince time.Time `json:"-"` // for Record; the backup has it in its state
}

// Secrets returns the tokens of this node, sorted by slot. The caller clears the codes.
func (s *table) Secrets() ([]Secret, error) {
	list := []Secret{}
	for _, r := range s.records() {
		one := Secret{Slot: r.Slot, Module: r.Module, Serial: r.Serial, Label: r.Label, Mode: r.Mode,
			MinCode: r.MinCode, MaxCode: r.MaxCode, Generation: r.Generation}
		var err error
		for _, c := range []struct {
			sealed []byte
			to     *[]byte
		}{{r.Code, &one.Code}, {r.Pending, &one.Pending}} {
			if c.sealed == nil || r.Refused {
				continue
			}
			if *c.to, err = s.unsealCode(&r, c.sealed); err != nil {
				return append(list, one), err // so that the caller also clears what is already unsealed
			}
		}

		list = append(list, one)
	}

	return list, nil
}

// records returns the records of this node's slots, sorted by label.
func (s *table) records() []seatRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []seatRecord
	for _, label := range slices.Sorted(maps.Keys(s.seats)) {
		list = append(list, s.seats[label].rec)
	}
	return list
}

// Record returns the stored form of the token, with its codes sealed by key.
func (s Secret) Record(node string, key Sealer) (json.RawMessage, error) {
	seat := seatRecord{Slot: s.Slot, Module: s.Module, Serial: s.Serial, Label: s.Label, Mode: s.Mode, MinCode: s.MinCode, MaxCode: s.MaxCode,
		Generation: s.Generation, CodeSince: s.CodeSince, Told: true, By: model.Actor{Kind: model.ByNode, Name: node}}
	var err error
	for _, c := range []struct {
		plain []byte
		to    *[]byte
	}{{s.Code, &seat.Code}, {s.Pending, &seat.Pending}} {
		if c.plain == nil {
			continue
		}
		if *c.to, err = key.Seal(seat.sealedName(), c.plain); err != nil {
			return nil, err
		}
	}

	return json.Marshal(seat)
}

// Restore stores records of tokens, before the slots of a node are read.
func Restore(s *store.Store, records []json.RawMessage) error {
	for _, b := range records {
		var seat seatRecord
		if err := json.Unmarshal(b, &seat); err != nil {
			return err
		}
		if err := s.Put(store.Seats, seat.Slot, seat); err != nil {
			return err
		}
	}
	return nil
}
