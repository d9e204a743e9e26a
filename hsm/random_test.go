package hsm_test

import (
	"bytes"
	"cmp"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/miekg/pkcs11"
)

// TestOnlyWhatIsNamed fills tokens with objects at random, removes, seals, renames and sweeps keys at random, and compares each
// attribute of everything else with what it was. "make soak" makes it longer; KEYFERRY_SEED repeats a run, as far as its choices go.
//
//make:soak
func TestOnlyWhatIsNamed(t *testing.T) {
	testenv.Extended(t)
	seed := testenv.Seed(t)
	rounds := 2
	if s := os.Getenv("KEYFERRY_SOAK"); s != "" {
		rounds, _ = strconv.Atoi(s)
	}

	limit, _ := time.ParseDuration(os.Getenv("KEYFERRY_TIME"))
	began := time.Now()
	for i := range rounds {
		for _, mod := range modules {
			if limit > 0 && time.Since(began) > limit {
				return
			}

			t.Run(fmt.Sprintf("%s/%d", mod.name, seed+uint64(i)), func(t *testing.T) {
				cfg := mod.start(t, t.TempDir())
				tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "random")
				label := "random"
				if mod.name == "NSS" {
					label = "NSS Certificate DB"
				}
				r := &randomToken{
					T:     t,
					Rand:  mathrand.New(mathrand.NewPCG(seed+uint64(i), 0)),
					token: tok,
					other: hsmtest.NewForeign(t, cfg, label, hsmtest.Code),
					nss:   mod.name == "NSS",
				}
				r.fill(16)
				for range 10 {
					r.change()
				}
			})
		}
	}
}

// A randomToken is a token and what is known of it.
type randomToken struct {
	*testing.T
	*mathrand.Rand
	token *hsm.Token
	other *hsmtest.Foreign
	nss   bool

	objects map[uint]hsmtest.Object // as the other program reads them
	is      map[uint]string         // the public key that an object has or belongs to, or the value of a secret key
}

// randomPairs are few, so that a token gets some twice.
var randomPairs = sync.OnceValue(func() (pairs []hsmtest.Pair) {
	t := new(testing.T)
	for range 6 {
		pairs = append(pairs, hsmtest.NewECPair(t, elliptic.P256()))
	}

	pairs = append(pairs, hsmtest.NewECPair(t, elliptic.P384()), hsmtest.NewECPair(t, elliptic.P521()))
	for range 2 {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		pairs = append(pairs, hsmtest.NewPair(t, key, err))
		_, ed, err := ed25519.GenerateKey(rand.Reader)
		pairs = append(pairs, hsmtest.NewPair(t, ed, err))
		x, err := ecdh.X25519().GenerateKey(rand.Reader)
		pairs = append(pairs, hsmtest.NewPair(t, x, err))
	}

	return pairs
})

func pick[T any](r *randomToken, list ...T) T { return list[r.IntN(len(list))] }

func (r *randomToken) id() string {
	return pick(r, "", "", "a", "a", "b", "\x00", "\x00\x01", "ä", strings.Repeat("i", 255), strings.Repeat("I", 300))
}

func (r *randomToken) label() string {
	return pick(r, "", "x", "x", "y", " x ", "x\x00", "\xff\xfe", "Schlüssel", "a\nb", strings.Repeat("l", 255), strings.Repeat("L", 300))
}

// fill makes things, as far as the module takes them.
func (r *randomToken) fill(things int) {
	r.is = map[uint]string{}
	of := map[string]string{} // by what tells which one an object is
	refused := 0
	for range things {
		owner, objects := r.thing()
		for _, o := range objects {
			if err := r.other.TryCreate(o); err != nil {
				refused++
				continue
			}
			of[telling(o)] = owner
		}
	}

	r.objects = r.other.Objects()
	for h, o := range r.objects {
		r.is[h] = of[telling(o)]
	}

	r.Logf("%d objects, %d refused", len(r.objects), refused)
	if len(r.objects) < things/4 {
		r.Fatal("the token took too few to try anything")
	}
}

