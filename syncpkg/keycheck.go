package syncpkg

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// usageFlags gives the flags that PKCS#11 defines for each class of objects.
func usageFlags(class string) []string {
	switch class {
	case ClassPrivate:
		return []string{"decrypt", "derive", "sign", "sign-recover", "unwrap"}
	case ClassSecret:
		return []string{"decrypt", "derive", "encrypt", "sign", "unwrap", "verify", "wrap"}
	default: // public key object
		return []string{"derive", "encrypt", "verify", "verify-recover", "wrap"}
	}
}

// Validate checks the key by the rules of the newest version. Seal refuses a whole package for one bad key, so a source may
// leave out, with the reason, those that fail here. The error is of the kind ErrContent.
func (k Key) Validate() error { return k.validate(FormatVersion, SchemeECDHP521) }

// Version is the lowest version of the format that can say all of the key. Only the newest programs read the newest one.
func (k Key) Version() int {
	switch {
	case k.WrappingKey != "":
		return 5
	case k.Domain != "":
		return 4
	case pubkey.IsMLDSA(k.Type):
		return 3
	case k.usesVersion2() || k.checkClass(1) != nil:
		return 2
	}
	return 1
}

func (k Key) usesVersion2() bool {
	p := k.PublicObject
	return k.Exact != nil || len(k.Params)+len(k.Rules) > 0 ||
		p != nil && (p.Exact != nil || len(p.Subject)+len(p.Rules)+len(p.StartDate)+len(p.EndDate) > 0) ||
		slices.ContainsFunc(k.Certificates, func(c Certificate) bool { return c.Exact != nil })
}

func (k Key) validate(version int, scheme string) error {
	material := k.checkWrapped
	if !Wraps(scheme) {
		material = func() error { return k.checkUnwrapped(scheme) }
	}
	for _, check := range []func() error{
		func() error { return k.checkVersion(version) }, k.checkNames, k.checkUse, material, func() error { return k.checkClass(version) },
	} {
		if err := check(); err != nil {
			return &Error{Kind: ErrContent, Err: err}
		}
	}
	return nil
}

func (k Key) checkVersion(version int) error {
	if version < 2 && k.usesVersion2() || version < 4 && k.Domain != "" || version < 5 && k.WrappingKey != "" {
		return errors.New("it has fields of a later version")
	}
	return nil
}

func (k Key) checkNames() error {
	if err := checkText(k.Label, MaxLabel); err != nil {
		return fmt.Errorf("the label %w", err)
	}
	if len(k.ID) > 2*MaxID {
		return fmt.Errorf("the id is longer than %d bytes", MaxID)
	}
	if err := checkHex(k.ID, len(k.ID)/2); err != nil {
		return fmt.Errorf("the id %w", err)
	}
	return k.Exact.validate()
}

// validate checks exact names; there may be none.
func (n *Names) validate() error {
	switch {
	case n == nil:
		return nil
	case len(n.ID) > 2*MaxExact || len(n.Label) > MaxExact:
		return fmt.Errorf("its names are longer than %d bytes", MaxExact)
	case n.Label == nil:
		return errors.New("its exact names lack the label")
	}
	if err := checkHex(n.ID, len(n.ID)/2); err != nil {
		return fmt.Errorf("the exact id %w", err)
	}
	return nil
}

func (k Key) checkUse() error {
	if err := checkUsage(k.Usage, k.Class); err != nil {
		return err
	}
	if len(k.Mechanisms) > MaxMechanisms || !sortedUnique(k.Mechanisms) {
		return fmt.Errorf("the allowed mechanisms are not sorted and unique, or more than %d", MaxMechanisms)
	}
	if err := checkRules(k.Rules); err != nil {
		return err
	}
	return checkDates(k.StartDate, k.EndDate)
}

func checkDates(start, end string) error {
	for _, date := range []string{start, end} {
		if _, err := time.Parse(time.DateOnly, date); date != "" && err != nil {
			return fmt.Errorf("%.20q is not a date", date)
		}
	}
	if start != "" && end != "" && end < start {
		return fmt.Errorf("the end date %s is before the start date %s", end, start)
	}
	return nil
}

func checkRules(rules []string) error {
	for _, r := range rules {
		if !slices.Contains([]string{RuleCopyable, RuleDestroyable, RuleModifiable, RulePrivate}, r) {
			return fmt.Errorf("%.20q is not a rule for keys", r)
		}
	}
	if !sortedUnique(rules) {
		return errors.New("the rules are not sorted and unique")
	}
	return nil
}

