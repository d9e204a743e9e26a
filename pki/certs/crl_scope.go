package certs

import (
	"bytes"
	"slices"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// A CRLScope says which revocations a list has (RFC 5280, section 5.2.5). The zero value stands for all of its issuer.
type CRLScope struct {
	OnlyUsers bool // it has no certificates of CAs
	OnlyCAs   bool
	Special   bool // it has only some reasons, entries of other issuers, or attribute certificates, or its scope cannot be read

	names [][]byte // of its distribution point; with one, it has only the certificates that name it too
}

// ReadScope returns the scope of a list that ParseCRL has returned.
func (l *CRL) ReadScope() (scope CRLScope) {
	if l.Scope == "" {
		return scope
	}

	var body cryptobyte.String
	in := cryptobyte.String(l.Scope)
	if !in.ReadASN1(&body, asn1.SEQUENCE) {
		return CRLScope{Special: true}
	}

	fields, readable := elements(body)
	scope.Special = !readable
	for _, field := range fields {
		set := !bytes.Equal(contents(field), []byte{0}) // DER omits a flag that is false, but some programs write it
		switch asn1.Tag(field[0]) {
		case tagged(0):
			scope.names = pointNames(field)
			scope.Special = scope.Special || len(scope.names) == 0
		case asn1.Tag(1).ContextSpecific():
			scope.OnlyUsers = set
		case asn1.Tag(2).ContextSpecific():
			scope.OnlyCAs = set
		default:
			scope.Special = scope.Special || set
		}
	}
	return scope
}

// Named reports whether the list is that of a distribution point, and so may be one of several parts.
func (s CRLScope) Named() bool { return len(s.names) > 0 }

// Among reports whether the list is that of one of a certificate's distribution points, which are the value of its extension.
func (s CRLScope) Among(points []byte) bool {
	all, _ := elements(contents(points))
	for _, point := range all {
		fields, _ := elements(contents(point))
		if len(fields) != 1 || asn1.Tag(fields[0][0]) != tagged(0) { // it is only for some reasons, or another issuer signs its lists
			continue
		}

		for _, name := range pointNames(fields[0]) {
			if slices.ContainsFunc(s.names, func(own []byte) bool { return bytes.Equal(own, name) }) {
				return true
			}
		}
	}
	return false
}

// pointNames returns the general names in the field distributionPoint, or nil if it has a relative name.
func pointNames(field []byte) [][]byte {
	name := contents(field)
	if !name.PeekASN1Tag(tagged(0)) {
		return nil
	}
	names, _ := elements(contents(name))
	return names
}
