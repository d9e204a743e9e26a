// Package register lists all certificates that a cluster holds or has signed, for pages, the API and commands. It stores nothing.
package register

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A Register holds the certificates of one situation. It is not safe for concurrent use.
type Register struct {
	All []*Certificate // in an order that depends only on the situation

	s        *situation.Situation
	bySHA256 map[string]*Certificate
	byKey    map[string]*Certificate // the best CA certificate of each key, by fingerprint
	closed   map[string]bool         // by slot

	namesAdded bool // see AddNames
}

// A KeyRef names a key.
type KeyRef struct{ Slot, Key string }

// Of returns the register. It has nothing of the slots that the situation hides.
func Of(s *situation.Situation) *Register {
	r := &Register{s: s, closed: ClosedSlots(s), bySHA256: make(map[string]*Certificate, len(s.Coverage))}
	r.All = make([]*Certificate, 0, len(s.Coverage)+len(s.State.Issued))

	awaited := Awaited(s)
	for i := range s.Coverage {
		k := &s.Coverage[i]
		r.addKey(k, awaited[KeyRef{k.Slot, k.Key.Fingerprint}])
	}
	r.addKeyless()
	r.addHistory()
	r.addChains()
	r.addSigned()

	r.findRevocations()
	r.findSuccessors()
	for _, c := range r.All {
		if c.brief != nil {
			c.State = c.stateAt(s.Now)
		}
		c.order = c.orderAt(s.Now)
	}
	r.findIssuers()
	return r
}

// Awaited returns the keys that this node's token marks as waiting for a certificate, or that have a pending request.
func Awaited(s *situation.Situation) map[KeyRef]bool {
	awaited := map[KeyRef]bool{}
	for _, t := range s.Tasks {
		if t.Ends.IsZero() {
			awaited[KeyRef{t.Slot, t.Fingerprint}] = true
		}
	}
	for _, r := range s.State.Certificates {
		if r.As == model.KeptRequest && len(r.DER) > 0 {
			awaited[KeyRef{r.Slot, r.Key}] = true
		}
	}
	return awaited
}

// add adds an entry. b is nil if the content of the certificate is not known.
func (r *Register) add(c Certificate, b *issuing.Brief) *Certificate {
	if b != nil {
		c.describe(b)
	}
	if c.SHA256 != "" && r.bySHA256[c.SHA256] == nil {
		r.bySHA256[c.SHA256] = &c
	}
	c.Unchecked = c.Kind != Signed && c.Kind != Earlier && r.closed[c.Slot]
	r.All = append(r.All, &c)
	return &c
}

func (r *Register) addKey(k *coverage.KeyCoverage, awaited bool) {
	entry := Certificate{Kind: OfKey, Slot: k.Slot, Key: k.Key.Fingerprint, Label: situation.KeyName(k.Key), coverage: k}
	if k.Certs == 0 {
		if awaited {
			entry.State = Needed
			r.add(entry, nil)
		}
		return
	}

	held, found := r.s.CertificatesOf(k.Slot, k.Key.Fingerprint)
	for i, b := range held.Own {
		c := r.add(entry, cmp.Or(r.s.Catalogs[k.Slot].Find(b.SHA256), b)) // the catalog has more than the summary
		if i > 0 {
			c.retired = Replaced
		}
	}

	if held.Unknown() || !found {
		entry.State = Unknown
		entry.Unreadable = held.Unreadable
		r.add(entry, nil)
	}
}

func (r *Register) addKeyless() {
	for _, k := range keysync.KeylessCertificates(r.s.State, "", func(node string) acts.Seen { return r.s.Seen[node] }) {
		entry := Certificate{Kind: Keyless, Slot: k.Slot, State: Unknown, Name: cmp.Or(k.Subject, k.Called()), Subject: k.Subject, SHA256: k.SHA256, keyless: &k}
		r.add(entry, r.s.Catalogs[k.Slot].Find(k.SHA256))
	}
}

// addChains adds the issuers in the chains on this node's tokens, unless they are listed already.
func (r *Register) addChains() {
	for _, slot := range slices.Sorted(maps.Keys(r.s.Catalogs)) {
		var issuers []*issuing.Brief
		for _, b := range r.s.Catalogs[slot] {
			if b.CA && r.bySHA256[b.SHA256] == nil {
				issuers = append(issuers, b)
			}
		}

		slices.SortFunc(issuers, func(a, b *issuing.Brief) int { return cmp.Compare(a.SHA256, b.SHA256) })
		for _, b := range issuers {
			// A certificate of one of the slot's own keys is left from before a renewal that this node has missed.
			if _, own := issuing.KeyLabel(r.s.State, slot, b.Key); !own {
				r.add(Certificate{Kind: InChain, Slot: slot}, b)
			}
		}
	}
}

func (r *Register) findRevocations() {
	if !r.s.KnowsRevocations() {
		return
	}

	hierarchy := r.s.Hierarchy()
	for _, c := range r.All {
		if c.brief != nil {
			hierarchy.Add(c.brief)
		}
	}

	lists := r.s.State.Whole().CRLs // revocations are public, also those of an isolated slot
	for _, c := range r.All {
		if c.brief != nil {
			c.RevokedCA = hierarchy.Above(c.brief, c.signer.Key)
			c.Compromised = hierarchy.Compromise(c.brief.Key)
		}

		switch {
		case c.Kind == Signed:
			if entry, found := lists[c.signer.Key].Revocation(c.Serial); found {
				c.Revoked = &issuing.Revoked{Time: entry.Time, Reason: model.RevocationReasons[entry.Reason]}
			}
		case c.brief != nil:
			c.Revoked = r.s.Revoked(c.brief)
		}
	}
}

// findSuccessors marks the certificates whose keys are elsewhere, and that seem to be renewed. Nothing shows that the later one is installed,
// or is for the same machine. So the earlier one stays in force, and counts as replaced only once it has expired.
func (r *Register) findSuccessors() {
	type names struct{ issuer, subject string }
	last := make(map[names]*Certificate, len(r.All))
	for _, c := range r.All {
		if c.brief == nil || c.brief.Placeholder || c.Subject == "" || c.Revoked != nil || c.retired != "" || c.From.After(r.s.Now) {
			continue
		}
		n := names{c.brief.Issuer, c.Subject}
		if other := last[n]; other == nil || c.Until.After(other.Until) {
			last[n] = c
		}
	}

	for _, c := range r.All {
		if c.brief == nil || c.Key != "" {
			continue
		}

		next := last[names{c.brief.Issuer, c.Subject}]
		c.HasLater = next != nil && next.mayRenew(c)
		if c.HasLater && r.s.Now.After(c.Until) {
			c.retired = Replaced
		}
	}
}

// mayRenew reports whether c can be the renewal of an old certificate with the same subject and issuer. What is known of both can rule that out.
func (c *Certificate) mayRenew(old *Certificate) bool {
	if !c.Until.After(old.Until) || c.CA != old.CA {
		return false
	}
	if c.SHA256 == "" || old.SHA256 == "" {
		return true
	}
	if c.CA {
		return c.brief.Key == old.brief.Key // what the old key has signed still needs the old certificate
	}
	lacks := func(host string) bool { return !slices.Contains(c.Hosts, host) }
	return c.brief.IssuerName == "" || !slices.ContainsFunc(old.Hosts, lacks)
}

// CANames returns the names in the CA certificates of keys, by fingerprint.
func (r *Register) CANames() map[string]string {
	names := make(map[string]string, len(r.byKey))
	for fingerprint, c := range r.byKey {
		names[fingerprint] = c.Name
	}
	return names
}
