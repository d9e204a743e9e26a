package keyforms

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// A CertificateIndex indexes the certificates of a token, which are looked up repeatedly.
type CertificateIndex struct {
	all       []indexedCertificate
	byRef     map[hsm.Ref]*indexedCertificate
	byID      map[string][]*indexedCertificate
	bySubject map[string][]*indexedCertificate
	keys      map[string][]byte // the IDs of the private keys on the token, by public key
}

// An indexedCertificate is a certificate in a CertificateIndex, with its parsed fields.
type indexedCertificate struct {
	hsm.Certificate
	*parsed
}

// parsed holds the indexed fields of a certificate. Unreadable ones are empty.
type parsed struct {
	public, subject, issuer string
	keyID, authority        string // the key identifiers of its subject and of its issuer
	root                    bool
	undecided               bool // see Undecided
}

func parse(der []byte) *parsed {
	p := new(parsed)
	if public, err := pubkey.OfCertificate(der); err == nil {
		p.public = string(public.DER())
	}
	p.subject, p.issuer, p.root = certs.Links(der)

	if c, err := certs.Parse(der); err == nil {
		p.keyID = string(c.Extensions.KeyID())
		p.authority = string(c.Extensions.Authority().KeyID)
		p.undecided = p.subject == p.issuer && (c.OldRoot() || c.IsPlaceholder()) // these name themselves as their issuers
	}
	return p
}

// namesOtherKeyThan reports whether the key identifiers show that issuer has not issued the certificate, although it has the right name.
func (p *parsed) namesOtherKeyThan(issuer *parsed) bool {
	return p.authority != "" && issuer.keyID != "" && p.authority != issuer.keyID
}

// NewCertificateIndex indexes the certificates of a token.
func NewCertificateIndex(o hsm.Objects) *CertificateIndex { return (*CertificateIndex)(nil).Next(o) }

// Next is NewCertificateIndex for a later listing of the token. It parses only the certificates that s lacks, because parsing thousands takes longer
// than copying a key. s may be nil.
func (x *CertificateIndex) Next(o hsm.Objects) *CertificateIndex {
	var known map[hsm.Ref]*indexedCertificate
	if x != nil {
		known = x.byRef
	}

	n := len(o.Certificates)
	next := &CertificateIndex{
		all:   make([]indexedCertificate, n),
		byRef: make(map[hsm.Ref]*indexedCertificate, n),
		byID:  make(map[string][]*indexedCertificate, n),
	}
	for i, c := range o.Certificates {
		one := &next.all[i]
		if was := known[c.Ref]; was != nil && bytes.Equal(was.DER, c.DER) {
			*one = indexedCertificate{c, was.parsed}
		} else {
			*one = indexedCertificate{c, parse(c.DER)}
		}
		next.byRef[c.Ref], next.byID[string(c.ID)] = one, append(next.byID[string(c.ID)], one)
	}

	next.bySubject = make(map[string][]*indexedCertificate, n)
	next.keys = make(map[string][]byte, len(o.Keys))
	for i := range o.Keys {
		next.keys[string(o.Keys[i].Public)] = o.Keys[i].ID
	}

	for i, c := range next.all {
		next.bySubject[c.subject] = append(next.bySubject[c.subject], &next.all[i])
	}
	return next
}

// certifiesKey reports whether a certificate is for a private key on the token.
func (x *CertificateIndex) certifiesKey(c *indexedCertificate) bool {
	_, has := x.keys[c.public]
	return has && c.public != ""
}

// Of returns the certificates that go with a private key: those with its CKA_ID, unless they certify another key of the token, and
// the authorities above them.
func (x *CertificateIndex) Of(k hsm.Key) []hsm.Certificate { return x.chains(k, true) }

// Copied returns those of Of that are copied with the key. It leaves out a certificate that is provably neither for the key nor in its chain,
// because programs on the other nodes would pair it with the key too.
func (x *CertificateIndex) Copied(k hsm.Key) []hsm.Certificate {
	return x.chains(k, len(k.Public) == 0)
}

// misplaced returns the certificates with the CKA_ID of a private key that are for a key with another ID on the token. beside is the
// result of Of, whose certificates are left out.
func (x *CertificateIndex) misplaced(k hsm.Key, beside []hsm.Certificate) (list []hsm.Certificate) {
	if k.Class != hsm.PrivateKey || len(k.ID) == 0 || len(k.Public) == 0 {
		return nil
	}

	for _, c := range x.byID[string(k.ID)] {
		listed := slices.ContainsFunc(beside, func(other hsm.Certificate) bool { return bytes.Equal(other.DER, c.DER) })
		if !listed && !bytes.Equal(x.keys[c.public], k.ID) {
			list = append(list, c.Certificate)
		}
	}
	return list
}

// chains returns the certificates of a private key with their issuers. strays includes the other certificates that have its CKA_ID.
func (x *CertificateIndex) chains(k hsm.Key, strays bool) (certificates []hsm.Certificate) {
	if k.Class != hsm.PrivateKey {
		return nil
	}

	list := make([]*indexedCertificate, 0, 8)
	for _, c := range x.byID[string(k.ID)] {
		own := c.public != "" && c.public == string(k.Public)
		unreadable := c.public == "" && c.subject == "" // so it may be the key's own
		if own || (len(k.ID) > 0 && (unreadable || (strays && !x.certifiesKey(c)))) {
			list = append(list, c)
		}
	}

	// Add the issuers. The list grows during the loop, so their issuers are added, too.
	withID := func(c *indexedCertificate) bool {
		return len(k.ID) > 0 && bytes.Equal(c.ID, k.ID) && !x.certifiesKey(c)
	}
	for i := 0; i < len(list) && len(list) < syncpkg.MaxCertificates; i++ {
		if list[i].root {
			continue
		}
		for _, issuer := range x.bySubject[list[i].issuer] {
			if len(k.ID) > 0 && bytes.Equal(issuer.ID, k.ID) && list[i].namesOtherKeyThan(issuer.parsed) {
				continue
			}

			at := slices.IndexFunc(list, func(c *indexedCertificate) bool { return bytes.Equal(c.DER, issuer.DER) })
			if at < 0 {
				list = append(list, issuer)
			} else if withID(issuer) && !withID(list[at]) { // of two objects with this certificate, take the one that is stored with the key
				list[at] = issuer
			}
		}
	}

	for _, c := range list {
		certificates = append(certificates, c.Certificate)
	}
	return certificates
}

// misfiled returns, by public key, the certificates of the token's keys that are stored under an ID which no key has.
func (x *CertificateIndex) misfiled(o hsm.Objects) map[string][]hsm.Certificate {
	if len(x.all) == 0 {
		return nil
	}

	taken := make(map[*indexedCertificate]bool, len(x.all))
	list := map[string][]hsm.Certificate{}
	for i := range o.Keys {
		for _, c := range x.byID[string(o.Keys[i].ID)] {
			taken[c] = true
		}
	}

	for i := range x.all {
		if c := &x.all[i]; !taken[c] && x.certifiesKey(c) {
			list[c.public] = append(list[c.public], c.Certificate)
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
	p := k.PublicStored
	if k.PublicObject {
		fmt.Fprintf(h, "public %x %x %x %s %s\n", p.ID, p.Label, p.Subject, coverage.Day(p.Start), coverage.Day(p.End))
	}

	for _, line := range slices.Compact(lines) {
		fmt.Fprintln(h, line)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}
