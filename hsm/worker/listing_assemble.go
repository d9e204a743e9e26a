package worker

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// A listing is assembled from objects: each key with its public key objects and certificates.

// assemble lists some objects as if they were all.
func (w *worker) assemble(objects objectMap) hsm.Objects {
	reply, hasDomain := w.summarize(objects)
	reply.Keys, reply.Certificates = w.keysOf(objects, hasDomain)
	return reply
}

// summarize returns a listing without keys and certificates, and reports whether there is a domain key.
func (w *worker) summarize(objects objectMap) (reply hsm.Objects, hasDomain bool) {
	reply.Unkept = hsm.Unkept{Usages: w.profile.NoUsages, Dates: w.profile.NoDates, Data: w.profile.NoData}
	var data []pkcs11.ObjectHandle
	for h, o := range objects {
		hasDomain = hasDomain || o.isDomainKey()
		switch {
		case o.unidentified:
			reply.Unsupported++
		case o.incomplete:
			reply.Loose++
			if o.readFailed {
				reply.Unread++
			}
		case isData(o):
			data = append(data, h)
		}
	}
	slices.Sort(data)
	for _, h := range data {
		reply.Data = append(reply.Data, dataOf(objects[h]))
	}
	return reply, hasDomain
}

// keysOf lists certificates and keys by handle. What stands beside a key are the objects with its CKA_ID that have its public key.
func (w *worker) keysOf(objects objectMap, hasDomain bool) ([]hsm.Key, []hsm.Certificate) {
	var reply hsm.Objects
	public, certs := make(map[string][]object, len(objects)/2), map[string][]object{}
	var keys []pkcs11.ObjectHandle
	for _, h := range slices.Sorted(maps.Keys(objects)) {
		switch o := objects[h]; {
		case o.incomplete:
		case o.isKey():
			keys = append(keys, h)
		case o.class == pkcs11.CKO_PUBLIC_KEY:
			group := groupKey(o)
			public[group] = append(public[group], o)
		case o.class == pkcs11.CKO_CERTIFICATE && len(o.values[pkcs11.CKA_VALUE]) > 0:
			group := groupKey(o)
			certs[group] = append(certs[group], o)
			reply.Certificates = append(reply.Certificates, hsm.Certificate{
				Ref: w.ref(h), ID: o.values[pkcs11.CKA_ID], Label: label(o), DER: o.values[pkcs11.CKA_VALUE], Kept: inFile(h)})
		}
	}
	reply.Keys = make([]hsm.Key, len(keys))
	var withOtherID map[string][]object
	for i, h := range keys {
		o := objects[h]
		group := groupKey(o)
		own := public[group]
		if len(own) == 0 && len(o.public) > 0 {
			if withOtherID == nil {
				withOtherID = objects.publicKeysWithOtherID()
			}
			own = withOtherID[string(o.public)]
		}
		reply.Keys[i] = w.describeKey(h, o, own, certs[group])
		if k := &reply.Keys[i]; hasDomain && o.protected() {
			_, generatedHere := w.generatedInDomain.Load(string(k.Public))
			k.Protected, k.Born = true, generatedHere && len(k.Public) > 0
		}
	}
	markKeysKnownByName(reply.Keys)
	return reply.Keys, reply.Certificates
}

// publicKeysWithOtherID returns, by public key, the public key objects with an ID that no key has. Some programs give each half of a pair its own ID.
func (v objectMap) publicKeysWithOtherID() map[string][]object {
	taken, list := map[string]bool{}, map[string][]object{}
	for _, o := range v {
		if o.isKey() {
			taken[string(o.values[pkcs11.CKA_ID])] = true
		}
	}
	for _, o := range v {
		if id := o.values[pkcs11.CKA_ID]; o.class == pkcs11.CKO_PUBLIC_KEY && !o.incomplete && (len(id) == 0 || !taken[string(id)]) {
			if first := list[string(o.public)]; len(first) == 0 || bytes.Compare(id, first[0].values[pkcs11.CKA_ID]) < 0 {
				list[string(o.public)] = []object{o}
			}
		}
	}
	return list
}

