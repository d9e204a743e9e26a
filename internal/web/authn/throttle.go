package authn

import (
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// A Throttle limits guesses of passwords, codes and tokens by address. Accounts have a limit of their own in package people; this one
// keeps an attacker from trying many accounts.
type Throttle struct {
	mu       sync.Mutex
	limiters map[netip.Prefix]*rate.Limiter
	rest     *rate.Limiter // shared by addresses that the table has no room for
	swept    time.Time     // when makeRoom last looked through the table
}

// NewThrottle returns a Throttle in which each address has its full allowance.
func NewThrottle() *Throttle {
	return &Throttle{limiters: map[netip.Prefix]*rate.Limiter{}, rest: newLimiter()}
}

func newLimiter() *rate.Limiter { return rate.NewLimiter(rate.Every(TryInterval), TryBurst) }

// Allow counts a try from an address and reports whether it is within the limit.
func (t *Throttle) Allow(address string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	who := Network(address)
	l := t.limiters[who]
	if l == nil {
		l = t.rest
		if t.makeRoom() {
			l = newLimiter()
			t.limiters[who] = l
		}
	}
	return l.Allow()
}

// Exceeded reports whether Allow would refuse a try from an address. It does not count one.
func (t *Throttle) Exceeded(address string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.limiters[Network(address)]
	if l == nil {
		if t.makeRoom() {
			return false
		}
		l = t.rest
	}
	return l.Tokens() < 1
}

// makeRoom reports whether the table has room for another address. A full table is first cleared of addresses
// that have their full allowance again, at most once in TryInterval.
func (t *Throttle) makeRoom() bool {
	now := time.Now()
	if len(t.limiters) < maxAddresses || now.Sub(t.swept) < TryInterval {
		return len(t.limiters) < maxAddresses
	}
	t.swept = now
	for who, l := range t.limiters {
		if l.TokensAt(now) >= TryBurst {
			delete(t.limiters, who)
		}
	}
	return len(t.limiters) < maxAddresses
}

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
