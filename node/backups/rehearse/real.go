// Package rehearse has the rules for a cluster that was restored only to rehearse a restore. See DESIGN.md.
package rehearse

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Real names the parts of the real cluster from which its rehearsal keeps away. Each node of the rehearsal stores it.
type Real struct {
	Tokens    []string `json:"tokens"`    // serial numbers, also of admin tokens and of tokens that have left their slots
	Addresses []string `json:"addresses"` // at which its nodes reach each other
}

// RealOf returns the tokens and addresses in the state of a backup.
func RealOf(s *state.State) *Real {
	tokens := map[string]bool{}
	addresses := map[string]bool{}
	for _, n := range s.Nodes {
		tokens[n.Serial] = true
		addresses[n.PeerAddress] = true
	}

	for _, label := range s.Labels() {
		slot := s.Labeled(label)
		for _, seat := range slot.Seats {
			tokens[seat.Serial] = true
		}
		for _, removed := range slot.Removed.Tokens {
			tokens[removed.Serial] = true
		}
	}

	delete(tokens, "")
	return &Real{Tokens: slices.Sorted(maps.Keys(tokens)), Addresses: slices.Sorted(maps.Keys(addresses))}
}

// CheckTokens refuses a module that shows a token of the real cluster. networked says that its HSM is reached over a network.
func (r *Real) CheckTokens(module string, networked bool, shown []hsm.TokenInfo) error {
	for _, t := range shown {
		if t.Initialized && r.has(t, networked) {
			return acts.Refuse("a rehearsal must not use an HSM of the real cluster, and module %s shows its token %s: "+
				"connect the module to a spare HSM", module, t.Serial)
		}
	}
	return nil
}

// has reports whether a token may be one of the real cluster. Some software tokens all have a serial number of zeros, which says nothing
// about a local one.
func (r *Real) has(t hsm.TokenInfo, networked bool) bool {
	if slices.Contains(r.Tokens, hsm.Address(t.Number, t.Label)) {
		return true
	}
	telling := networked || strings.Trim(t.Number, "0") != ""
	return telling && slices.Contains(r.Tokens, t.Number)
}

// CheckAddress refuses the peer address of a node if the other nodes of the rehearsal would reach a real node there, as with a copy of
// its configuration file. The address of a real node is accepted if it leads to this machine, as in a separate network.
func (r *Real) CheckAddress(ctx context.Context, node, address string) error {
	same := func(other string) bool { return strings.EqualFold(other, address) }
	if !slices.ContainsFunc(r.Addresses, same) || isLocal(ctx, address) {
		return nil
	}
	return acts.Refuse("%s has the address of a real node, %s, where the other nodes of the rehearsal would look for it: "+
		"set [peer] address in its configuration to that of its own machine, and restart it", node, address)
}

// isLocal reports whether each IP address of a host is one of this machine. It connects to none of them.
func isLocal(ctx context.Context, address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}

	resolved, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil {
		return false
	}

	own, _ := net.InterfaceAddrs() // without them, only loopback addresses count
	for _, ip := range resolved {
		assigned := slices.ContainsFunc(own, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
		if !assigned && !ip.IsLoopback() {
			return false
		}
	}
	return len(resolved) > 0
}