func checkUsage(usage []string, class string) error {
	if !sortedUnique(usage) {
		return errors.New("the usage flags are not sorted and unique")
	}
	for _, u := range usage {
		if !slices.Contains(usageFlags(class), u) {
			return fmt.Errorf("%.20q is not a usage flag of such a key", u)
		}
	}
	return nil
}

var wrappingKeyName = regexp.MustCompile(`^[a-z0-9-]{1,31}:[a-z0-9]{1,32}$`)

func (k Key) checkWrapped() error {
	if n := len(k.Wrapped); k.WrappingKey != "" {
		if !wrappingKeyName.MatchString(k.WrappingKey) || k.Class != ClassPrivate || k.Domain != "" || n < MinWrapped || n > MaxWrapped {
			return fmt.Errorf("a wrapping key has a family and a name, and wraps only private keys without a domain, in %d to %d bytes", MinWrapped, MaxWrapped)
		}
		return nil
	}
	if n := len(k.Wrapped); n < MinWrapped || n > MaxWrapped || n%8 != 0 {
		return fmt.Errorf("the wrapped key has %d bytes; RFC 5649 gives multiples of 8, and allowed are %d to %d",
			n, MinWrapped, MaxWrapped)
	}
	if k.Domain != "" && (k.Class != ClassPrivate || checkHex(k.Domain, 16) != nil) {
		return errors.New("only a private key has a domain, whose check value is 16 bytes in hexadecimal")
	}
	return nil
}

func (k Key) checkUnwrapped(scheme string) error {
	switch {
	case !blank(k.Wrapped) || k.Domain != "":
		return errors.New("no key material travels in such a package, and there is some all the same")
	case scheme == SchemeAttributes:
	case k.Class != ClassPrivate || len(k.Certificates) == 0:
		return errors.New("only certificates of private keys travel in such a package, and it has none")
	}
	return nil
}

func (k Key) checkClass(version int) error {
	switch k.Class {
	case ClassPrivate:
		return k.checkPrivate(version)
	case ClassSecret:
		return k.checkSecret(version)
	}
	return fmt.Errorf("%.20q is not a class of keys that travel", k.Class)
}

func (k Key) checkPrivate(version int) error {
	if len(k.Check) > 0 {
		return errors.New("a private key has no check value")
	}
	if err := k.checkPublic(version); err != nil {
		return err
	}
	if err := checkSubject(k.Subject); err != nil {
		return err
	}
	if k.PublicObject != nil {
		if err := k.PublicObject.validate(); err != nil {
			return fmt.Errorf("the public key object: %w", err)
		}
	}
	if len(k.Certificates) > MaxCertificates {
		return fmt.Errorf("it has %d certificates, more than the %d allowed", len(k.Certificates), MaxCertificates)
	}
	for i, c := range k.Certificates {
		if err := c.validate(version); err != nil {
			return fmt.Errorf("certificate %d: %w", i+1, err)
		}
	}
	return nil
}

func (p PublicObject) validate() error {
	for _, err := range []error{checkUsage(p.Usage, ""), p.Exact.validate(), checkSubject(p.Subject), checkDates(p.StartDate, p.EndDate), checkRules(p.Rules)} {
		if err != nil {
			return err
		}
	}
	return nil
}

func checkSubject(der []byte) error {
	var name pkix.RDNSequence
	if len(der) == 0 {
		return nil
	}
	if rest, err := asn1.Unmarshal(der, &name); err != nil || len(rest) > 0 || len(der) > MaxSubject {
		return fmt.Errorf("the subject is not the DER of a name, or longer than %d bytes", MaxSubject)
	}
	return nil
}

// validate leaves it to the programs of version 2 what they make of a certificate: many of old authorities are not as
// crypto/x509 wants them.
func (c Certificate) validate(version int) error {
	if err := checkText(c.Label, MaxLabel); err != nil {
		return fmt.Errorf("the label %w", err)
	}
	if len(c.DER) > MaxCertificate {
		return fmt.Errorf("it has %d bytes, more than the %d allowed", len(c.DER), MaxCertificate)
	}
	if version >= 2 {
		var any asn1.RawValue
		if rest, err := asn1.Unmarshal(c.DER, &any); err != nil || len(rest) > 0 || any.Tag != asn1.TagSequence {
			return errors.New("it is not one SEQUENCE in DER")
		}
		return c.Exact.validate()
	}
	_, err := x509.ParseCertificate(c.DER)
	return err
}

