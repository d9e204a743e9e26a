package hsm

import "strings"

// A foreignType is a type of private keys that this program can list, and neither identify nor copy.
type foreignType struct {
	name     string
	stateful bool // each signature uses up a part of the key
}

// foreignTypes are by Key.Type, which stays a number because it is part of the fingerprint of such keys.
var foreignTypes = map[string]foreignType{
	"0x1": {name: "DSA"}, "0x2": {name: "Diffie-Hellman"}, "0x4": {name: "X9.42 Diffie-Hellman"}, "0x30": {name: "GOST R 34.10"},
	"0x46": {"HSS/LMS", true}, "0x47": {"XMSS", true}, "0x48": {"XMSS-MT", true},
	"0x49": {name: "ML-KEM"}, "0x4A": {name: "ML-DSA"}, "0x4B": {name: "SLH-DSA"},
	"EC 06032b6571": {name: "Ed448"}, "EC 130a65647761726473343438": {name: "Ed448"}, // by object identifier, and by name
	"EC 06032b656f": {name: "X448"}, "EC 13086375727665343438": {name: "X448"},
}

// Unsupported says why no private key of this type can be copied, however it was created. It is empty for other keys.
func (k Key) Unsupported() string {
	t, named := foreignTypes[k.Type]
	switch {
	case k.Class != PrivateKey:
	case t.stateful:
		return "a copy of an " + t.name + " key would use its one-time signatures again, which allows forgery"
	case named || strings.HasPrefix(k.Type, "0x") || strings.HasPrefix(k.Type, "EC "):
		return "Keyferry cannot identify or test " + k.Kind() + " keys; back them up with the tools of your HSM"
	}
	return ""
}
