// Package query reads the text with which people search for a key or a certificate.
package query

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/p11uri"
	"golang.org/x/text/unicode/norm"
)

// A Query is a search for a key or a certificate. The zero Query matches everything.
type Query struct {
	Text string // without the PIN of a URI, so it can be shown

	words []string // in lower case
	hex   string   // the digits, if the text is a hexadecimal value
	uri   *p11uri.URI
}

// minDigits keeps words such as "ca" and "2026" from matching random fingerprints and IDs.
const minDigits = 6

// Parse reads words, a hexadecimal value as programs print it, or a PKCS#11 URI.
func Parse(text string) Query {
	q := Query{Text: strings.TrimSpace(text)}
	if u, found := p11uri.Find(q.Text); found {
		return Query{Text: u.String(), uri: &u}
	}
	lower := strings.ToLower(q.Text)
	q.words = strings.FieldsFunc(fold(strings.TrimPrefix(lower, "subject=")), func(r rune) bool { return strings.ContainsRune(" \t\r\n\u00a0,=/\"", r) })
	value := strings.TrimSpace(lower[strings.LastIndex(lower, "=")+1:]) // OpenSSL prints "serial=0A1B"
	digits := strings.Join(strings.FieldsFunc(strings.TrimPrefix(value, "0x"), func(r rune) bool { return r == ':' || r <= ' ' || r == '\u00a0' }), "")
	if strings.Trim(digits, "0123456789abcdef") == "" {
		q.hex = digits
	}
	return q
}

// In reports whether a name contains all words, in any case.
func (q Query) In(name string) bool {
	if len(q.words) == 0 {
		return q.Text == ""
	}
	name = fold(name)
	return !slices.ContainsFunc(q.words, func(word string) bool { return !strings.Contains(name, word) })
}

// fold makes texts equal that differ in case, or in whether a letter and its accent are one character.
func fold(text string) string { return norm.NFC.String(strings.ToLower(text)) }

// IsPrefixOf reports whether the query is the beginning of a hexadecimal value.
func (q Query) IsPrefixOf(digest string) bool {
	return len(q.hex) >= minDigits && strings.HasPrefix(digest, q.hex)
}

// MatchesKey reports whether the query matches the label, ID or fingerprint of a key. The token of a URI is not compared, because its
// label need not be that of the slot.
func (q Query) MatchesKey(slot string, k *coverage.KeyName) bool {
	u := q.uri
	switch {
	case u == nil:
		return q.In(k.Label) || (q.hex != "" && q.hex == k.ID) || q.IsPrefixOf(k.ID) || q.IsPrefixOf(k.Fingerprint)
	case u.ID == "" && u.Object == "":
		return u.Token == slot
	}
	return (u.ID == "" || hex.EncodeToString([]byte(u.ID)) == k.ID) && (u.Object == "" || u.Object == k.Label)
}

// MatchesCertificate reports whether the query matches the subject, serial number or fingerprint of a certificate.
func (q Query) MatchesCertificate(b *issuing.Brief) bool {
	return q.In(b.Subject) || q.IsSerial(b.Serial) || q.IsPrefixOf(b.SHA256)
}

// IsSerial reports whether the query is a serial number, which is given in hexadecimal.
func (q Query) IsSerial(serial string) bool {
	return q.hex != "" && cmp.Or(strings.TrimLeft(q.hex, "0"), "0") == serial
}
