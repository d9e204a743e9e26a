// Package p11uri writes and reads the PKCS#11 URIs of keys (RFC 7512). They never contain a PIN.
package p11uri

import (
	"fmt"
	"net/url"
	"strings"
)

const scheme = "pkcs11:"

// A URI selects objects. An empty field selects all.
type URI struct {
	Token  string // its label
	Object string // CKA_LABEL
	ID     string // CKA_ID, as bytes
	Type   string // such as "private" or "secret-key"
}

func (u URI) String() string {
	var id strings.Builder
	for i := range len(u.ID) {
		fmt.Fprintf(&id, "%%%02X", u.ID[i]) // all of it, as the RFC recommends
	}
	var path []string
	for _, attribute := range [][2]string{{"token", Escape(u.Token)}, {"object", Escape(u.Object)}, {"id", id.String()}, {"type", Escape(u.Type)}} {
		if attribute[1] != "" {
			path = append(path, attribute[0]+"="+attribute[1])
		}
	}
	return scheme + strings.Join(path, ";")
}

// Escape percent-encodes all but the unreserved characters of RFC 3986.
func Escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// Find reads the URI in a text, such as a line of a configuration file. It drops all other attributes, which may include a PIN.
func Find(text string) (u URI, found bool) {
	_, path, found := strings.Cut(text, scheme)
	if !found {
		return u, false
	}

	path = strings.TrimPrefix(path, scheme) // nginx names the engine first
	path, _, _ = strings.Cut(path, "?")
	for attribute := range strings.SplitSeq(strings.TrimRight(path, `"';`), ";") {
		name, value, _ := strings.Cut(attribute, "=")
		if decoded, err := url.PathUnescape(value); err == nil {
			value = decoded
		}
		switch strings.TrimSpace(name) {
		case "token":
			u.Token = value
		case "object":
			u.Object = value
		case "id":
			u.ID = value
		}
	}

	return u, true
}