// thing draws a key pair with or without its certificate, a part of that, a secret key, or a data object.
func (r *randomToken) thing() (owner string, objects []hsmtest.Object) {
	p := pick(r, randomPairs()...)
	id := r.id()
	label := r.label()
	what := r.IntN(10)
	switch what {
	case 8:
		value := make([]byte, pick(r, 5, 16, 32))
		rand.Read(value)
		return string(value), []hsmtest.Object{{
			pkcs11.CKA_CLASS:       hsmtest.Number(pkcs11.CKO_SECRET_KEY),
			pkcs11.CKA_KEY_TYPE:    hsmtest.Number(pick(r, uint(pkcs11.CKK_AES), pkcs11.CKK_GENERIC_SECRET)),
			pkcs11.CKA_ID:          id,
			pkcs11.CKA_LABEL:       label,
			pkcs11.CKA_VALUE:       string(value),
			pkcs11.CKA_EXTRACTABLE: hsmtest.Flag(true),
			pkcs11.CKA_SENSITIVE:   hsmtest.Flag(false),
		}}
	case 9:
		return "", []hsmtest.Object{{
			pkcs11.CKA_CLASS:       hsmtest.Number(pkcs11.CKO_DATA),
			pkcs11.CKA_APPLICATION: r.label(),
			pkcs11.CKA_LABEL:       label,
			pkcs11.CKA_VALUE:       id,
			pkcs11.CKA_PRIVATE:     hsmtest.Flag(r.IntN(2) == 0),
		}}
	}

	private, public := p.Halves(id, label)
	if point := public[pkcs11.CKA_EC_POINT]; r.nss && point != "" {
		private[hsmtest.NSSPoint] = point
	}

	private = private.With(pkcs11.CKA_SIGN, false).With(pick(r, pkcs11.CKA_SIGN, pkcs11.CKA_SIGN, pkcs11.CKA_DERIVE, pkcs11.CKA_DECRYPT), true)
	switch r.IntN(8) {
	case 0:
		private = private.With(pkcs11.CKA_ALWAYS_AUTHENTICATE, true)
	case 1:
		private = private.With(pick(r, pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE, pkcs11.CKA_MODIFIABLE), false)
	}

	if what < 6 {
		objects = append(objects, private)
	}
	if what < 4 || what == 6 {
		objects = append(objects, public)
	}
	if _, agrees := p.Private.(*ecdh.PrivateKey); !agrees && (what == 3 || what == 4 || what == 7) {
		objects = append(objects, r.certificate(p, id))
	}
	return p.DER, objects
}

// certificate draws one of a usual size, one that is too large to be listed, or one that stands elsewhere.
func (r *randomToken) certificate(p hsmtest.Pair, id string) hsmtest.Object {
	c := p.Certificate(r, id, r.label())
	switch r.IntN(4) {
	case 0:
		c[pkcs11.CKA_VALUE] += strings.Repeat("0", 70_000)
	case 1:
		return c.With(pkcs11.CKA_VALUE, "", pkcs11.CKA_URL, fmt.Sprint("https://test/", r.Uint64()),
			pkcs11.CKA_HASH_OF_SUBJECT_PUBLIC_KEY, strings.Repeat("h", 20), pkcs11.CKA_HASH_OF_ISSUER_PUBLIC_KEY, strings.Repeat("h", 20))
	}
	return c
}

// telling is the value that only one key has, in each of its objects. NSS gives a key that comes under the ID of an RSA key that one's
// modulus, too.
func telling(o hsmtest.Object) string {
	if o[pkcs11.CKA_KEY_TYPE] == hsmtest.Number(pkcs11.CKK_RSA) && o[pkcs11.CKA_MODULUS] != "" {
		return o[pkcs11.CKA_CLASS] + strings.TrimLeft(o[pkcs11.CKA_MODULUS], "\x00")
	}
	return o[pkcs11.CKA_CLASS] + cmp.Or(o[hsmtest.NSSPoint], o[pkcs11.CKA_EC_POINT], o[pkcs11.CKA_VALUE])
}

