package hsm

import "slices"

// A scheme defines how keys are wrapped in transit: an AES-256 package key wraps each key by RFC 5649, and the scheme says how the
// package key is wrapped for each receiver. See DESIGN.md.
const (
	// Scheme wraps the package key under a key that ECDH gives (P-521, ephemeral key of the source, static transport key of the
	// receiver), passed through a key derivation inside the token (AES-CBC over a 32-byte context).
	Scheme = "ecdh-p521+aes-cbc-kdf+rfc5649"
	// SchemeRSA wraps it for the receiver's RSA key by RSA-OAEP with SHA-256. It is for HSMs that cannot derive such a key.
	SchemeRSA = "rsa-oaep-sha256+rfc5649"
	// SchemeWhole is SchemeRSA with a separate package key for each key, which CKM_RSA_AES_KEY_WRAP creates. It is for HSMs that
	// wrap keys in no other way, and for one receiver. Every HSM that receives by SchemeRSA can open it.
	SchemeWhole = "rsa-aes-key-wrap"
)

// Temporary is the label of temporary objects, and the beginning of their CKA_ID. Some tokens store them.
const Temporary = "keyferry:temporary"

// Schemes returns all schemes in order of preference.
func Schemes() []string { return []string{Scheme, SchemeRSA, SchemeWhole} }

// TransportScheme returns the scheme for which a receiver publishes its transport key.
func TransportScheme(scheme string) string {
	if scheme == SchemeWhole {
		return SchemeRSA
	}
	return scheme
}

// schemeTests are the tests of which one has to succeed, by scheme and direction.
var schemeTests = map[string]map[string][]string{
	OnlySend:    {Scheme: {AgreeInside}, SchemeRSA: {WrapForRSA}, SchemeWhole: {WrapWhole}},
	OnlyReceive: {Scheme: {AgreeInside}, SchemeRSA: {WrapForRSA, WrapWhole}, SchemeWhole: {WrapForRSA, WrapWhole}},
}

// Names of the self-tests that schemes depend on.
const (
	AgreeInside = "agree on keys inside the token"
	WrapForRSA  = "wrap by RSA-OAEP with SHA-256"
	WrapWhole   = "wrap by RSA and AES in one step"
)

// SchemesOf returns the schemes that a token can use in one direction, OnlySend or OnlyReceive, according to a self-test.
func SchemesOf(tested []Ability, way string) []string {
	return slices.DeleteFunc(Schemes(), func(scheme string) bool {
		return !slices.ContainsFunc(tested, func(a Ability) bool {
			return slices.Contains(schemeTests[way][scheme], a.Name) && (a.OK || a.Only == way)
		})
	})
}

// CommonScheme returns the first scheme by which one token can send and another can receive, or "".
func CommonScheme(sends, receives []string) string {
	for _, scheme := range Schemes() {
		if slices.Contains(sends, scheme) && slices.Contains(receives, scheme) {
			return scheme
		}
	}
	return ""
}
