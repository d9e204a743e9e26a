package hsm

import (
	"strings"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// A foreignType is a type of private keys that this program can list, and neither identify nor copy.
type foreignType struct {
	name string
	why  string // %s is the name
}

// Reasons why keys cannot be copied.
const (
	whyStateful   = "a copy of an %s key would use its one-time signatures again, which allows forgery"
	whyUnknown    = "Keyferry cannot identify or test %s keys" + backUpYourself
	whyUnverified = "Keyferry does not test %s signatures, so no other node could prove that it has the key" + backUpYourself
	whyNoSigning  = "an %s key cannot sign, so no other node could prove that it has the key" + backUpYourself

	backUpYourself = "; back up such keys with the tools of your HSM"
)

// NumberedMLDSA is the Key.Type of an ML-DSA key whose parameter set is unknown. Programs before protocol 4 give it to all of them.
const NumberedMLDSA = "0x4A"

// foreignTypes is indexed by Key.Type, which stays a number because it is part of the fingerprint of such keys.
var foreignTypes = map[string]foreignType{
	"0x1": {"DSA", whyUnknown}, "0x2": {"Diffie-Hellman", whyUnknown}, "0x4": {"X9.42 Diffie-Hellman", whyUnknown}, "0x30": {"GOST R 34.10", whyUnknown},
	"0x46": {"HSS/LMS", whyStateful}, "0x47": {"XMSS", whyStateful}, "0x48": {"XMSS-MT", whyStateful},
	"0x49": {"ML-KEM", whyNoSigning}, "0x4B": {"SLH-DSA", whyUnverified},
	"EC 06032b6571": {"Ed448", whyUnverified}, "EC 130a65647761726473343438": {"Ed448", whyUnverified}, // by object identifier, and by name
	"EC 06032b656f": {"X448", whyNoSigning}, "EC 13086375727665343438": {"X448", whyNoSigning},
	"EC 06092b06010401da470f01": {"X25519", whyNoSigning}, // by the object identifier of GnuPG, as NSS has it
	NumberedMLDSA:               {"ML-DSA", "its HSM does not tell the parameter set of this %s key (CKA_PARAMETER_SET)" + backUpYourself},
}

// foreign finds the type of a key among the foreignTypes. Some modules give keys on Edwards and Montgomery curves the type EC.
func (k Key) foreign() (foreignType, bool) {
	t, named := foreignTypes[strings.TrimSpace(k.Type+" "+k.Curve)]
	if !named {
		t, named = foreignTypes[k.Type]
	}
	return t, named
}

// Unsupported returns why no private key of this type can be copied, however it was created. It is empty for other keys.
func (k Key) Unsupported() string {
	t, named := k.foreign()
	switch {
	case k.Class != PrivateKey:
	case named:
		return strings.Replace(t.why, "%s", t.name, 1)
	case strings.HasPrefix(k.Type, "0x") || strings.HasPrefix(k.Type, "EC "):
		return strings.Replace(whyUnknown, "%s", k.Type, 1)
	}
	return ""
}

// NameType returns the type in the fingerprint of a key that only its names identify. It stays the same when support for a type is added.
func (k Key) NameType() string {
	if pubkey.IsMLDSA(k.Type) {
		return NumberedMLDSA
	}
	return k.Type
}
