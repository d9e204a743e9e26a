package model

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/cow"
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

// SameCertificates is SameTokens for certificates. It leaves out the tokens that cannot store certificates: each node of such a token
// keeps its own, so certificates must be sent to it.
func (s Slot) SameCertificates() map[string][]string {
	same := s.SameTokens()
	maps.DeleteFunc(same, func(_ string, nodes []string) bool {
		return slices.ContainsFunc(nodes, func(node string) bool { return s.Seats[node].NoCertificates })
	})
	return same
}

// ChangesWith returns the other nodes whose keys disappear together with those of a node: they see the same token, or the HSMs copy
// each change themselves.
func (s Slot) ChangesWith(node string) []string {
	nodes := s.SameTokens()[node]
	if s.Sync.Mode == ByDevice {
		nodes = cow.SortedKeys(s.Seats)
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(other string) bool { return other == node })
}

// Lookalikes maps each node to the sorted other nodes that may see its token: the serial numbers are equal, and one of the two has no
// transport key that would tell them apart. That is no proof of one token, so it serves only to avoid counting too many copies.
// Tokens in software are files of their node, and NSS gives all of them the same address.
func (s Slot) Lookalikes() map[string][]string {
	var alike map[string][]string
	nodes := cow.SortedKeys(s.Seats)
	for _, node := range nodes {
		for _, other := range nodes {
			if node == other || !s.Seats[node].looksLike(s.Seats[other]) {
				continue
			}
			if alike == nil {
				alike = map[string][]string{}
			}
			alike[node] = append(alike[node], other)
		}
	}
	return alike
}

func (s Seat) looksLike(other Seat) bool {
	if s.Serial == "" || s.Serial != other.Serial || s.Software || other.Software {
		return false
	}
	return s.tokenMark() == "" || other.tokenMark() == ""
}

// tokenMark returns what identifies the token among those of all nodes, or "".
func (s Seat) tokenMark() string { return cmp.Or(s.KeyRing, statedTransport(s.Receiver)) }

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
