package issuing

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/pki/certs"
)

// This file reads a file of CRLs for an import, and decides for each list whether it can be taken over. To take a list over means that the
// lists which Keyferry signs later have its entries and higher numbers.

const (
	// MaxCRLFile limits a file with revocation lists, in bytes. The longest list fits, also in PEM and UTF-16.
	MaxCRLFile     = 8 << 20
	maxListsInFile = 500
	maxNumberBits  = 160 // RFC 5280, section 5.2.3
)

// A foundCRL is a list that the key has signed.
type foundCRL struct {
	*certs.CRL
	signed  model.SignedCRL
	entries model.CRL // only its Revocations
	scope   string    // digest of its Scope
}

func newFoundCRL(list *certs.CRL, der []byte) foundCRL {
	found := foundCRL{CRL: list, signed: signedCRL(list, der), scope: certs.ShortDigest([]byte(list.Scope))}
	var entries []model.Revocation
	for _, e := range list.Entries {
		entries = append(entries, model.Revocation{Serial: e.Serial.Text(16), Reason: e.Reason, Time: e.Time, InvalidSince: e.InvalidSince})
	}
	slices.SortFunc(entries, func(a, b model.Revocation) int { // of two for one serial number, the stronger or else the earlier one counts
		return cmp.Or(cmp.Compare(a.Serial, b.Serial), strength(b)-strength(a), a.Time.Compare(b.Time))
	})
	found.entries.Revocations = slices.CompactFunc(entries, func(a, b model.Revocation) bool { return a.Serial == b.Serial })
	return found
}

func signedCRL(list *certs.CRL, der []byte) model.SignedCRL {
	signed := model.SignedCRL{DER: der, Issuer: list.Issuer.Digest(), ThisUpdate: list.ThisUpdate, NextUpdate: list.NextUpdate}
	if list.Number != nil && list.Number.BitLen() <= maxNumberBits { // a longer one is refused, and could take a minute to print
		signed.Number = list.Number.String()
	}
	return signed
}

// compare orders lists by their times, and then by their numbers.
func (l foundCRL) compare(other foundCRL) int {
	return cmp.Or(l.ThisUpdate.Compare(other.ThisUpdate), l.number().Cmp(other.number()))
}

func (l foundCRL) number() *big.Int { return cmp.Or(l.Number, new(big.Int)) }

func (l foundCRL) String() string {
	kind := "CRL"
	if l.Base != nil {
		kind = "delta CRL"
	}
	if l.signed.Number != "" {
		kind += " " + l.signed.Number
	}
	return kind + " of " + formatMinute(l.ThisUpdate)
}

// A crlFile is the result of reading a file. Each object in it is counted in one of the fields.
type crlFile struct {
	lists   []foundCRL // that are taken over, the oldest first
	leftOut []error    // one reason for each damaged list, and for each list of this key that cannot be taken over
	foreign []string   // issuers of the lists of other keys
	others  int        // objects that are no lists
}

// A crlReader finds the lists of one CA key. imported is the key's current list if that came from an import, and otherwise nil.
type crlReader struct {
	record    model.CRL // what the cluster knows of the key's lists
	subject   string    // of the CA
	otherName bool      // see Importing
	imported  *foundCRL
	now       time.Time
}

// read fails unless the file has a list that can be taken over.
func (r crlReader) read(file []byte) (f crlFile, err error) {
	if len(file) > MaxCRLFile {
		return f, invalid("the file is too large: an import takes %d MiB, and %d entries", MaxCRLFile>>20, model.MaxImported)
	}

	objects, err := identity.Objects(file)
	switch {
	case errors.Is(err, identity.ErrPKCS7):
		return f, invalid(`this is a PKCS #7 file: extract the CRL from it, for example with "openssl pkcs7 -print_certs"`)
	case err != nil:
		return f, invalid("%v", err)
	case len(objects) > maxListsInFile:
		return f, invalid("the file has %d objects, and %d are allowed: divide it", len(objects), maxListsInFile)
	}

	for i, o := range objects {
		switch list, err := certs.ParseCRL(o.Bytes); {
		case strings.HasSuffix(o.Type, "PRIVATE KEY"):
			return f, invalid("the file contains a private key: use a copy with the CRL only")
		case err == nil:
			f.add(r, list, o.Bytes)
		case strings.HasSuffix(o.Type, "CRL"):
			f.leftOut = append(f.leftOut, invalid("object %d in the file is a damaged CRL: copy it again", i+1))
		default:
			f.others++
		}
	}

	f.dropLoneDeltas(r.imported)
	slices.SortStableFunc(f.lists, foundCRL.compare)
	switch {
	case len(f.lists) > 0:
		return f, nil
	case len(f.leftOut) > 0:
		return f, f.leftOut[0]
	case len(f.foreign) > 0:
		return f, invalid("this key has not signed the CRL, whose issuer is %s: import it for the key of that CA", f.foreignIssuers())
	}

	return f, invalid("the file has no CRL in PEM or DER: use the file that the CA has published, often named .crl")
}

