package p11client

import (
	"bytes"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"strings"
	"unicode"
)

// An EnrollmentCode lets one machine enroll as a client. It includes the address and the key of the node to contact.
type EnrollmentCode struct {
	Secret  [16]byte
	Key     [sha256.Size]byte // of the node: see Node.Keys
	Address string
}

const (
	codePrefix = "kfc_"
	codeCheck  = 4 // bytes of checksum
)

var codeEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// Text encodes the code for users to copy.
func (c EnrollmentCode) Text() string {
	b := bytes.Join([][]byte{c.Secret[:], c.Key[:], []byte(c.Address)}, nil)
	sum := sha256.Sum256(b)
	return codePrefix + codeEncoding.EncodeToString(append(b, sum[:codeCheck]...))
}

// Node returns the node to contact. Its name is not known yet.
func (c EnrollmentCode) Node() Node {
	return Node{Name: c.Address, Address: c.Address, Keys: []string{hex.EncodeToString(c.Key[:])}}
}

// ParseEnrollmentCode reads a code. It ignores case, and the spaces, line breaks and quotes that copying adds.
func ParseEnrollmentCode(text string) (c EnrollmentCode, err error) {
	text = strings.Map(func(r rune) rune {
		if r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToUpper(r)
		}
		return -1
	}, text)
	text, ok := strings.CutPrefix(text, strings.ToUpper(codePrefix))
	if !ok {
		return c, errors.New("this is not an enrollment code: it starts with " + codePrefix + ", and the console shows it when a PKCS#11 client is added")
	}
	damaged := errors.New("the enrollment code is incomplete or was changed: copy it again")
	b, err := codeEncoding.DecodeString(text)
	if err != nil || len(b) <= len(c.Secret)+len(c.Key)+codeCheck {
		return c, damaged
	}
	b, check := b[:len(b)-codeCheck], b[len(b)-codeCheck:]
	if sum := sha256.Sum256(b); !bytes.Equal(sum[:codeCheck], check) {
		return c, damaged
	}
	b = b[copy(c.Secret[:], b):]
	c.Address = string(b[copy(c.Key[:], b):])
	return c, nil
}
