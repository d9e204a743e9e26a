package restoreflow

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// The plan comes before the first token, so no key can be tried yet. This file compares the types of the keys with the mechanisms that
// their modules list.

// mechanismsOf has the mechanisms that create a key of a type and sign with it, as hsm.Probe writes them.
var mechanismsOf = map[string][]string{
	pubkey.RSA:     {"0x0", "0x1"},       // CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_RSA_PKCS
	pubkey.EC:      {"0x1040", "0x1041"}, // CKM_EC_KEY_PAIR_GEN, CKM_ECDSA
	pubkey.Ed25519: {"0x1055", "0x1057"}, // CKM_EC_EDWARDS_KEY_PAIR_GEN, CKM_EDDSA
	pubkey.MLDSA44: {"0x1C", "0x1D"},     // CKM_ML_DSA_KEY_PAIR_GEN, CKM_ML_DSA
	pubkey.MLDSA65: {"0x1C", "0x1D"},
	pubkey.MLDSA87: {"0x1C", "0x1D"},
}

// plannedTypes has the names of the keys that a plan imports, by module and type.
type plannedTypes map[string]map[string][]string

// add takes a kind of key such as "RSA 4096".
func (t plannedTypes) add(module, kind, name string) {
	typ, _, _ := strings.Cut(kind, " ")
	if mechanismsOf[typ] == nil {
		return
	}
	if t[module] == nil {
		t[module] = map[string][]string{}
	}
	t[module][typ] = append(t[module][typ], name)
}

// warnOfTypes warns of the keys that their module is not expected to take.
func (f *Flow) warnOfTypes(ctx context.Context, p *Plan, planned plannedTypes) {
	for _, module := range slices.Sorted(maps.Keys(planned)) {
		mod, err := f.node.Module(module)
		if err != nil { // the plan asks for that module
			continue
		}

		listed, err := listedMechanisms(ctx, mod)
		if err != nil || len(listed) == 0 {
			p.warn("Module %s does not say which types of keys it takes before it has a token. The restore names each key that it refuses.", module)
			continue
		}

		for _, typ := range slices.Sorted(maps.Keys(planned[module])) {
			if !slices.ContainsFunc(mechanismsOf[typ], func(m string) bool { return slices.Contains(listed, m) }) {
				p.warn("Module %s lists no mechanism for %s keys, so it will probably refuse %s. Use an HSM that has this type.",
					module, typ, text.Some(slices.Sorted(slices.Values(planned[module][typ])), shownKeys))
			}
		}
	}
}

func listedMechanisms(ctx context.Context, mod *hsm.Module) (listed []string, err error) {
	probe, err := mod.Probe(ctx)
	for _, token := range probe.Tokens {
		listed = append(listed, token.Mechanisms...)
	}
	return listed, err
}
