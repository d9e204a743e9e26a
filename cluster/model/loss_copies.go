package model

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"strings"

	"github.com/keyferry/keyferry/internal/cow"
)

// An Availability says how a key, or the keys of a token, can still be reached. More is better.
type Availability int

const (
	Unreachable Availability = iota
	LockedOut                // too few custodians may activate its token; or only the shares of a wrapping key open its backup
	Stranded                 // its token has failed, but may be repaired
	Restorable               // a backup or escrow has it
	Usable                   // it is on a working token that enough people can activate
)

// SameTokens maps each node that shares its token to the sorted nodes that see it, itself included. Keyferry puts one transport key
// on each token, so nodes that state the same one see the same token.
func (s Slot) SameTokens() map[string][]string {
	if len(s.Seats) < 2 {
		return nil
	}

	by := make(map[string][]string, len(s.Seats))
	serials := map[string]string{}
	for _, node := range cow.SortedKeys(s.Seats) {
		seat := s.Seats[node]
		key := seat.tokenMark()
		// The device may not accept a transport key, so in this mode equal serial numbers also mean one token.
		if s.Sync.Mode == ByDevice {
			serials[seat.Serial] = cmp.Or(serials[seat.Serial], key, "serial number "+seat.Serial)
			key = serials[seat.Serial]
		}
		by[key] = append(by[key], node)
	}

	same := map[string][]string{}
	for key, nodes := range by {
		for _, node := range nodes {
			if key != "" && len(nodes) > 1 {
				same[node] = nodes
			}
		}
	}
	return OrNil(same)
}

// statedTransport returns the transport key in a Seat.Receiver. Its result is part of the protocol, so it does not use the parser of
// package syncpkg. It does not verify the signature, which would prove only the author, whom the State already knows.
func statedTransport(jws string) string {
	parts := strings.Split(jws, ".")
	if len(parts) != 3 {
		return ""
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return ""
	}
	_, rest, _ := bytes.Cut(payload, []byte(`"transport":"`))
	key, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(key)
}
