package certs

import (
	"bytes"
	"errors"
	"slices"
)

// IssuedBy reports whether the key of ca has signed c under the name of ca. A signature with an obsolete algorithm counts. One that cannot
// be checked counts unless its key identifier differs.
func (c *Certificate) IssuedBy(ca *Certificate) bool {
	if !c.Issuer.Equal(ca.Subject) {
		return false
	}
	err := c.CheckSignature(ca)
	if e, ok := errors.AsType[*AlgorithmError](err); ok {
		return e.Refused || Authority{KeyID: c.Extensions.Authority().KeyID}.Matches(ca)
	}
	return err == nil
}

// WithDescendants returns c, and those of the candidates that it has issued, directly or through other candidates.
func (c *Certificate) WithDescendants(candidates []*Certificate) []*Certificate {
	list := []*Certificate{c}
	for at := 0; at < len(list); at++ { // the list grows during the loop
		for _, next := range candidates {
			known := func(o *Certificate) bool { return bytes.Equal(o.Raw, next.Raw) }
			if next.IssuedBy(list[at]) && !slices.ContainsFunc(list, known) {
				list = append(list, next)
			}
		}
	}
	return list
}