// change does something to keys and looks at what has become of the token.
func (r *randomToken) change() {
	r.Helper()
	keys := objects(r.T, r.token).Keys
	if len(keys) == 0 {
		return
	}

	named := []hsm.Key{pick(r, keys...)}
	var done []hsm.Changed
	var err error

	var may []uint // attributes that may change
	what := pick(r, "remove", "remove", "seal", "rename", "sweep")
	switch what {
	case "remove":
		if other := pick(r, keys...); other.Ref != named[0].Ref {
			named = append(named, other)
		}
		done, err = r.token.DestroyKeys(r.Context(), named)
	case "seal":
		done, err = r.token.Seal(r.Context(), named)
		// The rest cannot be read any more.
		may = []uint{pkcs11.CKA_EXTRACTABLE, pkcs11.CKA_VALUE, pkcs11.CKA_PRIVATE_EXPONENT, pkcs11.CKA_PRIME_1, pkcs11.CKA_PRIME_2}
	case "rename":
		var failed *hsm.Error
		if err := r.token.Rename(r.Context(), named[0], []byte(r.id()), r.label()); err != nil {
			failed = err.(*hsm.Error)
		}
		done = []hsm.Changed{{Err: failed}}
		may = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
	case "sweep":
		ids := [][]byte{named[0].ID, []byte(r.id())}
		named = nil
		if n, err := r.token.Sweep(r.Context(), ids, time.Millisecond); n > 0 || err != nil {
			r.Errorf("%d whole objects were swept away, %v", n, err)
		}
	}
	if err != nil {
		r.Fatalf("%s: %v", what, err)
	}

	for i, k := range named {
		what += fmt.Sprintf("; %s %.30q (ID %.20x): %.200v", k.Kind(), k.Label, k.ID, done[i].Err)
	}

	r.Log(what)
	r.compare(named, done, may)
	for _, k := range objects(r.T, r.token).Keys {
		keys = slices.DeleteFunc(keys, func(before hsm.Key) bool { return before.Ref == k.Ref })
	}

	for _, k := range keys {
		if i := slices.IndexFunc(named, func(n hsm.Key) bool { return n.Ref == k.Ref }); i < 0 || done[i].Err != nil {
			r.Errorf("%s is not listed any more", k.Name())
		}
	}
}

// compare finds the objects that have changed, and of each a named key to which that may have happened.
func (r *randomToken) compare(named []hsm.Key, done []hsm.Changed, may []uint) {
	r.Helper()
	before := r.objects
	r.objects = r.other.Objects()

	left := len(named) // keys themselves that may have changed
	for i := range done {
		if done[i].Err != nil {
			left--
		}
	}

	for _, h := range slices.Sorted(maps.Keys(before)) {
		was := before[h]
		is := r.objects[h]
		if maps.Equal(was, is) {
			continue
		}

		allowed := false
		for i, k := range named {
			allowed = allowed || (done[i].Err == nil && r.belongs(h, was, k))
		}

		if c := was[pkcs11.CKA_CLASS]; c == hsmtest.Number(pkcs11.CKO_PRIVATE_KEY) || c == hsmtest.Number(pkcs11.CKO_SECRET_KEY) {
			left--
		}

		for a := range was {
			allowed = allowed && ((is == nil) == (may == nil)) && (is == nil || was[a] == is[a] || slices.Contains(may, a))
		}

		if !allowed || left < 0 {
			r.Errorf("nobody has asked for this: %s", difference(was, is))
		}
	}

	for h, o := range r.objects {
		if before[h] == nil {
			r.Errorf("an object came: %s", difference(nil, o))
		}
	}
}

// belongs reports whether an object is a key, or certainly stands beside it.
func (r *randomToken) belongs(h uint, o hsmtest.Object, k hsm.Key) bool {
	if o[pkcs11.CKA_ID] != string(k.ID) {
		return false
	}
	if k.Class == hsm.SecretKey {
		return o[pkcs11.CKA_CLASS] == hsmtest.Number(pkcs11.CKO_SECRET_KEY) && o[pkcs11.CKA_LABEL] == k.Label
	}
	return (len(k.Public) > 0 && r.is[h] == string(k.Public)) ||
		(len(k.Public) == 0 && o[pkcs11.CKA_CLASS] == hsmtest.Number(pkcs11.CKO_PRIVATE_KEY) && o[pkcs11.CKA_LABEL] == k.Label)
}

// difference names the attributes in which an object is another one now.
func difference(was, is hsmtest.Object) string {
	if is == nil {
		return fmt.Sprintf("class %.1x, ID %.20x, label %.30q is gone", was[pkcs11.CKA_CLASS], was[pkcs11.CKA_ID], was[pkcs11.CKA_LABEL])
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "class %.1x, ID %.20x, label %.30q", is[pkcs11.CKA_CLASS], is[pkcs11.CKA_ID], is[pkcs11.CKA_LABEL])
	all := maps.Clone(is)
	maps.Copy(all, was)
	for _, a := range slices.Sorted(maps.Keys(all)) {
		if was[a] != is[a] {
			fmt.Fprintf(&b, "; attribute %#x: %.40x, now %.40x", a, was[a], is[a])
		}
	}
	return b.String()
}
