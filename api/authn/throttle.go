package authn

import (
	"net/netip"
	"time"

	"github.com/keyferry/keyferry/internal/guess"
)

// A Throttle limits guesses of passwords, codes and tokens by address. Accounts have a limit of their own in package people; this one
// keeps an attacker from trying many accounts.
type Throttle struct{ limit *guess.Limit[netip.Prefix] }

// NewThrottle returns a Throttle in which each address has its full allowance.
func NewThrottle() *Throttle {
	return &Throttle{guess.New[netip.Prefix](guess.Rule{Burst: TryBurst, Interval: TryInterval}, maxAddresses)}
}

// Allow counts a try from an address and reports whether it is within the limit.
func (t *Throttle) Allow(address string) bool { return t.limit.Allow(Network(address), time.Now()) }

// Network returns the addresses that one party is likely to control: an IPv4 address, or the /64 of an IPv6 address.
func Network(address string) netip.Prefix {
	a, err := netip.ParseAddr(address)
	if err != nil {
		return netip.Prefix{} // a Unix socket or a broken address: all of them together
	}

	a = a.Unmap().WithZone("")
	bits := a.BitLen()
	if a.Is6() {
		bits = 64
	}

	p, err := a.Prefix(bits)
	if err != nil {
		return netip.Prefix{}
	}
	return p
}
