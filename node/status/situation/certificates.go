package situation

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/keycache"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// The certificates of keys come from the nodes' last reports, so every node knows them, whether or not a slot is open. Only where
// no report describes them, as before the first one, does a node use what it has read from its own token.

// KeyCertificates describes the current certificates of a key.
type KeyCertificates struct {
	Own        []*issuing.Brief // the one that expires last comes first; callers must not change them
	Unreported bool             // it has certificates that no node has described, and this one has not read
	Unreadable bool             // it has one that cannot be parsed
}

// Unknown reports whether the key has a certificate whose expiry is not known.
func (c KeyCertificates) Unknown() bool { return c.Unreported || c.Unreadable }

// An UnknownExpiry is a key with a certificate whose expiry is not known.
type UnknownExpiry struct {
	Slot, Label, Fingerprint string
	Unreadable               bool // otherwise no node has reported it
}

// A certifiedKey merges the reports on a key. It is immutable after finish.
type certifiedKey struct {
	fingerprint, label string
	copies             []model.Held // one for each set of certificates; only until finish
	reported           KeyCertificates
	unreported         []string // digests of the certificates that no report describes
	foreign            string   // its name, if some node stores it with the certificate of another key
}

// add takes one node's record of the key. Of records with the same certificates, it keeps the one that was changed last, with the
// summaries of either.
func (k *certifiedKey) add(_ string, h model.Held) {
	k.fingerprint = h.Fingerprint
	if slices.ContainsFunc(h.Summaries.Items(), func(c model.CertificateSummary) bool { return c.Foreign }) {
		k.foreign = max(k.foreign, KeyName(coverage.KeyName{ID: h.ID, Label: h.Label, Fingerprint: h.Fingerprint}))
	}
	if h.Certs == "" {
		return
	}

	i := slices.IndexFunc(k.copies, func(o model.Held) bool { return o.Certs == h.Certs || (o.Stored == h.Stored && h.Stored != "") })
	if i < 0 {
		k.copies = append(k.copies, h)
		return
	}

	same := &k.copies[i]
	if h.StoredSince.After(same.StoredSince) {
		*same, h = h, *same
	}
	same.Summaries = cmp.Or(same.Summaries, h.Summaries)
}

// finish keeps the copies that were changed last. The others, such as those in closed slots, have certificates that were replaced.
func (k *certifiedKey) finish() {
	if len(k.copies) == 0 {
		return
	}

	latest := slices.MaxFunc(k.copies, func(a, b model.Held) int { return a.StoredSince.Compare(b.StoredSince) })
	k.label = KeyName(coverage.KeyName{ID: latest.ID, Label: latest.Label, Fingerprint: k.fingerprint})
	for _, h := range k.copies {
		if h.StoredSince.Before(latest.StoredSince) {
			continue
		}

		summaries := h.Summaries.Items()
		if len(summaries) == 0 {
			k.unreported = append(k.unreported, h.Certs.List()...)
		}

		for _, c := range summaries {
			if c.Unreadable {
				k.reported.Unreadable = true
			} else if !c.Foreign {
				k.reported = k.reported.with(issuing.BriefOf(k.fingerprint, c))
			}
		}
	}

	k.copies = nil
}

func (c KeyCertificates) with(b *issuing.Brief) KeyCertificates {
	if !slices.ContainsFunc(c.Own, func(o *issuing.Brief) bool { return o.SHA256 == b.SHA256 }) {
		c.Own = append(slices.Clip(c.Own), b)
		slices.SortStableFunc(c.Own, func(a, b *issuing.Brief) int { return b.Ends.Compare(a.Ends) })
	}
	return c
}

// certificates completes the reports with what this node has read.
func (k *certifiedKey) certificates(read issuing.Catalog) KeyCertificates {
	c := k.reported
	for _, digest := range k.unreported {
		if b := read.Find(digest); b == nil {
			c.Unreported = true
		} else if b.Key == k.fingerprint {
			c = c.with(b)
		}
	}
	return c
}

// certifiedKeys holds the keys that have certificates, by slot and then ordered by fingerprint.
type certifiedKeys map[string][]*certifiedKey

