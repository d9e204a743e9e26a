// This file turns the raw objects of a token (object, in p11/objects.go) into the list that the daemon gets (hsm.Objects). Each
// private key is joined with its public key object and its certificates, and attribute bytes are decoded into Go values. It makes
// no PKCS#11 call.

package tokens

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// assemble returns the list for some objects, as if the token had no others.
func (w *Worker) assemble(objects p11.ObjectMap) hsm.Objects {
	reply, hasDomain := w.summarize(objects)
	reply.Keys, reply.Certificates = w.keysOf(objects, hasDomain)
	return reply
}

// summarize returns the parts of the list other than keys and certificates: the data objects, and the counts of objects that
// cannot be listed. It also reports whether the token has a domain key (transfer/domain.go).
func (w *Worker) summarize(objects p11.ObjectMap) (reply hsm.Objects, hasDomain bool) {
	reply.Unkept = hsm.Unkept{Usages: w.Profile.NoUsages, Dates: w.Profile.NoDates, Data: w.Profile.NoData}
	var data []pkcs11.ObjectHandle
	for h, o := range objects {
		hasDomain = hasDomain || o.IsDomainKey()
		switch {
		case o.Unidentified:
			reply.Unsupported++
		case o.Incomplete:
			reply.Loose++
			if o.ReadFailed {
				reply.Unread++
			}
		case IsData(o):
			data = append(data, h)
		}
	}

	slices.Sort(data)
	for _, h := range data {
		reply.Data = append(reply.Data, DataOf(objects[h]))
	}
	return reply, hasDomain
}

// keysOf returns the keys and the certificates, each sorted by handle. A public key object or certificate belongs to a private key
// if it has the same CKA_ID and the same public key.
func (w *Worker) keysOf(objects p11.ObjectMap, hasDomain bool) ([]hsm.Key, []hsm.Certificate) {
	var reply hsm.Objects
	public := make(map[string][]p11.Object, len(objects)/2)
	certs := map[string][]p11.Object{}
	var keys []pkcs11.ObjectHandle
	for _, h := range slices.Sorted(maps.Keys(objects)) {
		switch o := objects[h]; {
		case o.Incomplete:
		case o.IsKey():
			keys = append(keys, h)
		case o.Class == pkcs11.CKO_PUBLIC_KEY:
			group := groupKey(o)
			public[group] = append(public[group], o)
		case o.Class == pkcs11.CKO_CERTIFICATE && len(o.Values[pkcs11.CKA_VALUE]) > 0:
			group := groupKey(o)
			certs[group] = append(certs[group], o)
			reply.Certificates = append(reply.Certificates, hsm.Certificate{
				Ref: w.Ref(h), ID: o.Values[pkcs11.CKA_ID], Label: p11.LabelOf(o), DER: o.Values[pkcs11.CKA_VALUE], Kept: p11.InFile(h)})
		}
	}

	reply.Keys = make([]hsm.Key, len(keys))
	var withOtherID map[string][]p11.Object
	for i, h := range keys {
		o := objects[h]
		group := groupKey(o)
		own := public[group]
		if len(own) == 0 && len(o.Public) > 0 {
			if withOtherID == nil {
				withOtherID = publicKeysWithOtherID(objects)
			}
			own = withOtherID[string(o.Public)]
		}

		reply.Keys[i] = w.describeKey(h, o, own, certs[group])
		k := &reply.Keys[i]
		if hasDomain && o.Protected() {
			_, generatedHere := w.GeneratedInDomain.Load(string(k.Public))
			k.Protected = true
			k.Born = generatedHere && len(k.Public) > 0
		}
	}

	markKeysKnownByName(reply.Keys)
	return reply.Keys, reply.Certificates
}

// publicKeysWithOtherID returns the public key objects whose ID no private or secret key has, by SubjectPublicKeyInfo. Some
// programs give each half of a pair its own ID. Of several objects for one public key, it returns that with the lowest ID.
func publicKeysWithOtherID(v p11.ObjectMap) map[string][]p11.Object {
	taken := map[string]bool{}
	list := map[string][]p11.Object{}
	for _, o := range v {
		if o.IsKey() {
			taken[string(o.Values[pkcs11.CKA_ID])] = true
		}
	}

	for _, o := range v {
		if id := o.Values[pkcs11.CKA_ID]; o.Class == pkcs11.CKO_PUBLIC_KEY && !o.Incomplete && (len(id) == 0 || !taken[string(id)]) {
			if first := list[string(o.Public)]; len(first) == 0 || bytes.Compare(id, first[0].Values[pkcs11.CKA_ID]) < 0 {
				list[string(o.Public)] = []p11.Object{o}
			}
		}
	}
	return list
}

