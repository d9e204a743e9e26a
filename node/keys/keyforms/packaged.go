package keyforms

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// Packaged converts a key to the package form, without certificates and key material.
func Packaged(k hsm.Key) syncpkg.Key {
	p := syncpkg.Key{
		Class: string(k.Class), Type: k.Type, Bits: k.Bits, Public: k.Public, Check: k.Check,
		Usage: sortedNames(k.Usage), Mechanisms: k.Mechanisms, Sensitive: k.Sensitive, Extractable: k.Extractable, Rules: k.Rules.Names(),
		StartDate: coverage.Day(k.Start), EndDate: coverage.Day(k.End),
	}

	p.ID, p.Label, p.Exact = namesIn(k.ID, k.Label)
	if k.Class == hsm.PrivateKey {
		p.Curve = k.Curve
		p.Params = k.Params
		p.Subject = k.Subject
		if k.PublicObject {
			p.PublicObject = packagedPublic(k)
		}
	}

	return p
}

// packagedPublic describes the public key object of a key, omitting the names if they equal the key's.
func packagedPublic(k hsm.Key) *syncpkg.PublicObject {
	s := k.PublicStored
	p := &syncpkg.PublicObject{Usage: sortedNames(k.PublicUsage), Subject: s.Subject,
		StartDate: coverage.Day(s.Start), EndDate: coverage.Day(s.End), Rules: s.Rules.Names()}
	if !bytes.Equal(s.ID, k.ID) || s.Label != k.Label {
		p.Exact = &syncpkg.Names{ID: hex.EncodeToString(s.ID), Label: []byte(s.Label)}
	}
	return p
}

// namesIn returns an object's ID and label for a package, and the exact names if those had to be altered.
func namesIn(id []byte, label string) (string, string, *syncpkg.Names) {
	if syncpkg.IsLabel(label) && len(id) <= syncpkg.MaxID {
		return hex.EncodeToString(id), label, nil
	}
	shown := hsm.Shown(label)
	if len(shown) > syncpkg.MaxLabel {
		shown = strings.ToValidUTF8(shown[:syncpkg.MaxLabel], "")
	}
	return hex.EncodeToString(id[:min(len(id), syncpkg.MaxID)]), shown, &syncpkg.Names{ID: hex.EncodeToString(id), Label: []byte(label)}
}

// Names decodes the ID and label of an object in a package.
func Names(id, label string, exact *syncpkg.Names) ([]byte, string, error) {
	if exact != nil {
		id = exact.ID
		label = string(exact.Label)
	}
	b, err := hex.DecodeString(id)
	return b, label, err
}

func sortedNames(u hsm.Usage) []string {
	names := u.Names()
	slices.Sort(names)
	return names
}

// Known returns a key as other nodes get to know it: without a public key object whose own ID is reserved or too long.
func Known(k hsm.Key) hsm.Key {
	if id := k.PublicStored.ID; k.PublicObject && !bytes.Equal(id, k.ID) && (identity.IsOwn(id) || len(id) > hsm.MaxName) {
		k.PublicObject = false
		k.PublicUsage = 0
		k.PublicStored = hsm.Stored{}
	}
	return k
}

// Wrapped describes an exported key as packages do, with the certificates that are stored with it.
func Wrapped(k hsm.Key, w hsm.Wrapped, certs *CertificateIndex) (syncpkg.Key, error) {
	if w.Err != nil {
		return syncpkg.Key{}, w.Err
	}

	p := Packaged(Known(k))
	p.Wrapped = w.Blob
	p.Domain = w.Domain
	p.WrappingKey = w.Under
	if p.Type == syncpkg.TypeAES && p.Bits == 0 { // the token does not report it; RFC 5649 adds eight bytes
		p.Bits = 8 * (len(w.Blob) - 8)
	}
	p.Certificates = certs.Packaged(k)
	return p, p.Validate()
}

// Packaged describes the certificates that are stored with a private key.
func (x *CertificateIndex) Packaged(k hsm.Key) []syncpkg.Certificate {
	var list []syncpkg.Certificate
	for _, c := range x.Copied(k) {
		one := syncpkg.Certificate{DER: c.DER}
		if _, one.Label, one.Exact = namesIn(c.ID, c.Label); one.Exact == nil && !bytes.Equal(c.ID, k.ID) {
			one.Exact = &syncpkg.Names{ID: hex.EncodeToString(c.ID), Label: []byte(c.Label)}
		}
		if len(list) < syncpkg.MaxCertificates {
			list = append(list, one)
		}
	}
	return list
}