func (f *crlFile) foreignIssuers() string {
	return some(slices.Compact(slices.Sorted(slices.Values(f.foreign))))
}

func (f *crlFile) add(r crlReader, list *certs.CRL, der []byte) {
	if slices.ContainsFunc(f.lists, func(l foundCRL) bool { return bytes.Equal(l.signed.DER, der) }) {
		return
	}
	signature := signedWith(list.CheckSignature(r.record.PublicKey))
	if errors.Is(signature, certs.ErrBadSignature) {
		f.foreign = append(f.foreign, list.Issuer.String())
	} else if why := r.obstacle(list, len(der), signature); why != "" {
		f.leftOut = append(f.leftOut, invalid("the %s %s", foundCRL{CRL: list, signed: signedCRL(list, nil)}, why))
	} else {
		f.lists = append(f.lists, newFoundCRL(list, der))
	}
}

// obstacle says why a list cannot be taken over, or returns "".
func (r crlReader) obstacle(list *certs.CRL, size int, signature error) string {
	const elsewhere = "let the CA program sign the CRLs of this key"
	switch {
	case signature != nil:
		return fmt.Sprintf("cannot be checked, because %v: have it signed again with SHA-256", signature)
	case len(list.Entries) > model.MaxRevocations:
		return fmt.Sprintf("has %d entries, and an import allows %d: %s", len(list.Entries), model.MaxImported, elsewhere)
	case size > model.MaxCRLSize:
		return fmt.Sprintf("has %d bytes, and %d are allowed: %s", size, model.MaxCRLSize, elsewhere)
	case list.Indirect:
		return "has entries for other issuers, which Keyferry cannot continue: " + elsewhere
	case list.Unknown != "": // RFC 5280, sections 5.2 and 5.3
		return fmt.Sprintf("has the critical extension %s, which Keyferry does not know: have it signed again without that", list.Unknown)
	case list.Number != nil && new(big.Int).Add(list.Number, big.NewInt(math.MaxInt32)).BitLen() >= maxNumberBits:
		return "has a number that is too high to be continued: have the CA program sign one with a lower number"
	case list.ThisUpdate.After(r.now.Add(backdate)):
		return "is not valid yet: import it then, or check the clock"
	case list.Issuer.Digest() != r.record.Issuer && !r.otherName:
		return fmt.Sprintf("has this key's signature, but names the issuer %s, and the CA is %s: "+
			"add --other-name to take its entries over under the name of the CA", list.Issuer, r.subject)
	}

	for _, e := range list.Entries {
		revokes := e.Reason >= 0 && e.Reason < len(model.RevocationReasons) && model.RevocationReasons[e.Reason] != ""
		// Only a delta list, which has a Base, may release a hold.
		if !revokes && (e.Reason != model.ReasonRelease || list.Base == nil) {
			return fmt.Sprintf("has the reason code %d for the serial number %.64s, which it cannot have: correct it in the CA program", e.Reason, e.Serial.Text(16))
		}
		if e.Serial.BitLen() > 4*model.MaxSerial {
			return fmt.Sprintf("has a serial number of more than %d bytes: correct it in the CA program", model.MaxSerial/2)
		}
	}

	return ""
}

// dropLoneDeltas leaves out each delta list whose full list is missing, since it would appear to be all that was revoked.
func (f *crlFile) dropLoneDeltas(imported *foundCRL) {
	known := slices.Clone(f.lists)
	if imported != nil {
		known = append(known, *imported)
	}

	f.lists = slices.DeleteFunc(f.lists, func(l foundCRL) bool {
		lone := l.Base != nil && !slices.ContainsFunc(known, func(o foundCRL) bool {
			return o.Base == nil && o.number().Cmp(l.Base) >= 0 && (o.Scope == "" || o.Scope == l.Scope)
		})
		if lone {
			f.leftOut = append(f.leftOut, invalid("the %s has only the changes since CRL %.50s: import both in one file, or have the CA program sign a full CRL",
				l, l.Base.String()))
		}
		return lone
	})
}