// groupKey is equal for a private key and what belongs to it: both have one CKA_ID and one public key.
func groupKey(o object) string { return string(o.public) + "\x00" + string(o.values[pkcs11.CKA_ID]) }

// markKeysKnownByName finds the keys that only their names tell apart, and numbers those that have all names in common.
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
			case k.Doubt.Code != 0 && k.Doubt.Code != hsm.DoubtNames:
			case len(all) > 1:
				k.Doubt.Code = hsm.DoubtTwins
			default:
				k.Doubt.Code = hsm.DoubtNames
			}
		}
	}
}

func (w *worker) describeKey(h pkcs11.ObjectHandle, o object, public, certs []object) hsm.Key {
	k := hsm.Key{
		Ref: w.ref(h), Class: hsm.PrivateKey, ID: o.values[pkcs11.CKA_ID], Label: label(o), Check: o.checkValue,
		Usage: usage(o), Sensitive: o.bool(pkcs11.CKA_SENSITIVE), Extractable: o.bool(pkcs11.CKA_EXTRACTABLE),
		AlwaysAuth: o.bool(pkcs11.CKA_ALWAYS_AUTHENTICATE), WrapTrusted: o.bool(pkcs11.CKA_WRAP_WITH_TRUSTED),
		Local: o.bool(pkcs11.CKA_LOCAL), Subject: o.values[pkcs11.CKA_SUBJECT],
		Start: date(o.values[pkcs11.CKA_START_DATE]), End: date(o.values[pkcs11.CKA_END_DATE]),
		Mechanisms: mechanisms(o.values[pkcs11.CKA_ALLOWED_MECHANISMS]), Rules: rulesOf(o),
		Templates: len(o.values[pkcs11.CKA_WRAP_TEMPLATE])+len(o.values[pkcs11.CKA_UNWRAP_TEMPLATE])+len(o.values[attrDeriveTemplate]) > 0,
	}
	kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE)
	k.Type = o.typeName()
	if w.profile.Terse && !restrictsMechanisms(k) {
		k.Mechanisms = nil
	}
	if o.class == pkcs11.CKO_SECRET_KEY {
		k.Class = hsm.SecretKey
		if n, ok := o.ulong(pkcs11.CKA_VALUE_LEN); ok {
			k.Bits, k.Filled = int(8*n), w.profile.Fills && n%8 != 0 && n > hmacBlock
		}
		return k
	}
	if kt == pkcs11.CKK_EC {
		params := o.values[pkcs11.CKA_EC_PARAMS]
		if k.Curve = curveName(params); !bytes.Equal(params, pubkey.Params(k.Curve)) {
			k.Params = params
		}
	}
	k.Public, k.Doubt = o.public, o.doubt
	k.NoWrap = k.Type == pubkey.Ed25519 && w.profile.NoEdwards
	for _, p := range public { // the first in the alphabet counts, since the order of objects changes
		if k.PublicObject && label(p) >= k.PublicStored.Label {
			continue
		}
		if params := p.values[pkcs11.CKA_EC_PARAMS]; k.Type == pubkey.Ed25519 && !bytes.Equal(params, edwards25519) {
			k.Params = params
		}
		k.PublicObject, k.PublicUsage = true, usage(p)
		k.PublicStored = hsm.Stored{ID: p.values[pkcs11.CKA_ID], Label: label(p), Subject: p.values[pkcs11.CKA_SUBJECT],
			Start: date(p.values[pkcs11.CKA_START_DATE]), End: date(p.values[pkcs11.CKA_END_DATE]), Rules: rulesOf(p) &^ hsm.NotPrivate} // public keys are not
	}
	if w.profile.Terse && k.Local { // the module says so of each key, and nobody has asked for it
		k.Rules &^= constantRules
		k.PublicStored.Rules &^= constantRules
	}
	for _, c := range certs {
		if l := label(c); k.Alias == "" || l != "" && l < k.Alias {
			k.Alias = l
		}
	}
	if len(o.values[pkcs11.CKA_MODULUS]) > 0 {
		k.Bits = new(big.Int).SetBytes(o.values[pkcs11.CKA_MODULUS]).BitLen()
	} else if o.hidesModulus() && o.public != nil {
		if public, err := pubkey.Parse(o.public); err == nil {
			k.Bits = public.Bits
		}
	}
	return k
}

