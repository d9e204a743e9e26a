package hsm

import (
	"bytes"
	"slices"
)

// Equal reports whether two listings describe a key in the same way. For thousands of keys, reflection would take longer than copying one.
func (k *Key) Equal(o *Key) bool {
	p := &k.PublicStored
	q := &o.PublicStored
	return k.Ref == o.Ref && k.Class == o.Class && k.Type == o.Type && k.Bits == o.Bits && k.Curve == o.Curve && bytes.Equal(k.Params, o.Params) &&
		bytes.Equal(k.ID, o.ID) && k.Label == o.Label && k.Alias == o.Alias && bytes.Equal(k.Public, o.Public) && k.Unverified == o.Unverified &&
		k.Twin == o.Twin && bytes.Equal(k.Check, o.Check) && k.Usage == o.Usage && k.Sensitive == o.Sensitive && k.Extractable == o.Extractable &&
		k.AlwaysAuth == o.AlwaysAuth && k.WrapTrusted == o.WrapTrusted && k.Protected == o.Protected && k.Born == o.Born && k.Local == o.Local &&
		k.Rules == o.Rules && k.Filled == o.Filled && k.NoWrap == o.NoWrap && k.Templates == o.Templates &&
		slices.Equal(k.Mechanisms, o.Mechanisms) && k.Algorithm == o.Algorithm && k.Start.Equal(o.Start) && k.End.Equal(o.End) &&
		bytes.Equal(k.Subject, o.Subject) && k.PublicObject == o.PublicObject && k.PublicUsage == o.PublicUsage &&
		bytes.Equal(p.ID, q.ID) && p.Label == q.Label && bytes.Equal(p.Subject, q.Subject) && p.Start.Equal(q.Start) && p.End.Equal(q.End) &&
		p.Rules == q.Rules
}

// Equal reports whether two listings describe a certificate in the same way.
func (c Certificate) Equal(o Certificate) bool {
	return c.Ref == o.Ref && bytes.Equal(c.ID, o.ID) && c.Label == o.Label && bytes.Equal(c.DER, o.DER) && c.Kept == o.Kept
}
