// This file verifies the receiver keys of other nodes: the public keys for which packages are encrypted. Each node publishes its own
// in a statement that it signs with its identity key.

package keysync

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// receiverKeyCache caches verified statements of receiver keys. Verifying one takes four P-521 signatures, and the engine checks a hundred
// nodes on each change of state.
type receiverKeyCache struct {
	mu   sync.Mutex
	seen map[[3]string]verifiedKeys // by slot, node and scheme
}

// A verifiedKeys is a verified statement. It is valid while its inputs are unchanged and none of them has expired.
type verifiedKeys struct {
	statement   string
	identity    []byte // certificate of the node that signed
	owners      []*x509.Certificate
	from, until time.Time
	keys        syncpkg.ReceiverKeys
}

const maxCacheAge = time.Hour

// expiry returns the earliest expiry among the inputs.
func (v *verifiedKeys) expiry() time.Time {
	ends := []time.Time{v.from.Add(maxCacheAge), v.keys.NotAfter}
	for _, c := range v.owners {
		ends = append(ends, c.NotAfter)
	}
	if pic, err := x509.ParseCertificate(v.identity); err == nil {
		ends = append(ends, pic.NotAfter)
	}
	return slices.MinFunc(ends, time.Time.Compare)
}

// receiverKeys verifies and returns a member's receiver keys for a slot, for hsm.Scheme or hsm.SchemeRSA.
func (y *trustChecker) receiverKeys(s *state.State, slot, name, scheme string) (syncpkg.ReceiverKeys, error) {
	now := y.h.Now()
	place := [3]string{slot, name, scheme}
	statement := s.Slots[slot].Seats[name].Receiver
	if scheme == hsm.SchemeRSA {
		statement = s.Slots[slot].Seats[name].ReceiverRSA
	}

	v := verifiedKeys{statement: statement, identity: s.Nodes[name].Identity, owners: y.deps.Identity.Owners(), from: now}
	y.cache.mu.Lock()
	old, known := y.cache.seen[place]
	y.cache.mu.Unlock()

	if known && !now.Before(old.from) && now.Before(old.until) &&
		old.statement == v.statement && bytes.Equal(old.identity, v.identity) && slices.Equal(old.owners, v.owners) {
		return old.keys, nil
	}

	var err error
	if v.keys, err = syncpkg.VerifyReceiverKeys(v.statement, y.deps.MemberKeys(now), now); err != nil {
		return v.keys, err
	}

	v.until = v.expiry()
	y.cache.mu.Lock()
	defer y.cache.mu.Unlock()
	y.cache.seen[place] = v
	return v.keys, nil
}

// receiver returns a node's receiver keys for a slot, or why it cannot receive packages. Any HSM can receive certificates.
func (y *trustChecker) receiver(s *state.State, slot, name string, certs bool) (syncpkg.ReceiverKeys, string) {
	seat, ok := s.Slots[slot].Seats[name]
	switch {
	case !ok:
		return syncpkg.ReceiverKeys{}, fmt.Sprintf("it does not have slot %q: create it there first", slot)
	case seat.Waits:
		return syncpkg.ReceiverKeys{}, "its token is not admitted to the slot yet: admit it on the slot's page"
	case s.Slots[slot].Sync.Mode == model.ByDevice:
		return syncpkg.ReceiverKeys{}, "the HSMs copy the keys of this slot themselves"
	case seat.Receiver == "" && seat.Opens == coverage.TellSchemes(nil):
		return syncpkg.ReceiverKeys{}, cmp.Or(coverage.NoWrappingKey(s.Slots[slot], y.h.Name(), name), "its HSM receives no packages")
	case seat.Receiver == "":
		return syncpkg.ReceiverKeys{}, "its slot has never been active, so it has no key to receive packages with: activate it there"
	case !s.Trusts(name, y.h.Name()):
		return syncpkg.ReceiverKeys{}, fmt.Sprintf("it does not trust %s: see \"Cluster\", \"Trust\"", y.h.Name())
	}

	scheme := hsm.Scheme
	if why := coverage.NoScheme(s.Slots[slot], y.h.Name(), name); why != "" && !certs {
		return syncpkg.ReceiverKeys{}, why
	} else if why == "" {
		scheme = hsm.TransportScheme(coverage.Scheme(s.Slots[slot], y.h.Name(), name))
	}

	keys, err := y.receiverKeys(s, slot, name, scheme)
	if err != nil {
		return keys, "its receiver keys are not trusted: " + err.Error()
	}

	sealOnly := certs || scheme == hsm.SchemeOwner // such a package uses no transport key
	if keys.Node != name || keys.Slot != slot || (keys.Scheme != scheme && !sealOnly) {
		return keys, "its receiver keys are for another node, slot or scheme"
	}
	return keys, ""
}