// checkPublic checks that Public is the one DER encoding of a public key of the stated type and size. Were a second
// encoding let through, the same key could have two fingerprints.
func (k Key) checkPublic(version int) error {
	if len(k.Public) > MaxPublic {
		return fmt.Errorf("the public key has %d bytes, more than the %d allowed", len(k.Public), MaxPublic)
	}
	public, err := pubkey.Parse(k.Public)
	if err != nil {
		return fmt.Errorf("the public key: %w", err)
	}
	switch {
	case public.Type == TypeRSA && (public.Bits < MinRSABits || public.Bits > MaxRSABits):
		return fmt.Errorf("an RSA key of %d bits; allowed are %d to %d", public.Bits, MinRSABits, MaxRSABits)
	case version < 2 && public.Type == TypeRSA && public.LargeExponent():
		return errors.New("an RSA key with an exponent of more than 31 bits")
	case version < 2 && public.Type == TypeEC && !slices.Contains([]string{CurveP256, CurveP384, CurveP521}, public.Curve):
		return fmt.Errorf("an EC key on %s; allowed are P-256, P-384 and P-521", public.Curve)
	case version < 3 && pubkey.IsMLDSA(public.Type):
		return errors.New("ML-DSA keys need version 3")
	case public.Type == pubkey.X25519:
		return errors.New("an X25519 key cannot sign, so no other node could prove that it has the key")
	case public.Type != k.Type || public.Bits != k.Bits || public.Curve != k.Curve:
		return fmt.Errorf("the public key (type %s, bits %d, curve %q) is not what the key is said to be "+
			"(type %.20s, bits %d, curve %.20q)",
			public.Type, public.Bits, public.Curve, k.Type, k.Bits, k.Curve)
	}
	return nil
}

// checkSizes are the bytes of a check value, by the type of the key; version 2 has more types, and generic secrets that are too
// short for HMAC-SHA-256 in some modules.
var checkSizes = map[string][]int{
	TypeAES: {cmacSize}, TypeGeneric: {hmacSize, 20, 16}, TypeDES3: {8}, TypeHMACMD5: {16}, TypeHMACSHA1: {20},
	TypeHMACSHA224: {28}, TypeHMACSHA256: {32}, TypeHMACSHA384: {48}, TypeHMACSHA512: {64},
}

// isCheckSize reports whether some type of key has check values of n bytes.
func isCheckSize(n int) bool {
	for _, sizes := range checkSizes {
		if slices.Contains(sizes, n) {
			return true
		}
	}
	return false
}

func (k Key) checkSecret(version int) error {
	sizes, known := checkSizes[k.Type]
	sizes = slices.Concat(sizes, checkSizes[TypeGeneric]) // for a key that cannot compute the MAC of its type
	if version < 2 {
		known, sizes = k.Type == TypeAES || k.Type == TypeGeneric, sizes[:min(len(sizes), 1)]
	}
	switch {
	case len(k.Public) > 0 || len(k.Subject) > 0 || k.PublicObject != nil || len(k.Certificates) > 0 || k.Curve != "" || len(k.Params) > 0:
		return errors.New("a secret key has no public key, subject, certificate or curve")
	case !known:
		return fmt.Errorf("%.20q is not a type of secret keys", k.Type)
	case !slices.Contains(sizes, len(k.Check)):
		return fmt.Errorf("the check value of a key of the type %s cannot have %d bytes", k.Type, len(k.Check))
	case bytes.Equal(k.Check, make([]byte, len(k.Check))):
		return errors.New("the check value is all zero, so it was never computed")
	case blank(k.Wrapped): // only its attributes travel
		return nil
	}
	// The value is between size-7 and size bytes long: RFC 5649 fills it up and adds 8.
	size := len(k.Wrapped) - 8
	switch {
	case k.Type == TypeAES && size != 16 && size != 24 && size != 32:
		return fmt.Errorf("no AES key has %d bytes when it is wrapped", len(k.Wrapped))
	case size > MaxSecret:
		return fmt.Errorf("a secret key of more than %d bytes", MaxSecret)
	case k.Bits != 0 && (k.Bits%8 != 0 || k.Bits/8 > size || k.Bits/8 <= size-8):
		return fmt.Errorf("a key of %d bits does not have %d bytes when it is wrapped", k.Bits, len(k.Wrapped))
	case k.Type == TypeAES && k.Bits != 0 && k.Bits/8 != size:
		return fmt.Errorf("an AES key cannot have %d bits", k.Bits)
	}
	return nil
}

// Version is the lowest version of the format that can say all of the certificate.
func (c Certificate) Version() int {
	if c.Exact != nil || c.validate(1) != nil {
		return 2
	}
	return 1
}
