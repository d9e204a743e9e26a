package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
)

// A token stores only the current certificates of a key, and some tokens store none. This file keeps the rest in the State, for all nodes
// and backups: earlier and issued certificates, pending requests, and the certificates that a token cannot store.

// A CertificateRecord holds certificate data of a key that its tokens do not store. apply does not parse the DER.
type CertificateRecord struct {
	Slot    string    `json:"slot"`
	Key     string    `json:"key"`               // fingerprint
	As      string    `json:"as"`                // KeptEarlier, ...
	DER     [][]byte  `json:"der,omitempty"`     // a certificate and its issuers, or a request
	Follows string    `json:"follows,omitempty"` // SHA-256 of the certificate that the key had then; for KeptCurrent, of the one on its token
	Next    string    `json:"next,omitempty"`    // of an earlier certificate: SHA-256 of the one that replaces it
	Node    string    `json:"node,omitempty"`
	Time    time.Time `json:"time,omitzero"`
	By      string    `json:"by,omitempty"`

	Label     []byte `json:"label,omitempty"`     // of a removed certificate: its CKA_LABEL, by which Java names the key
	Evictable bool   `json:"evictable,omitempty"` // of a removed certificate: a client had stored it
}

// Kinds of records.
const (
	KeptEarlier = "earlier" // a certificate of the key that was replaced
	KeptIssued  = "issued"  // a certificate that the key has signed for a request
	KeptRequest = "request" // the key's pending request; a record without DER removes the request
	KeptPurpose = "purpose" // the key's purpose is no longer a default: a user has chosen it, or stored a certificate
	KeptCurrent = "current" // the certificate of a key whose token cannot store it; without DER, the key awaits one
	KeptRemoved = "removed" // a certificate of the key that a PKCS#11 client has removed; see keys_certificates_removed.go
	KeptLatest  = "latest"  // the certificate of the last renewal, which a key that is restored from an earlier backup lacks

	KeptFalseIssuer = "false-issuer" // a certificate that an import has removed, because it only had the name of an issuer of the key
)

// keptPerKey limits the records of each kind that a key has.
var keptPerKey = map[string]int{KeptEarlier: 10, KeptIssued: 20, KeptRequest: 1, KeptPurpose: 1, KeptCurrent: 1, KeptLatest: 1, KeptFalseIssuer: 10}

// Limits of the records of all keys, which every node has in memory.
const (
	MaxKeptSize  = 128 << 10 // of one record: a certificate in a package has 64 KiB at most
	MaxKeptChain = 10
	maxKept      = 20_000
	maxKeptTotal = 32 << 20
)

// size returns the bytes of a record that count toward the limits.
func (r CertificateRecord) size() (n int) {
	for _, der := range r.DER {
		n += len(der)
	}
	return n + len(r.Label)
}

// CertificateRecords lists records in the order in which they were added.
type CertificateRecords []CertificateRecord

// Of returns the records of one kind that a key has.
func (list CertificateRecords) Of(slot, fp, as string) (found CertificateRecords) {
	for _, r := range list {
		if r.Key == fp && r.Slot == slot && r.As == as {
			found = append(found, r)
		}
	}
	return found
}

// CurrentCertificates returns the KeptCurrent records for the keys of a slot, by fingerprint. If a key has no record in this slot, it
// gets the latest record from a slot that no longer lists the key, because a token can come back under another label.
func (s *State) CurrentCertificates(slot string) map[string]CertificateRecord {
	found := map[string]CertificateRecord{}
	for _, r := range s.Certificates {
		if r.As == KeptCurrent && (r.Slot == slot || (len(r.DER) > 0 && found[r.Key].Slot != slot && !s.listsKey(r.Slot, r.Key))) {
			found[r.Key] = r
		}
	}
	return found
}

// listsKey reports whether any node has a key in its inventory of a slot.
func (s *State) listsKey(slot, fp string) bool {
	for _, inventory := range s.Keys[slot] {
		if inventory.List().Has(fp) {
			return true
		}
	}
	return false
}

// fits reports whether there is room for a KeptCurrent record. These are never trimmed, so they get half of the limits.
func (list CertificateRecords) fits(r CertificateRecord) bool {
	count := 1
	total := r.size()
	for _, o := range list {
		if o.As == KeptCurrent && (o.Key != r.Key || o.Slot != r.Slot) {
			count++
			total += o.size()
		}
	}
	return count <= maxKept/2 && total <= maxKeptTotal/2
}

