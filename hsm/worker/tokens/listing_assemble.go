// This file turns the raw objects of a token (object, in objects.go) into the list that the daemon gets (hsm.Objects). Each
// private key is joined with its public key object and its certificates, and attribute bytes are decoded into Go values. It makes
// no PKCS#11 call.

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
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// assemble returns the list for some objects, as if the token had no others.
func (w *worker) assemble(objects objectMap) hsm.Objects {
	reply, hasDomain := w.summarize(objects)
	reply.Keys, reply.Certificates = w.keysOf(objects, hasDomain)
	return reply
}

// summarize returns the parts of the list other than keys and certificates: the data objects, and the counts of objects that
// cannot be listed. It also reports whether the token has a domain key (domain.go).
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

// keysOf returns the keys and the certificates, each sorted by handle. A public key object or certificate belongs to a private key
// if it has the same CKA_ID and the same public key.
func (w *worker) keysOf(objects objectMap, hasDomain bool) ([]hsm.Key, []hsm.Certificate) {
	var reply hsm.Objects
	public := make(map[string][]object, len(objects)/2)
	certs := map[string][]object{}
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
		k := &reply.Keys[i]
		if hasDomain && o.protected() {
			_, generatedHere := w.generatedInDomain.Load(string(k.Public))
			k.Protected = true
			k.Born = generatedHere && len(k.Public) > 0
		}
	}

	markKeysKnownByName(reply.Keys)
	return reply.Keys, reply.Certificates
}

// publicKeysWithOtherID returns the public key objects whose ID no private or secret key has, by SubjectPublicKeyInfo. Some
// programs give each half of a pair its own ID. Of several objects for one public key, it returns that with the lowest ID.
func (v objectMap) publicKeysWithOtherID() map[string][]object {
	taken := map[string]bool{}
	list := map[string][]object{}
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

// groupKey is a map key that is equal for a private key and the objects that belong to it: those with its CKA_ID and public key.
func groupKey(o object) string { return string(o.public) + "\x00" + string(o.values[pkcs11.CKA_ID]) }

// markKeysKnownByName marks as unverified (hsm.Doubt) the keys that have neither a public key nor a check value, so that only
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
			case k.Doubt.Code != 0 && k.Doubt.Code != hsm.DoubtNames:
			case len(all) > 1:
				k.Doubt.Code = hsm.DoubtTwins
			default:
				k.Doubt.Code = hsm.DoubtNames
			}
		}
	}
}

// describeKey describes a private or secret key, given the public key objects and certificates that belong to it.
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
			k.Bits = int(8 * n)
			k.Filled = w.profile.Fills && n%8 != 0 && n > hmacBlock
		}
		return k
	}

	if kt == pkcs11.CKK_EC {
		params := o.values[pkcs11.CKA_EC_PARAMS]
		if k.Curve = curveName(params); !bytes.Equal(params, pubkey.Params(k.Curve)) {
			k.Params = params
		}
	}

	k.Public = o.public
	k.Doubt = o.doubt
	k.NoWrap = k.Type == pubkey.Ed25519 && w.profile.NoEdwards
	for _, p := range public { // the first label in the alphabet wins, since the order of objects changes
		if k.PublicObject && label(p) >= k.PublicStored.Label {
			continue
		}
		if params := p.values[pkcs11.CKA_EC_PARAMS]; k.Type == pubkey.Ed25519 && !bytes.Equal(params, edwards25519) {
			k.Params = params
		}
		k.PublicObject = true
		k.PublicUsage = usage(p)
		k.PublicStored = hsm.Stored{ID: p.values[pkcs11.CKA_ID], Label: label(p), Subject: p.values[pkcs11.CKA_SUBJECT],
			// It is normal for a public key not to be private.
			Start: date(p.values[pkcs11.CKA_START_DATE]), End: date(p.values[pkcs11.CKA_END_DATE]), Rules: rulesOf(p) &^ hsm.NotPrivate}
	}

	// The YubiHSM's module shows these rules for every key. Nobody has asked for them if the key was generated there.
	if w.profile.Terse && k.Local {
		k.Rules &^= constantRules
		k.PublicStored.Rules &^= constantRules
	}

	for _, c := range certs {
		if l := label(c); k.Alias == "" || (l != "" && l < k.Alias) {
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

// restrictsMechanisms reports whether CKA_ALLOWED_MECHANISMS forbids something that the key's usages allow. Yubico's module lists
// mechanisms for each key, but can restrict only the padding of RSA.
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
	{hsm.NotPrivate, pkcs11.CKA_PRIVATE}, {hsm.NotCopyable, pkcs11.CKA_COPYABLE},
	{hsm.NotDestroyable, pkcs11.CKA_DESTROYABLE}, {hsm.NotModifiable, pkcs11.CKA_MODIFIABLE},
}

// rulesOf returns the rules of an object: which of CKA_PRIVATE, CKA_COPYABLE, CKA_DESTROYABLE and CKA_MODIFIABLE are false. An
// attribute that the module does not show is no rule.
func rulesOf(o object) hsm.Rules {
	var r hsm.Rules
	for _, a := range ruleAttributes {
		if v := o.values[a.attribute]; len(v) == 1 && v[0] == 0 {
			r |= a.rule
		}
	}
	return r
}

// rules returns the attributes that give a new object the rules r, except for CKA_PRIVATE. They must end the template.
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

// typeName returns the type of a key as hsm.Key.Type spells it.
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
	case keyTypeEdwards, keyTypeMontgomery: // modules confuse these two types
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
