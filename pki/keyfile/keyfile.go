// Package keyfile reads private keys from files as programs write them. It handles plaintext keys, so only the command
// line uses it, never the daemon. See DESIGN.md.
package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

const maxSize = 4 << 20

// A Key is an RSA or EC key from a file, with the certificates in that file.
type Key struct {
	Private []byte // PKCS #8 in the one form that HSMs take; the caller clears it
	Public  *pubkey.Key
	PSS     bool // the file limits the key to RSA-PSS signatures; Private does not

	Own        []*certs.Certificate // those for this key, the one that expires last first
	Issuers    []*certs.Certificate // those with the name of an issuer above them; no signature was checked
	Others     []*certs.Certificate
	Unreadable int // certificates that are not valid DER

	LeftOut []string // what else the file contains, such as "a revocation list"
}

// Ask returns a password. The prompt says which one.
type Ask func(prompt string) ([]byte, error)

// Read reads the private key in a file. If there are several, choice is the name or number of one. ask is called only
// when no password that is known so far, including the empty one, fits.
func Read(path, choice string, ask Ask) (*Key, error) {
	f, err := files.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	data, err := io.ReadAll(io.LimitReader(f, maxSize+1))
	defer clear(data)
	if err != nil {
		return nil, err
	}

	key, err := newFile(path, ask).read(data, choice)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return key, nil
}

// A file collects what is found while one file is read.
type file struct {
	path      string
	passwords keyring
	work      budget

	keys       []entry
	certs      [][]byte
	leftOut    []string
	curve      []byte // of an EC PARAMETERS block
	actualType string // the type of the file, reported if it has no key
}

// An entry is a key that was found. It is decrypted and parsed only if it is chosen.
type entry struct {
	name   string
	source []byte // to recognize a key that is in the file twice
	open   func() (*Key, error)
}

func newFile(path string, ask Ask) *file {
	return &file{path: path, passwords: newKeyring(path, ask), work: maxWork}
}

func (f *file) read(data []byte, choice string) (*Key, error) {
	if len(data) > maxSize {
		return nil, fmt.Errorf("this is not a key file: it is larger than %d MiB", maxSize>>20)
	}
	if err := f.scan(data); err != nil {
		return nil, err
	}

	e, err := f.choose(choice)
	if err != nil {
		return nil, err
	}

	key, err := e.open()
	if err != nil {
		return nil, err
	}

	key.sort(f.certs)
	key.LeftOut = f.leftOut
	if len(f.keys) > 1 {
		key.LeftOut = append(key.LeftOut, text.Plural(len(f.keys)-1, "other private key"))
	}
	return key, nil
}

const maxKeys = 1000

func (f *file) add(e entry) error {
	if len(f.keys) == maxKeys {
		return fmt.Errorf("the file contains more than %d private keys: export the one that you need", maxKeys)
	}
	if !slices.ContainsFunc(f.keys, func(o entry) bool { return o.name == e.name && bytes.Equal(o.source, e.source) }) {
		f.keys = append(f.keys, e)
	}
	return nil
}

func (f *file) choose(choice string) (entry, error) {
	switch {
	case len(f.keys) == 0:
		return entry{}, f.noKey()
	case len(f.keys) == 1 && choice == "":
		return f.keys[0], nil
	}

	names := f.choices()
	if at := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, choice) }); at >= 0 {
		return f.keys[at], nil
	}

	cause := fmt.Sprintf("the file contains %d private keys", len(f.keys))
	if choice != "" {
		cause = fmt.Sprintf("the file contains no key %q", choice)
	}
	return entry{}, errors.New(cause + ". Choose one:" + f.list(names))
}

// choices returns the names of the keys, or their numbers unless each has a name of its own. The two are never mixed, because keytool
// names keys "1" and "2".
func (f *file) choices() []string {
	var names, numbers []string
	for i, e := range f.keys {
		numbers = append(numbers, strconv.Itoa(i+1))
		if e.name != "" && printable(e.name) == e.name && !slices.ContainsFunc(names, func(o string) bool { return strings.EqualFold(o, e.name) }) {
			names = append(names, e.name)
		}
	}
	if len(names) == len(numbers) {
		return names
	}
	return numbers
}

// list describes the keys as far as that is possible without another password.
func (f *file) list(names []string) string {
	const described = 20
	f.passwords.ask = nil
	var b strings.Builder
	for i, e := range f.keys {
		var about []string
		if e.name != "" && e.name != names[i] {
			about = append(about, strconv.Quote(e.name))
		}
		if i < described {
			about = append(about, f.describe(e)...)
		}
		fmt.Fprintf(&b, "\n  --key %s", text.ShellWord(names[i]))
		if len(about) > 0 {
			fmt.Fprintf(&b, "   (%s)", strings.Join(about, ", "))
		}
	}

	return b.String()
}

func (f *file) describe(e entry) []string {
	key, err := e.open()
	if err != nil { // it is reported if this key is chosen
		return nil
	}

	clear(key.Private)
	about := []string{key.Public.Type + " " + key.Public.Curve}
	if key.Public.Type == pubkey.RSA {
		about[0] += strconv.Itoa(key.Public.Bits)
	}

	key.sort(f.certs)
	if len(key.Own) > 0 {
		about = append(about, key.Own[0].Subject.String())
	}
	return about
}

func (f *file) noKey() error {
	switch {
	case len(f.certs) > 0:
		return errors.New("there is no private key in this file, only certificates: export it again with the key. " +
			"For a key that is already in the slot, use \"keyferry keys import-certificate\"")
	case f.actualType != "":
		return fmt.Errorf("there is no private key in this file: it is %s. Use the file with the private key", f.actualType)
	}
	return errors.New("there is no private key in this file: it is not PKCS #12, PKCS #8, PEM, OpenSSH or JWK")
}

// damagedError returns the error for a malformed part of a file.
func damagedError(part string) error {
	return fmt.Errorf("%s is damaged or cut off: copy or export the file again", part)
}