// without returns a copy without the matching records, or nil if none is left, as in a snapshot.
func (list CertificateRecords) without(gone func(CertificateRecord) bool) CertificateRecords {
	if list = slices.DeleteFunc(slices.Clone(list), gone); len(list) == 0 {
		return nil
	}
	return list
}

// With returns the list with r added, and without the records that are evicted for it.
func (list CertificateRecords) With(r CertificateRecord) CertificateRecords {
	like := func(o CertificateRecord) bool { return o.Key == r.Key && o.Slot == r.Slot && o.As == r.As }
	if first := slices.IndexFunc(list, like); r.As == KeptEarlier && first >= 0 && bytes.Equal(list[first].DER[0], r.DER[0]) {
		return slices.Replace(slices.Clone(list), first, first+1, r) // r takes the place of the key's original certificate
	}

	list = list.without(func(o CertificateRecord) bool {
		return like(o) && (keptPerKey[r.As] == 1 || bytes.Equal(o.DER[0], r.DER[0]))
	})
	if r.As == KeptRequest && len(r.DER) == 0 {
		return list
	}

	if len(list.Of(r.Slot, r.Key, r.As)) >= keptPerKey[r.As] {
		at := slices.IndexFunc(list, like)
		if r.As == KeptEarlier { // the first one stays, so that no series of mistakes removes the original
			at += 1 + slices.IndexFunc(list[at+1:], like)
		}
		list = slices.Delete(list, at, at+1)
	}
	return append(list, r)
}

// Trimmed returns the list cut to the limits for all keys together. The oldest records are dropped first, and the records of CA keys
// last. The newest record and KeptCurrent records are never dropped. KeptRemoved records do not count, because they have their own
// limits.
func (list CertificateRecords) Trimmed(s *State) CertificateRecords {
	count := 0
	total := 0
	for _, r := range list {
		if r.As != KeptRemoved {
			total += r.size()
			count++
		}
	}

	for _, ofCAs := range []bool{false, true} {
		if count <= maxKept && total <= maxKeptTotal {
			break
		}
		older := list[:len(list)-1].without(func(r CertificateRecord) bool {
			if r.As == KeptCurrent || r.As == KeptRemoved || (count <= maxKept && (total <= maxKeptTotal || r.size() == 0)) ||
				(!ofCAs && r.As != KeptIssued && s.KeyKind(r.Slot, r.Key) == UseCA) {
				return false
			}
			total -= r.size()
			count--
			return true
		})
		list = append(older, list[len(list)-1])
	}

	return list
}

// KeepCertificate adds a record. A node sends it while it carries out a person's act on a key or its certificate.
type KeepCertificate struct {
	Record CertificateRecord `json:"record"` // apply sets Node; also Time and By, unless the node had kept the record itself
}

func (c *KeepCertificate) Kind() string               { return "certificate.keep" }
func (c *KeepCertificate) rules() rules               { return report(naming(c.Record.Slot, c.Record.Key)) }
func (c *KeepCertificate) describe() (string, string) { return "slot/" + c.Record.Slot, c.Record.As }

func (c *KeepCertificate) validate() error {
	r := c.Record
	least := 1
	most := MaxKeptChain
	switch r.As {
	case KeptRequest:
		least = 0
		most = 1
	case KeptCurrent:
		least = 0
	case KeptPurpose:
		least = 0
		most = 0
	}

	if slices.ContainsFunc(r.DER, func(der []byte) bool { return len(der) == 0 }) {
		return Errorf(Invalid, "a certificate or request is empty")
	}

	for _, hash := range []string{r.Follows, r.Next} {
		if err := checkHash("SHA-256 of the certificate", hash); hash != "" && err != nil {
			return err
		}
	}

	// The refusal lists the kinds, and must read as in earlier protocols.
	kinds := slices.DeleteFunc(sorted(keptPerKey), func(as string) bool { return as != r.As && (as == KeptLatest || as == KeptFalseIssuer) })

	return check(checkText("author", r.By, maxText), checkLabel(r.Slot), checkToken("key fingerprint", r.Key),
		checkOneOf("kind of record", r.As, kinds...),
		checkRange("number of certificates", len(r.DER), least, most), checkRange("size of the certificates", r.size(), 0, MaxKeptSize))
}