// Label returns a key's label or, as Java does, that of its certificate.
func Label(k syncpkg.Key) string {
	if k.Label == "" && len(k.Certificates) > 0 {
		return k.Certificates[0].Label
	}
	return k.Label
}

// Kind returns the type of a key in a package as users see it, such as "EC P-384".
func Kind(k syncpkg.Key) string {
	return hsm.Key{Type: k.Type, Curve: k.Curve, Bits: k.Bits}.Kind()
}

// Incoming converts a key of a package for import into an HSM.
func Incoming(k syncpkg.Key) (hsm.Incoming, error) {
	in := hsm.Incoming{Blob: k.Wrapped, Domain: k.Domain, Key: hsm.Key{
		Class: hsm.Class(k.Class), Type: k.Type, Bits: k.Bits, Curve: k.Curve, Params: k.Params, Public: k.Public, Check: k.Check,
		Mechanisms: k.Mechanisms, Sensitive: k.Sensitive, Extractable: k.Extractable, Subject: k.Subject,
	}}
	var errs [6]error
	in.ID, in.Label, errs[0] = Names(k.ID, k.Label, k.Exact)
	in.Usage, errs[1] = hsm.ParseUsage(k.Usage)
	in.Rules, errs[2] = hsm.ParseRules(k.Rules)
	in.Start, errs[3] = parseDate(k.StartDate)
	in.End, errs[4] = parseDate(k.EndDate)
	if p := k.PublicObject; p != nil {
		errs[5] = incomingPublic(&in.Key, p)
	}

	if err := errors.Join(errs[:]...); err != nil {
		return in, err
	}
	if identity.IsOwn(in.ID) || identity.IsOwn(in.PublicStored.ID) {
		return in, errors.New("its ID is one that nodes keep for their own keys")
	}

	for _, c := range k.Certificates {
		one := hsm.Certificate{ID: in.ID, Label: c.Label, DER: c.DER}
		if c.Exact != nil {
			var err error
			if one.ID, one.Label, err = Names("", "", c.Exact); err != nil || identity.IsOwn(one.ID) {
				return in, errors.New("a certificate has an ID that nodes keep for their own keys, or none that can be read")
			}
		}
		in.Certificates = append(in.Certificates, one)
	}

	return in, nil
}

func incomingPublic(k *hsm.Key, p *syncpkg.PublicObject) error {
	var errs [5]error
	s := hsm.Stored{ID: k.ID, Label: k.Label, Subject: p.Subject}
	if p.Exact != nil {
		s.ID, s.Label, errs[0] = Names("", "", p.Exact)
	}
	s.Rules, errs[1] = hsm.ParseRules(p.Rules)
	s.Start, errs[2] = parseDate(p.StartDate)
	s.End, errs[3] = parseDate(p.EndDate)
	k.PublicObject = true
	k.PublicStored = s
	k.PublicUsage, errs[4] = hsm.ParseUsage(p.Usage)
	return errors.Join(errs[:]...)
}

// parseDate parses an optional date.
func parseDate(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	return time.Parse(time.DateOnly, s)
}

// packageRoom is the space for keys in a package. The rest allows for what a restore adds, and for errors of the estimate.
const packageRoom = syncpkg.MaxBody * 3 / 4

// Fitting returns how many of the first keys fit into one package with their certificates: at least one, if there are any. The key
// type does not determine the size: an EC key under an ML-DSA chain takes 27 KiB.
func (x *CertificateIndex) Fitting(keys []hsm.Key) int {
	room := packageRoom
	for i, k := range keys {
		if room -= x.size(k); room < 0 {
			return max(i, 1)
		}
	}
	return len(keys)
}

// size estimates the bytes of a key in a package. Wrapped, an RSA key takes six times its public key, and others less. So the larger
// proofs of ML-DSA keys fit into the receipt, too.
func (x *CertificateIndex) size(k hsm.Key) int {
	const head = 1 << 10 // a secret key, or a package key for this key alone
	p := Packaged(k)
	p.Certificates = x.Packaged(k)
	text, _ := json.Marshal(p) // it has only text, numbers and bytes
	return len(text) + 6*len(k.Public) + head
}
