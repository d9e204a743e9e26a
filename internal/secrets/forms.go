package secrets

import (
	"bytes"
	"crypto/subtle"
	"slices"

	"golang.org/x/text/unicode/norm"
)

// Canonical returns the form in which a new password or passphrase is hashed: Unicode's NFC, without a byte order mark or a line end.
// The result is a copy.
func Canonical(typed []byte) []byte {
	return norm.NFC.Append(nil, Decode(typed)...)
}

// Forms returns what a typed password or passphrase may have been hashed as, the canonical form first. Versions up to 1.1.0 hashed the
// bytes that they got: composed or decomposed, and with the byte order mark of a piped file. Never try several forms on a token.
func Forms(typed []byte) [][]byte {
	var forms [][]byte
	add := func(form []byte) {
		if !slices.ContainsFunc(forms, func(known []byte) bool { return bytes.Equal(known, form) }) {
			forms = append(forms, form)
		}
	}

	canonical := Canonical(typed)
	add(canonical)
	add(bytes.Clone(typed))
	add(norm.NFD.Append(nil, canonical...))
	for _, form := range slices.Clone(forms) {
		add(slices.Concat([]byte("\ufeff"), form))
	}
	return forms
}

// Same reports whether two passwords or passphrases have the same canonical form.
func Same(a, b []byte) bool {
	both := [][]byte{Canonical(a), Canonical(b)}
	defer Clear(both)
	return subtle.ConstantTimeCompare(both[0], both[1]) == 1
}

// Clear overwrites secrets.
func Clear(list [][]byte) {
	for _, secret := range list {
		clear(secret)
	}
}
