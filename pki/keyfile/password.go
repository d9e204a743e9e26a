package keyfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"unicode/utf16"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"
)

var errPassword = errors.New("the password is wrong")

// A password holds a password in all the encodings that programs have derived keys from.
type password struct {
	octets [][]byte // for PKCS #5 and PEM
	bmp    [][]byte // for the key derivation of PKCS #12
}

func newPassword(typed []byte) password {
	if len(typed) == 0 { // with and without the terminator
		return password{octets: [][]byte{{}, {0, 0}}, bmp: [][]byte{{0, 0}, {}}}
	}

	text := string(typed)
	composed := norm.NFC.String(text)
	p := password{octets: [][]byte{bytes.Clone(typed)}}
	for _, s := range []string{text, composed, norm.NFD.String(text)} {
		p.octets = appendUnique(p.octets, []byte(s))
		p.bmp = appendUnique(p.bmp, bmpString(utf16.Encode([]rune(s))))
	}

	if western, err := charmap.Windows1252.NewEncoder().String(composed); err == nil {
		p.octets = appendUnique(p.octets, []byte(western))
	}

	for _, b := range p.octets { // OpenSSL before 1.1.0 took each byte for a character
		units := make([]uint16, len(b))
		for i, c := range b {
			units[i] = uint16(c)
		}
		p.bmp = appendUnique(p.bmp, bmpString(units))
	}

	var low []byte // Bouncy Castle keeps the low byte of each character
	for _, unit := range utf16.Encode([]rune(composed)) {
		low = append(low, byte(unit))
	}
	p.octets = appendUnique(appendUnique(p.octets, low), p.bmp[0]) // older NSS used the form of PKCS #12 for PKCS #5, too
	return p
}

func appendUnique(list [][]byte, b []byte) [][]byte {
	if slices.ContainsFunc(list, func(o []byte) bool { return bytes.Equal(o, b) }) {
		return list
	}
	return append(list, b)
}

// bmpString implements RFC 7292, appendix B.1.
func bmpString(units []uint16) (b []byte) {
	for _, u := range units {
		b = binary.BigEndian.AppendUint16(b, u)
	}
	return append(b, 0, 0)
}

// A keyring has the passwords of a file, and asks for more.
type keyring struct {
	path  string
	ask   Ask        // nil: do not ask
	known []password // the newest first, and the empty one last
}

func newKeyring(path string, ask Ask) keyring {
	return keyring{path, ask, []password{newPassword(nil)}}
}

// try reports whether a known password fits.
func (k *keyring) try(fits func(password) (bool, error)) (bool, error) {
	for _, p := range k.known {
		if ok, err := fits(p); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// unlock finds the password that fits a part of the file. It asks once at most.
func (k *keyring) unlock(part string, fits func(password) (bool, error)) error {
	if ok, err := k.try(fits); ok || err != nil {
		return err
	}
	if k.ask == nil {
		return errPassword
	}

	prompt := "Password of " + k.path
	second := len(k.known) > 1
	if second {
		prompt = fmt.Sprintf("Separate password of %s in %s", part, k.path)
	}

	typed, err := k.ask(prompt)
	if err != nil && second {
		return fmt.Errorf("the password of the file is right, but does not fit %s: %w", part, err)
	} else if err != nil {
		return err
	}
	defer clear(typed)

	k.known = slices.Insert(k.known, 0, newPassword(typed))
	if ok, err := fits(k.known[0]); ok || err != nil {
		return err
	}
	if second {
		return fmt.Errorf("the password of the file is right, but for %s %w", part, errPassword)
	}
	return errPassword
}
