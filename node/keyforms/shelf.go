package keyforms

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/internal/keys/reconcile"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// ProtocolStored is the first protocol that synchronizes a key's names, public key object, certificates and issuers.
const ProtocolStored = 3

// A Shelf indexes the certificates of a token, which are looked up repeatedly.
type Shelf struct {
	protocol  int
	byID      map[string][]hsm.Certificate
	bySubject map[string][]hsm.Certificate // nil if issuers are omitted
	keys      map[string]bool              // public keys of the private keys on the token
	parsed    map[string]*parsed           // by DER
}

// parsed holds the indexed fields of a certificate. Unreadable ones are empty.
type parsed struct {
	public, subject, issuer string
	root                    bool
	undecided               bool // see Undecided
}

// latest is the large shelf that a Memo has built last. Exports, imports and clients then need its certificates, and parsing thousands
// takes longer than copying a key.
var latest atomic.Pointer[Shelf]

// largeShelf is the number of certificates from which a shelf is large.
const largeShelf = 200

func parse(der []byte) *parsed {
	if s := latest.Load(); s != nil {
		if p := s.parsed[string(der)]; p != nil {
			return p
		}
	}
	p := new(parsed)
	if public, err := pubkey.OfCertificate(der); err == nil {
		p.public = string(public.DER())
	}
	p.subject, p.issuer, p.root = certs.Links(der)
	if !bytes.Contains(der, basicConstraints) {
		c, err := certs.Parse(der)
		p.undecided = err == nil && c.OldRoot()
	}
	return p
}

// NewShelf indexes the certificates of a token. Before ProtocolStored it omits issuers.
func NewShelf(o hsm.Objects, protocol int) *Shelf { return newShelf(o, protocol, nil) }

// newShelf is NewShelf with certificates that were parsed before.
func newShelf(o hsm.Objects, protocol int, known map[string]*parsed) *Shelf {
	s := &Shelf{protocol: protocol, byID: make(map[string][]hsm.Certificate, len(o.Certificates)), keys: make(map[string]bool, len(o.Keys))}
	for _, c := range o.Certificates {
		s.byID[string(c.ID)] = append(s.byID[string(c.ID)], c)
	}
	if protocol < ProtocolStored {
		return s
	}
	s.bySubject, s.parsed = make(map[string][]hsm.Certificate, len(o.Certificates)), make(map[string]*parsed, len(o.Certificates))
	for _, k := range o.Keys {
		s.keys[string(k.Public)] = true
	}
	for _, c := range o.Certificates {
		p := known[string(c.DER)]
		if p == nil {
			p = parse(c.DER)
		}
		s.parsed[string(c.DER)] = p
		s.bySubject[p.subject] = append(s.bySubject[p.subject], c)
	}
	return s
}

// Of returns the certificates that go with a private key: those with its CKA_ID, unless they certify another key of the token, and
// the authorities above them.
func (s *Shelf) Of(k hsm.Key) []hsm.Certificate {
	if k.Class != hsm.PrivateKey {
		return nil
	}
	if s.bySubject == nil {
		return s.byID[string(k.ID)]
	}
	var list []hsm.Certificate
	for _, c := range s.byID[string(k.ID)] {
		public := s.parsed[string(c.DER)].public
		own := public != "" && public == string(k.Public)
		if own || len(k.ID) > 0 && (public == "" || !s.keys[public]) {
			list = append(list, c)
		}
	}
	for i := 0; i < len(list) && len(list) < syncpkg.MaxCertificates; i++ {
		p := s.parsed[string(list[i].DER)]
		if p.root {
			continue
		}
		for _, issuer := range s.bySubject[p.issuer] {
			if !slices.ContainsFunc(list, func(c hsm.Certificate) bool { return bytes.Equal(c.DER, issuer.DER) }) {
				list = append(list, issuer)
			}
		}
	}
	return list
}

// misfiled returns, by public key, the certificates of the token's keys that are stored under an ID which no key has.
func (s *Shelf) misfiled(o hsm.Objects) map[string][]hsm.Certificate {
	if s.protocol < reconcile.Protocol || len(o.Certificates) == 0 {
		return nil
	}
	taken, list := make(map[string]bool, len(o.Keys)), map[string][]hsm.Certificate{}
	for _, k := range o.Keys {
		taken[string(k.ID)] = true
	}
	for _, c := range o.Certificates {
		if public := s.parsed[string(c.DER)].public; public != "" && s.keys[public] && !taken[string(c.ID)] {
			list[public] = append(list[public], c)
		}
	}
	return list
}

// Stored returns a digest of a key's names, public key object and certificates, for comparison between nodes. It omits issuers: keys
// share them, so one that arrives with another key would look like a change to this one.
func Stored(k hsm.Key, certs []hsm.Certificate) string {
	var lines []string
	for _, c := range certs {
		if bytes.Equal(c.ID, k.ID) {
			lines = append(lines, fmt.Sprintf("certificate %x %x %x", sha256.Sum256(c.DER), c.ID, c.Label))
		}
	}
	slices.Sort(lines)
	h := sha256.New()
	fmt.Fprintf(h, "key %x %x\n", k.ID, k.Label)
	if p := k.PublicStored; k.PublicObject {
		fmt.Fprintf(h, "public %x %x %x %s %s\n", p.ID, p.Label, p.Subject, coverage.Day(p.Start), coverage.Day(p.End))
	}
	for _, line := range slices.Compact(lines) {
		fmt.Fprintln(h, line)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}
