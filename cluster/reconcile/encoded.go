package reconcile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Limits of an entry. They keep it below 16 KiB.
const (
	MaxCertificates = 16 // on the token, own ones and issuers together, as in a package
	maxRemoved      = 16 // removed objects that are remembered, and as many dropped issuers
	maxDigest       = 24 // characters
)

// An Encoded is an immutable Entry that can be compared with ==. The zero Encoded stands for no entry.
type Encoded struct{ text string }

// Encode returns the canonical encoding of the entry.
func (e Entry) Encode() Encoded {
	e = e.clone()
	for i, o := range e.Objects {
		if o.Origin == o.Label { // as usual
			e.Objects[i].Origin = Name{}
		}
	}
	text, _ := json.Marshal(e) // strings and numbers always marshal
	return Encoded{string(text)}
}

// Decode returns the entry.
func (c Encoded) Decode() (e Entry) {
	_ = json.Unmarshal([]byte(c.text), &e) // Encode wrote it
	for i, o := range e.Objects {
		e.Objects[i].Origin = cmp.Or(o.Origin, o.Label)
	}
	return e
}

// IsZero reports whether there is no entry.
func (c Encoded) IsZero() bool { return c.text == "" }

// Removed returns the digests of the objects that were removed. It is quick if there are none.
func (c Encoded) Removed() (digests []string) {
	if !strings.Contains(c.text, `"removed":`) {
		return nil
	}
	for _, o := range c.Decode().Objects {
		if !o.Held() {
			digests = append(digests, o.Digest)
		}
	}
	return digests
}

// LostIssuers returns the digests of the issuers that were deleted from the token, that the chain still needs, and that no other certificate
// has replaced. It is quick if there are none.
func (c Encoded) LostIssuers() (digests []string) {
	if !strings.Contains(c.text, `"dropped":`) {
		return nil
	}

	e := c.Decode()
	for _, i := range e.Dropped {
		if e.inChain(i) && !slices.ContainsFunc(e.Issuers, func(now Issuer) bool { return now.Subject == i.Subject }) {
			digests = append(digests, i.Digest)
		}
	}
	return digests
}

// Stamp gives the pending changes their version, and reports whether there were any.
func (c Encoded) Stamp(now Version) (stamped Encoded, changed bool) {
	stamped = c.Decode().Stamp(now).Encode()
	return stamped, stamped != c
}

// String returns the entry as JSON.
func (c Encoded) String() string { return c.text }

// MarshalJSON implements json.Marshaler.
func (c Encoded) MarshalJSON() ([]byte, error) { return []byte(cmp.Or(c.text, "null")), nil }

// UnmarshalJSON implements json.Unmarshaler. It refuses unknown fields, as the decoder of commands does.
func (c *Encoded) UnmarshalJSON(data []byte) error {
	var e *Entry
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&e); err != nil || e == nil {
		return err
	}
	*c = e.Encode()
	return nil
}

// Validate refuses an entry that is too large or out of order.
func (c Encoded) Validate() error {
	e := c.Decode()
	if n := len(e.Objects) + len(e.Issuers) + len(e.Dropped); n > 1+MaxCertificates+2*maxRemoved {
		return fmt.Errorf("its entry has %d objects, which is too many", n)
	}

	digests := []string{e.ID.Digest, e.Label.Digest}
	for i, o := range e.Objects {
		if o.Digest == "" || (i > 0 && o.Digest <= e.Objects[i-1].Digest) {
			return errors.New("the objects of its entry are not in order")
		}
		digests = append(digests, o.Digest, o.By, o.Label.Digest, o.Origin.Digest)
	}

	for _, i := range append(e.Issuers, e.Dropped...) {
		digests = append(digests, i.Digest, i.Subject, i.By)
	}

	for _, d := range digests {
		if len(d) > maxDigest {
			return fmt.Errorf("a digest in its entry has more than %d characters", maxDigest)
		}
	}
	return nil
}