// groupKey is a map key that is equal for a private key and the objects that belong to it: those with its CKA_ID and public key.
func groupKey(o p11.Object) string {
	return string(o.Public) + "\x00" + string(o.Values[pkcs11.CKA_ID])
}

// markKeysKnownByName marks as unverified (hsm.UnverifiedReason) the keys that have neither a public key nor a check value, so that only
// their ID and label identify them. Those that also agree in class, type, ID and label are twins, and are numbered.
func markKeysKnownByName(keys []hsm.Key) {
	type names struct{ class, kind, id, label string }
	twins := map[names][]*hsm.Key{}
	for i := range keys {
		if k := &keys[i]; len(k.Public)+len(k.Check) == 0 {
			n := names{string(k.Class), k.NameType(), string(k.ID), k.Label}
			twins[n] = append(twins[n], k)
		}
	}

	for _, all := range twins {
		for i, k := range all {
			k.Twin = i
			switch {
			case k.Unverified.Code != 0 && k.Unverified.Code != hsm.UnverifiedNames:
			case len(all) > 1:
				k.Unverified.Code = hsm.UnverifiedTwins
			default:
				k.Unverified.Code = hsm.UnverifiedNames
			}
		}
	}
}

// describeKey describes a private or secret key, given the public key objects and certificates that belong to it.
func (w *Worker) describeKey(h pkcs11.ObjectHandle, o p11.Object, public, certs []p11.Object) hsm.Key {
	k := hsm.Key{
		Ref: w.Ref(h), Class: hsm.PrivateKey, ID: o.Values[pkcs11.CKA_ID], Label: p11.LabelOf(o), Check: o.CheckValue,
		Usage: UsagesOf(o), Sensitive: o.Bool(pkcs11.CKA_SENSITIVE), Extractable: o.Bool(pkcs11.CKA_EXTRACTABLE),
		AlwaysAuth: o.Bool(pkcs11.CKA_ALWAYS_AUTHENTICATE), WrapTrusted: o.Bool(pkcs11.CKA_WRAP_WITH_TRUSTED),
		Local: o.Bool(pkcs11.CKA_LOCAL), Subject: o.Values[pkcs11.CKA_SUBJECT],
		Start: date(o.Values[pkcs11.CKA_START_DATE]), End: date(o.Values[pkcs11.CKA_END_DATE]),
		Mechanisms: p11.ParseMechanisms(o.Values[pkcs11.CKA_ALLOWED_MECHANISMS]), Rules: RulesOf(o),
		Templates: len(o.Values[pkcs11.CKA_WRAP_TEMPLATE])+len(o.Values[pkcs11.CKA_UNWRAP_TEMPLATE])+len(o.Values[p11.AttrDeriveTemplate]) > 0,
	}
	kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE)
	k.Type = TypeNameOf(o)
	if w.Profile.Terse && !restrictsMechanisms(k) {
		k.Mechanisms = nil
	}

	if o.Class == pkcs11.CKO_SECRET_KEY {
		k.Class = hsm.SecretKey
		if n, ok := o.Ulong(pkcs11.CKA_VALUE_LEN); ok {
			k.Bits = int(8 * n)
			k.Filled = w.Profile.Fills && n%8 != 0 && n > hmacBlock
		}
		return k
	}

	if kt == pkcs11.CKK_EC {
		params := o.Values[pkcs11.CKA_EC_PARAMS]
		if k.Curve = curveName(params); !bytes.Equal(params, pubkey.Params(k.Curve)) {
			k.Params = params
		}
	}

	k.Public = o.Public
	k.Unverified = o.Unverified
	k.NoWrap = k.Type == pubkey.Ed25519 && w.Profile.NoEdwards
	for _, p := range public { // the first label in the alphabet wins, since the order of objects changes
		if k.PublicObject && p11.LabelOf(p) >= k.PublicStored.Label {
			continue
		}
		if params := p.Values[pkcs11.CKA_EC_PARAMS]; k.Type == pubkey.Ed25519 && !bytes.Equal(params, p11.Edwards25519) {
			k.Params = params
		}
		k.PublicObject = true
		k.PublicUsage = UsagesOf(p)
		k.PublicStored = hsm.Stored{ID: p.Values[pkcs11.CKA_ID], Label: p11.LabelOf(p), Subject: p.Values[pkcs11.CKA_SUBJECT],
			// It is normal for a public key not to be private.
			Start: date(p.Values[pkcs11.CKA_START_DATE]), End: date(p.Values[pkcs11.CKA_END_DATE]), Rules: RulesOf(p) &^ hsm.NotPrivate}
	}

	// The YubiHSM's module shows these rules for every key. Nobody has asked for them if the key was generated there.
	if w.Profile.Terse && k.Local {
		k.Rules &^= ConstantRules
		k.PublicStored.Rules &^= ConstantRules
	}

	for _, c := range certs {
		if l := p11.LabelOf(c); k.Alias == "" || (l != "" && l < k.Alias) {
			k.Alias = l
		}
	}

	if len(o.Values[pkcs11.CKA_MODULUS]) > 0 {
		k.Bits = new(big.Int).SetBytes(o.Values[pkcs11.CKA_MODULUS]).BitLen()
	} else if o.HidesModulus() && o.Public != nil {
		if public, err := pubkey.Parse(o.Public); err == nil {
			k.Bits = public.Bits
		}
	}
	return k
}