// restrictsMechanisms reports whether the mechanisms of a key say more than its usages. Yubico's module lists them for each key, but can restrict
// only the padding of RSA.
func restrictsMechanisms(k hsm.Key) bool {
	lacks := func(u hsm.Usage, a, b uint32) bool {
		return k.Usage&u != 0 && !(slices.Contains(k.Mechanisms, a) && slices.Contains(k.Mechanisms, b))
	}
	return k.Type == pubkey.RSA &&
		(lacks(hsm.UseSign, pkcs11.CKM_SHA256_RSA_PKCS, pkcs11.CKM_RSA_PKCS_PSS) || lacks(hsm.UseDecrypt, pkcs11.CKM_RSA_PKCS, pkcs11.CKM_RSA_PKCS_OAEP))
}

func label(o object) string { return string(o.values[pkcs11.CKA_LABEL]) }

var ruleAttributes = []struct {
	rule      hsm.Rules
	attribute uint
}{ // CKA_MODIFIABLE is the last, since SoftHSM takes no attribute after it
	{hsm.NotPrivate, pkcs11.CKA_PRIVATE}, {hsm.NotCopyable, pkcs11.CKA_COPYABLE}, {hsm.NotDestroyable, pkcs11.CKA_DESTROYABLE}, {hsm.NotModifiable, pkcs11.CKA_MODIFIABLE},
}

// rulesOf are the rules of an object. Attributes that a module does not know are none.
func rulesOf(o object) hsm.Rules {
	var r hsm.Rules
	for _, a := range ruleAttributes {
		if v := o.values[a.attribute]; len(v) == 1 && v[0] == 0 {
			r |= a.rule
		}
	}
	return r
}

// rules are the attributes that make an object follow rules, but CKA_PRIVATE. They come at the end of a template.
func rules(r hsm.Rules) attributes {
	var a attributes
	for _, n := range ruleAttributes[1:] {
		if r&n.rule != 0 {
			a = append(a, attr(n.attribute, false))
		}
	}
	return a
}

var usageAttributes = []struct {
	use       hsm.Usage
	attribute uint
}{
	{hsm.UseSign, pkcs11.CKA_SIGN}, {hsm.UseSignRecover, pkcs11.CKA_SIGN_RECOVER}, {hsm.UseVerify, pkcs11.CKA_VERIFY},
	{hsm.UseEncrypt, pkcs11.CKA_ENCRYPT}, {hsm.UseDecrypt, pkcs11.CKA_DECRYPT}, {hsm.UseWrap, pkcs11.CKA_WRAP},
	{hsm.UseUnwrap, pkcs11.CKA_UNWRAP}, {hsm.UseDerive, pkcs11.CKA_DERIVE}, {hsm.UseVerifyRecover, pkcs11.CKA_VERIFY_RECOVER},
}

func usage(o object) hsm.Usage {
	var u hsm.Usage
	for _, a := range usageAttributes {
		if o.bool(a.attribute) {
			u |= a.use
		}
	}
	return u
}

// typeName is the hsm.Key.Type of a key.
func (o object) typeName() string {
	kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE)
	return cmp.Or(o.mldsaType(), typeName(kt, o.values[pkcs11.CKA_EC_PARAMS]))
}

func typeName(kt uint, params []byte) string {
	switch kt {
	case pkcs11.CKK_RSA:
		return "RSA"
	case pkcs11.CKK_EC:
		return "EC"
	case keyTypeEdwards, keyTypeMontgomery: // modules mix them up
		return cmp.Or(pubkey.EdwardsOf(params), "EC "+curveName(params))
	}
	if t, known := secretTypeOf(kt); known {
		return t.name
	}
	return fmt.Sprintf("0x%X", kt)
}

func curveName(params []byte) string {
	return cmp.Or(pubkey.CurveOf(params), hex.EncodeToString(params))
}

// mechanisms reads an array of CK_MECHANISM_TYPE, sorted.
func mechanisms(b []byte) []uint32 {
	var list []uint32
	for ; len(b) >= 8; b = b[8:] {
		if m := binary.NativeEndian.Uint64(b); m <= math.MaxUint32 {
			list = append(list, uint32(m))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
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
