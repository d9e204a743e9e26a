package cluster

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
)

// A node that joins has no identity that the cluster knows, and does not know the cluster's. It checks one
// thing, by the eyes of a person: the fingerprint of the certificate of the member that it talks to. The
// member checks one thing: the one-time code in the request.

// Fingerprint is the SHA-256 of a certificate in DER, as people compare it: "AB:CD:...".
func Fingerprint(der []byte) string {
	sum := sha256.Sum256(der)
	return formatFingerprint(sum)
}

func formatFingerprint(sum [sha256.Size]byte) string {
	pairs := make([]string, len(sum))
	for i, b := range sum {
		pairs[i] = fmt.Sprintf("%02X", b)
	}
	return strings.Join(pairs, ":")
}

// ParseFingerprint reads a fingerprint with or without colons, hyphens and spaces, in any case.
func ParseFingerprint(s string) ([sha256.Size]byte, error) {
	var sum [sha256.Size]byte
	digits := strings.Map(func(r rune) rune {
		if strings.ContainsRune(":- \t\r\n", r) {
			return -1
		}
		return r
	}, s)
	if len(digits) != hex.EncodedLen(len(sum)) {
		return sum, model.Errorf(model.Invalid, "a fingerprint is a SHA-256 hash of 64 hexadecimal digits; this one has %d", len(digits))
	}
	if _, err := hex.Decode(sum[:], []byte(digits)); err != nil {
		return sum, model.Errorf(model.Invalid, "a fingerprint is made of hexadecimal digits (0-9, A-F): %v", err)
	}
	return sum, nil
}

// FingerprintError says that the other side is not the one whose fingerprint was given: the wrong
// address, a renewed certificate, or somebody in between.
type FingerprintError struct {
	Address string
	Want    string
	Got     string
}

func (e *FingerprintError) Error() string {
	return fmt.Sprintf("the fingerprint of %s is %s, not %s: compare it again with what the cluster shows", e.Address, e.Got, e.Want)
}

// JoinClient returns a client for the join handler of the member at address ("host:port"), whatever the
// host of a URL. It sends nothing unless the member's certificate has the fingerprint; otherwise requests
// fail with a *FingerprintError.
func JoinClient(address, fingerprint string) (*http.Client, error) {
	want, err := ParseFingerprint(fingerprint)
	if err != nil {
		return nil, err
	}
	if err := model.CheckAddress("address of the member", address); err != nil {
		return nil, err
	}
	verify := func(got [sha256.Size]byte) error {
		if subtle.ConstantTimeCompare(want[:], got[:]) != 1 {
			return &FingerprintError{address, formatFingerprint(want), formatFingerprint(got)}
		}
		return nil
	}
	return link.JoinClient(address, verify), nil
}

// FetchFingerprint asks the member at address for its certificate and returns the fingerprint, for a
// person to compare. It proves nothing by itself.
func FetchFingerprint(ctx context.Context, address string) (string, error) {
	if err := model.CheckAddress("address of the member", address); err != nil {
		return "", err
	}
	var seen string
	c, err := link.DialMember(ctx, address, func(got [sha256.Size]byte) error {
		seen = formatFingerprint(got)
		return nil
	})
	if err != nil {
		return "", err
	}
	return seen, c.Close()
}
