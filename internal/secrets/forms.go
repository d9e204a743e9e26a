package secrets

import (
	"bytes"
	"crypto/subtle"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"
)

const byteOrderMark = "\ufeff"

// Canonical returns the form in which a new password or passphrase is hashed: Unicode's NFC, without a byte order mark or a line end.
// The result is a copy.
func Canonical(typed []byte) []byte {
	return norm.NFC.Append(nil, bytes.TrimLeft(Decode(typed), byteOrderMark)...)
}

// Forms returns what a typed password or passphrase may have been hashed as, the canonical form first. Versions up to 1.1.0 hashed the
// bytes that they got, in any Unicode form and with the byte order mark of a piped file. Never try several forms on a token.
func Forms(typed []byte) [][]byte {
	text := Canonical(typed)
	if !utf8.Valid(text) { // from a terminal or a file in a Western code page
		text, _ = charmap.Windows1252.NewDecoder().Bytes(text) // it replaces what is invalid
	}

	var forms [][]byte
	add := func(form []byte) {
		if !slices.ContainsFunc(forms, func(known []byte) bool { return bytes.Equal(known, form) }) {
			forms = append(forms, form)
		}
	}

	add(text)
	add(bytes.Clone(typed))
	add(norm.NFD.Append(nil, text...))
	for _, form := range slices.Clone(forms) {
		add(slices.Concat([]byte(byteOrderMark), bytes.TrimPrefix(form, []byte(byteOrderMark))))
	}

	add(norm.NFKC.Append(nil, text...)) // an input method may write full-width letters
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