// recordedBy lists the acts that create each kind of record.
var recordedBy = map[string][]string{
	KeptEarlier: {certificateIssue, certificateImport},
	KeptLatest:  {certificateIssue, certificateImport},
	KeptIssued:  {certificateIssue},
	KeptRequest: {certificateRequest, certificateIssue, certificateImport},
	KeptPurpose: {certificateRequest, certificateIssue, certificateImport, keyCreate, keyImport},
	KeptCurrent: {certificateRequest, certificateIssue, certificateImport, keyCreate},

	KeptFalseIssuer: {certificateImport},
}

// Recording returns the latest running act on a node that can create a record, and whose actor may manage the keys of its slot.
func (s *State) Recording(node string, r CertificateRecord) (latest Act, found bool) {
	for _, id := range sorted(s.Acts) {
		act := s.Acts[id]
		if act.Node == node && slices.Contains(recordedBy[r.As], act.Act) && !act.Started.Before(latest.Started) &&
			Authorize(s, act.Actor, node, MayManageKeys, r.Slot) == nil {
			latest = act
			found = true
		}
	}
	return latest, found
}

func (c *KeepCertificate) apply(s *State, m Meta) (err error) {
	r := c.Record
	act, found := s.Recording(m.Node, r)
	if !found {
		return refuse("record-without-action", m.Node, r.Slot)
	}
	if d, ordered := s.Destruction(r.Slot, r.Key); ordered && d.DeletedOn == "" {
		return refuse("being-destroyed", clip(r.Key), r.Slot)
	}
	if r.As == KeptCurrent && !s.Certificates.fits(r) {
		return Errorf(Full, "the cluster has no room for more certificates of tokens that cannot store them: destroy keys that are no longer used")
	}

	r.Node = m.Node
	if r.By == "" || r.Time.After(m.Time) {
		r.Time = m.Time
		r.By = act.Actor.String()
		if other, found := s.Certificates.concurrentRenewal(r); found {
			return refuse("replaced-elsewhere", other.Node)
		}
	}

	if kind, changes := s.CertifiedPurpose(m.Node, r.Slot, r.Key); changes && r.As == KeptPurpose {
		s.setPurposes(r.Slot, map[string]string{r.Key: heldUse(kind)})
	}

	if r.Evictable = s.surplusOfClient(r); r.Evictable {
		r.As = KeptRemoved
		s.Certificates, err = s.Certificates.WithRemoved(r)
		return err
	}
	s.Certificates = s.Certificates.With(r).Trimmed(s)
	return nil
}

// renewalLockTime limits how long the replacement of a certificate blocks other nodes from replacing it. The new certificate normally
// reaches them in seconds. The limit keeps a node that fails at that moment from blocking renewals.
const renewalLockTime = 2 * time.Minute

// concurrentRenewal returns the record of another node that has just replaced the same certificate as r, by a different one. If both
// nodes continued, the key would have two certificates on every node, and Java might choose the wrong one. A replacement does not count
// if the old certificate was put back since.
func (list CertificateRecords) concurrentRenewal(r CertificateRecord) (rival CertificateRecord, found bool) {
	if r.As != KeptEarlier {
		return rival, false
	}

	earlier := list.Of(r.Slot, r.Key, KeptEarlier)
	sum := sha256.Sum256(r.DER[0])
	for _, o := range earlier {
		if bytes.Equal(o.DER[0], r.DER[0]) && o.Node != r.Node && o.Next != r.Next && r.Time.Sub(o.Time) < renewalLockTime {
			putBack := func(later CertificateRecord) bool {
				return later.Next == hex.EncodeToString(sum[:]) && !later.Time.Before(o.Time)
			}
			return o, !slices.ContainsFunc(earlier, putBack)
		}
	}

	return rival, false
}

// forgetCertificates removes the records of a key that is destroyed.
func (s *State) forgetCertificates(slot, fp string) {
	s.Certificates = s.Certificates.without(func(r CertificateRecord) bool { return r.Slot == slot && r.Key == fp })
}