// restrictsMechanisms reports whether CKA_ALLOWED_MECHANISMS forbids something that the key's usages allow. Yubico's module lists
// mechanisms for each key, but can restrict only the padding of RSA.
func restrictsMechanisms(k hsm.Key) bool {
	lacks := func(u hsm.Usage, a, b uint32) bool {
		return k.Usage&u != 0 && !(slices.Contains(k.Mechanisms, a) && slices.Contains(k.Mechanisms, b))
	}
	return k.Type == pubkey.RSA &&
		(lacks(hsm.UseSign, pkcs11.CKM_SHA256_RSA_PKCS, pkcs11.CKM_RSA_PKCS_PSS) || lacks(hsm.UseDecrypt, pkcs11.CKM_RSA_PKCS, pkcs11.CKM_RSA_PKCS_OAEP))
}

// RulesOf returns the rules of an object: which of CKA_PRIVATE, CKA_COPYABLE, CKA_DESTROYABLE and CKA_MODIFIABLE are false. An
// attribute that the module does not show is no rule.
func RulesOf(o p11.Object) hsm.Rules {
	var r hsm.Rules
	for _, a := range p11.RuleAttributes {
		if v := o.Values[a.Attribute]; len(v) == 1 && v[0] == 0 {
			r |= a.Rule
		}
	}
	return r
}

func UsagesOf(o p11.Object) hsm.Usage {
	var u hsm.Usage
	for _, a := range p11.UsageAttributes {
		if o.Bool(a.Attribute) {
			u |= a.Use
		}
	}
	return u
}

// TypeNameOf returns the type of a key as hsm.Key.Type spells it.
func TypeNameOf(o p11.Object) string {
	kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE)
	return cmp.Or(o.MLDSAType(), typeName(kt, o.Values[pkcs11.CKA_EC_PARAMS]))
}

func typeName(kt uint, params []byte) string {
	switch kt {
	case pkcs11.CKK_RSA:
		return "RSA"
	case pkcs11.CKK_EC:
		return "EC"
	case p11.KeyTypeEdwards, p11.KeyTypeMontgomery: // modules confuse these two types
		return cmp.Or(pubkey.EdwardsOf(params), "EC "+curveName(params))
	}
	if t, known := SecretTypeOf(kt); known {
		return t.name
	}
	return fmt.Sprintf("0x%X", kt)
}

func curveName(params []byte) string {
	return cmp.Or(pubkey.CurveOf(params), hex.EncodeToString(params))
}

// date reads a CK_DATE: eight digits. Anything else counts as absent.
func date(b []byte) time.Time {
	if len(b) == 0 {
		return time.Time{}
	}
	t, err := time.Parse("20060102", string(b))
	if err != nil {
		return time.Time{}
	}
	return t
}