func (keys certifiedKeys) find(slot, fingerprint string) *certifiedKey {
	i, found := slices.BinarySearchFunc(keys[slot], fingerprint, func(k *certifiedKey, fp string) int { return cmp.Compare(k.fingerprint, fp) })
	if !found {
		return nil
	}
	return keys[slot][i]
}

// A certificatesCache holds the certifiedKeys of the last state, and reads only the keys that have changed.
type certificatesCache struct {
	mu     sync.Mutex
	held   map[string]map[string]model.Inventory
	tables map[string]*keycache.Table[certifiedKey]
	keys   certifiedKeys
}

func (c *certificatesCache) of(s *state.State) certifiedKeys {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys != nil && cow.Same(s.Keys, c.held) {
		return c.keys
	}

	tables := map[string]*keycache.Table[certifiedKey]{}
	keys := certifiedKeys{}
	for slot, held := range s.Keys {
		table := c.tables[slot]
		if table == nil {
			table = &keycache.Table[certifiedKey]{Add: (*certifiedKey).add, Finish: (*certifiedKey).finish,
				Compare: func(a, b *certifiedKey) int { return cmp.Compare(a.fingerprint, b.fingerprint) }}
		}
		tables[slot], keys[slot] = table, c.keys[slot]
		if !cow.Same(held, c.held[slot]) {
			keys[slot] = slices.DeleteFunc(slices.Clone(table.Rows(held)), func(k *certifiedKey) bool { return k.label == "" && k.foreign == "" })
		}
	}

	c.held = s.Keys
	c.tables = tables
	c.keys = keys
	return keys
}

// CertificatesOf returns the certificates of a key, and whether a node has reported that it has any.
func (v *Situation) CertificatesOf(slot, fingerprint string) (c KeyCertificates, found bool) {
	k := v.certified.find(slot, fingerprint)
	if v.certified == nil { // the situation is not from a Source
		k = new(certifiedKey)
		for node, inv := range v.State.Keys[slot] {
			if h, has := inv.List().Lookup(fingerprint); has {
				k.add(node, h)
			}
		}
		k.finish()
	}

	if k == nil || k.label == "" {
		return c, false
	}
	return k.certificates(v.Catalogs[slot]), true
}

// checkCertificates sets Tasks, CAs and UnknownExpiry. Of the tasks of this node, it takes the keys that await their first certificate.
func (v *Situation) checkCertificates(keys certifiedKeys) {
	v.certified = keys
	v.Tasks = nil
	v.CAs = nil
	v.UnknownExpiry = nil
	v.rejected = v.findRejections()
	for _, slot := range slices.Sorted(maps.Keys(v.State.Slots)) {
		for _, k := range keys[slot] {
			if _, destroyed := v.State.Destruction(slot, k.fingerprint); !destroyed {
				v.checkKey(slot, k)
			}
		}
	}

	slices.SortStableFunc(v.Tasks, func(a, b issuing.Task) int { return cmp.Or(a.Ends.Compare(b.Ends), cmp.Compare(a.Label, b.Label)) })
	for _, t := range v.ownTasks {
		if k := keys.find(t.Slot, t.Fingerprint); t.Ends.IsZero() && (k == nil || k.label == "") {
			v.Tasks = append(v.Tasks, t)
		}
	}
}

func (v *Situation) checkKey(slot string, k *certifiedKey) {
	c := k.certificates(v.Catalogs[slot])
	if c.Unknown() {
		v.UnknownExpiry = append(v.UnknownExpiry, UnknownExpiry{slot, k.label, k.fingerprint, c.Unreadable})
	}
	if len(c.Own) == 0 {
		return
	}

	b := c.Own[0]
	_, rejected := v.rejected[b.SHA256]
	if b.NeedsRenewal(v.Now) && !rejected {
		v.Tasks = append(v.Tasks, issuing.Task{Slot: slot, Label: k.label, Fingerprint: k.fingerprint, Ends: b.Ends})
	}
	if b.CA && v.Now.Before(b.Ends) {
		v.CAs = append(v.CAs, issuing.CA{Slot: slot, Label: k.label, Fingerprint: k.fingerprint, Ends: b.Ends, Revoked: rejected})
	}
}
