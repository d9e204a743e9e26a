package signing

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"errors"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// An agent is a PKCS#11 client of a site.
type agent struct {
	*p11clienttest.Client
	conn *p11client.Conn
}

func (a agent) sign(r p11client.Sign) ([]byte, error) {
	d, err := p11client.OpSign.Call(a.conn, a.Proof, r)
	return d.Bytes, err
}

func (a agent) decrypt(r p11client.Decrypt) ([]byte, error) {
	d, err := p11client.OpDecrypt.Call(a.conn, a.Proof, r)
	return d.Bytes, err
}

// refusedWith returns a check for the results of a request.
func refusedWith(t *testing.T, code p11client.Code, says string) func([]byte, error) {
	return func(got []byte, err error) {
		t.Helper()
		if p11client.CodeOf(err) != code || !strings.Contains(err.Error(), says) || got != nil {
			t.Errorf("%x, %s: %v; want %s: …%s…", got, p11client.CodeOf(err), err, code, says)
		}
	}
}

func publicRSA(t *testing.T, k hsm.Key) *rsa.PublicKey {
	t.Helper()
	public, err := k.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return public.(*rsa.PublicKey)
}

// TestAgents has PKCS#11 clients sign, decrypt and request random bytes.
func TestAgents(t *testing.T) {
	t.Parallel()
	s := newSite(t, "rsa", "ed")
	for label, spec := range map[string]hsm.KeySpec{
		"mail":               {Type: "RSA", Bits: 2048, Usage: hsm.UseSign | hsm.UseDecrypt | hsm.UseUnwrap},
		"p521":               {Type: "EC", Curve: "P-521", Usage: hsm.UseSign},
		"brainpool":          {Type: "EC", Curve: "brainpoolP256r1", Usage: hsm.UseSign},
		"master":             {Type: "EC", Curve: "P-521", Usage: hsm.UseSign | hsm.UseDerive, Extractable: true},
		identity.TransportID: {Type: "EC", Curve: "P-256", Usage: hsm.UseSign},
	} {
		spec.ID = []byte(label)
		spec.Label = label
		if _, err := s.token.Generate(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
	}

	s.list(t)
	o, err := s.token.Objects(t.Context(), 0, false)
	if err != nil {
		t.Fatal(err)
	}

	keys := map[string]hsm.Key{}
	ref := map[string]string{}
	for _, k := range o.Keys {
		keys[k.Label] = k
		ref[k.Label] = keyforms.Fingerprint(k)
	}

	mux := new(p11client.Mux)
	s.Handle(mux)
	enroll := func(terms model.Client) agent {
		terms.Slot = "code"
		c := p11clienttest.Enroll(t, s.h.Cluster, mux, terms)
		return agent{c, c.Conn(t, mux)}
	}

	signs := enroll(model.Client{Name: "signs"})
	both := enroll(model.Client{Name: "both", Rights: []string{model.RightSign, model.RightDecrypt}})
	decrypts := enroll(model.Client{Name: "decrypts", Rights: []string{model.RightDecrypt}, Keys: []string{"mail"}})
	data := func(n int) []byte { return bytes.Repeat([]byte{7}, n) }
	good := p11client.Sign{Key: ref["p256"], Scheme: p11client.ECDSA, Data: data(32)}
	plain := []byte("a content key")
	ciphertext, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, publicRSA(t, keys["mail"]), plain, nil)
	if err != nil {
		t.Fatal(err)
	}
	oaep := p11client.Decrypt{Key: ref["mail"], Scheme: p11client.RSAOAEP, Data: ciphertext, Hash: crypto.SHA1, MGFHash: crypto.SHA1}

	t.Run("Sign", func(t *testing.T) {
		public := publicRSA(t, keys["rsa"])
		for _, n := range []int{1, 35, 36, 47, 245} { // also the sizes for SHA-1, MD5 with SHA-1, and SHA-224
			signature, err := signs.sign(p11client.Sign{Key: ref["rsa"], Scheme: p11client.RSAPKCS1, Data: data(n)})
			if err != nil || rsa.VerifyPKCS1v15(public, 0, data(n), signature) != nil {
				t.Errorf("PKCS #1 with %d bytes: %v", n, err)
			}
		}

		for _, hash := range paddingHashList {
			for _, salt := range []int{0, 20, 254 - hash.Size()} {
				r := p11client.Sign{Key: ref["rsa"], Scheme: p11client.RSAPSS, Data: data(hash.Size()), Hash: hash, Salt: salt}
				signature, err := signs.sign(r)
				if err != nil || rsa.VerifyPSS(public, hash, r.Data, signature, &rsa.PSSOptions{SaltLength: salt}) != nil {
					t.Errorf("PSS with %s and %d bytes of salt: %v", hash, salt, err)
				}
				if again, _ := signs.sign(r); bytes.Equal(signature, again) != (salt == 0) {
					t.Errorf("PSS with %s does not use %d bytes of salt", hash, salt)
				}
			}
		}

		for label, size := range map[string]int{"p256": 64, "p521": 132, "brainpool": 64} {
			public, _ := pubkey.Parse(keys[label].Public)
			for _, n := range []int{1, 20, 64, 66, 200} {
				signature, err := signs.sign(p11client.Sign{Key: ref[label], Scheme: p11client.ECDSA, Data: data(n)})
				if err != nil || len(signature) != size || !public.VerifyDigest(data(n), signature) {
					t.Errorf("%s with %d bytes: %x, %v", label, n, signature, err)
				}
			}
		}

		edwards, _ := pubkey.Parse(keys["ed"].Public)
		if signature, err := signs.sign(p11client.Sign{Key: ref["ed"], Scheme: p11client.EdDSA, Data: data(p11client.MaxMessage)}); err != nil ||
			!edwards.Verify(data(p11client.MaxMessage), signature) {
			t.Errorf("EdDSA: %v", err)
		}

		refused := s.admitLarge(p11client.Caller{Certificate: signs.Certificate.Certificate[0], Proof: p11client.Proof("wrong")})
		if p11client.CodeOf(refused) != p11client.WrongPIN {
			t.Errorf("a large request without the PIN: %v", refused)
		}
	})

	t.Run("Invalid", func(t *testing.T) {
		for says, r := range map[string]p11client.Sign{
			"has 0 bytes":          {Key: ref["p256"], Scheme: p11client.ECDSA},
			"1 to 16777216":        {Key: ref["ed"], Scheme: p11client.EdDSA, Data: data(p11client.MaxMessage + 1)},
			"does not sign with x": {Key: ref["p256"], Scheme: "x", Data: data(32)},
			"with rsa-oaep":        {Key: ref["rsa"], Scheme: p11client.RSAOAEP, Data: data(32)},
			"only RSA-PSS":         {Key: ref["p256"], Scheme: p11client.ECDSA, Data: data(32), Salt: 1},
			"at most 245":          {Key: ref["rsa"], Scheme: p11client.RSAPKCS1, Data: data(246)},
			"takes SHA-1":          {Key: ref["rsa"], Scheme: p11client.RSAPSS, Data: data(32), Hash: 999},
			"SHA-384 digest has":   {Key: ref["rsa"], Scheme: p11client.RSAPSS, Data: data(32), Hash: crypto.SHA384},
			"0 to 222":             {Key: ref["rsa"], Scheme: p11client.RSAPSS, Data: data(32), Hash: crypto.SHA256, Salt: 223},
			"salt has -1":          {Key: ref["rsa"], Scheme: p11client.RSAPSS, Data: data(32), Hash: crypto.SHA256, Salt: -1},
		} {
			refusedWith(t, p11client.Invalid, says)(signs.sign(r))
		}

		for says, r := range map[string]p11client.Decrypt{
			"only RSA keys":  {Key: ref["p256"], Scheme: p11client.RSAPKCS1, Data: ciphertext},
			"do not decrypt": {Key: ref["mail"], Scheme: p11client.RSAPSS, Data: ciphertext},
			"only RSA-OAEP":  {Key: ref["mail"], Scheme: p11client.RSAPKCS1, Data: ciphertext, Label: data(1)},
			"takes SHA-1":    {Key: ref["mail"], Scheme: p11client.RSAOAEP, Data: ciphertext, Hash: crypto.SHA1},
			"limit is 1024":  {Key: ref["mail"], Scheme: p11client.RSAOAEP, Data: ciphertext, Hash: crypto.SHA1, MGFHash: crypto.SHA1, Label: data(1025)},
		} {
			refusedWith(t, p11client.Invalid, says)(both.decrypt(r))
		}
	})

	t.Run("Decrypt", func(t *testing.T) {
		if got, err := decrypts.decrypt(oaep); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("%q, %v", got, err)
		}

		for _, bad := range [][]byte{nil, ciphertext[1:], data(256), bytes.Repeat([]byte{0xff}, 256), data(257)} {
			r := oaep
			r.Data = bad
			if _, err := decrypts.decrypt(r); p11client.CodeOf(err) != p11client.BadCiphertext || err.Error() != errCiphertext.Message {
				t.Errorf("%x: %v", bad, err)
			}
		}

		r := oaep
		r.Label = data(1)
		refusedWith(t, p11client.Unsupported, "label")(decrypts.decrypt(r))
		r = oaep
		r.Key = ref["rsa"]
		refusedWith(t, p11client.KeyUnusable, "CKA_DECRYPT")(both.decrypt(r))
		refusedWith(t, p11client.KeyDenied, "may not use")(decrypts.decrypt(r))

		s.report(t.Context(), true)
		if !slices.ContainsFunc(s.h.State().Audit, func(e model.Entry) bool {
			return e.Object == "signing-client/decrypts" && strings.HasPrefix(e.Detail, "1 decryption with key mail")
		}) {
			t.Error("the audit log does not have the decryption")
		}
	})

	t.Run("Rights", func(t *testing.T) {
		refusedWith(t, p11client.RightDenied, `"decrypt"`)(signs.decrypt(oaep))
		refusedWith(t, p11client.RightDenied, `"sign"`)(decrypts.sign(good))
		stranger := agent{p11clienttest.NewClient(t), both.conn}
		refusedWith(t, p11client.WrongPIN, "")(stranger.sign(good))
		refusedWith(t, p11client.WrongPIN, "")(stranger.decrypt(oaep))

		long := p11client.Sign{Key: ref["mail"], Scheme: p11client.RSAPKCS1, Data: data(maxDigestInfo + 1)}
		refusedWith(t, p11client.RightDenied, "only digests")(signs.sign(long))
		if _, err := both.sign(long); err != nil {
			t.Errorf("a client that may decrypt: %v", err)
		}
		long.Data = hsm.DigestInfo(crypto.SHA512, data(64))
		if _, err := signs.sign(long); err != nil {
			t.Errorf("a SHA-512 digest: %v", err)
		}
	})

	t.Run("HTTPS", func(t *testing.T) {
		q := DecryptRequest{Key: "mail", Mechanism: RSAOAEP, Hash: "sha1", Ciphertext: base(ciphertext)}
		old := s.client(t, NewClient{Name: "old"})
		reads := s.client(t, NewClient{Name: "reads", Rights: []string{model.RightDecrypt}})
		if got, err := s.Decrypt(t.Context(), reads, q); err != nil || !bytes.Equal(got.Plaintext, plain) || got.Key != ref["mail"] {
			t.Errorf("%+v, %v", got, err)
		}

		_, err := s.Decrypt(t.Context(), old, q)
		wants(t, "a client that only signs", err, 403, "right_denied", `"decrypt"`)
		_, err = s.Sign(t.Context(), reads, digestOf("x", "p256", ECDSA, "sha256"))
		wants(t, "a client that only decrypts", err, 403, "right_denied", `"sign"`)
		_, err = s.Public(t.Context(), reads, "p256")
		wants(t, "its public key", err, 403, "right_denied", `"sign"`)
		_, err = s.Decrypt(t.Context(), Credential{Certificate: both.Caller().Certificate}, q)
		wants(t, "a PKCS#11 client without its PIN", err, 401, "unknown_client", "")

		for says, q := range map[string]DecryptRequest{
			"use rsa-oaep or rsa-pkcs1": {Key: "mail"},
			"sha1, sha224":              {Key: "mail", Mechanism: RSAOAEP},
			`"md5" is not known`:        {Key: "mail", Mechanism: RSAOAEP, Hash: "sha1", MGFHash: "md5"},
			"only rsa-oaep":             {Key: "mail", Mechanism: RSAPKCS1, Hash: "sha1"},
			"ciphertext is not base64":  {Key: "mail", Mechanism: RSAPKCS1, Ciphertext: "!"},
			"cannot decrypt in this":    {Key: "mail", Mechanism: RSAOAEP, Hash: "sha256", Ciphertext: q.Ciphertext},
		} {
			_, err := s.Decrypt(t.Context(), reads, q)
			wants(t, says, err, 400, "invalid", says)
		}
	})

	t.Run("Keys", func(t *testing.T) {
		with := func(key string) p11client.Sign { r := good; r.Key = key; return r }
		for _, name := range []string{"", "p256", ref[identity.TransportID]} {
			refusedWith(t, p11client.NoKey, "has no key")(signs.sign(with(name)))
		}

		s.Temporary = func(c model.Client, fingerprint string) (hsm.Key, bool) {
			key := keys["p256"]
			if fingerprint == "replaced" {
				key.Ref = keys["brainpool"].Ref
			}
			return key, c.Name == "signs"
		}

		if _, err := signs.sign(with("temporary")); err != nil {
			t.Errorf("a temporary key: %v", err)
		}

		refusedWith(t, p11client.NoKey, "")(both.sign(with("temporary")))
		refusedWith(t, p11client.Unavailable, "not valid")(signs.sign(with("replaced")))
		s.Temporary = nil

		state := *s.h.State()
		client := state.Clients["signs"]
		master := state.Keys["code"]["node1"].List().Get(ref["master"])
		before := MayUse(&state, client, master)
		state.Escrow.Masters = map[string]model.MasterKey{ref["master"]: {Slot: "code"}}
		if after := MayUse(&state, client, master); before != nil || p11client.CodeOf(ForAgent(after)) != p11client.UseDenied {
			t.Errorf("a key that becomes a master escrow key: %v, then %v", before, after)
		}

		var remembered permits
		if err := remembered.check(s.h.State(), client, master); err != nil {
			t.Fatal(err)
		}
		if remembered.check(&state, client, master) == nil {
			t.Error("the permit of an earlier state still counts")
		}

		revoked := *s.h.State()
		revoked.Clients = nil
		if remembered.check(&revoked, client, master) == nil {
			t.Error("a client of an earlier state gets a permit")
		}
	})

	t.Run("Random", func(t *testing.T) {
		random := func(n int) ([]byte, error) {
			d, err := p11client.OpRandom.Call(signs.conn, nil, p11client.Random{Length: n})
			return d.Bytes, err
		}
		if got, err := random(p11client.MaxRandom); err != nil || len(got) != p11client.MaxRandom || bytes.Count(got, got[:16]) != 1 {
			t.Errorf("%d bytes, %v", len(got), err)
		}
		refusedWith(t, p11client.Invalid, "1 to 32768")(random(0))
		refusedWith(t, p11client.Invalid, "1 to 32768")(random(p11client.MaxRandom + 1))
		s.closed = true
		refusedWith(t, p11client.SlotClosed, "activate it")(random(1))
		s.closed = false
	})

	t.Run("Node", func(t *testing.T) {
		s.closed = true
		refusedWith(t, p11client.SlotClosed, "activate it")(signs.sign(good))
		if _, err := signs.sign(good); !err.(*p11client.Error).Lasting {
			t.Error("the agent would wait for the slot")
		}

		s.closed = false
		if err := s.token.Module().Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, err := both.decrypt(oaep); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("after a restart of the module: %q, %v", got, err)
		}

		now, err := s.token.FindAgain(t.Context(), keys["p256"])
		if err := errors.Join(err, s.token.Destroy(t.Context(), now)); err != nil {
			t.Fatal(err)
		}
		refusedWith(t, p11client.NoKey, "does not have the key")(signs.sign(good))
	})
}

// TestNoDecryptionBesideEscrow uses NSS, which lets a key decrypt that was created only to unwrap, as master escrow keys are.
func TestNoDecryptionBesideEscrow(t *testing.T) {
	t.Parallel()
	s := newSiteOn(t, hsmtest.NSS(t, t.TempDir()))
	key, err := s.token.Generate(t.Context(), hsm.KeySpec{Type: "RSA", Bits: 2048, ID: []byte("m"), Label: "master", Usage: hsm.UseUnwrap | hsm.UseDecrypt})
	if err != nil {
		t.Fatal(err)
	}

	s.list(t)
	ciphertext, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, publicRSA(t, key), []byte("a package key"), nil)
	if err != nil {
		t.Fatal(err)
	}

	c := s.client(t, NewClient{Name: "reads", Rights: []string{model.RightDecrypt}})
	q := DecryptRequest{Key: "master", Mechanism: RSAOAEP, Hash: "sha1", Ciphertext: base(ciphertext)}
	if _, err := s.Decrypt(t.Context(), c, q); err != nil {
		t.Fatal(err)
	}

	s.apply(t, nodetest.Console, &commands.SetSlotSettings{Slot: "code", Uses: []string{model.UseOther, model.UseEscrow}, Accounts: model.AllAccounts})
	_, err = s.Decrypt(t.Context(), c, q)
	wants(t, "in a slot for escrow", err, 400, "invalid", "slot for key escrow")
}

// TestKeyAttributes checks requests against keys as tokens list them.
func TestKeyAttributes(t *testing.T) {
	public, err := pubkey.NewRSA(bytes.Repeat([]byte{0xff}, 256), []byte{1, 0, 1})
	if err != nil {
		t.Fatal(err)
	}

	digest := make([]byte, 32)
	pkcs1 := p11client.Sign{Scheme: p11client.RSAPKCS1, Data: hsm.DigestInfo(crypto.SHA256, digest)}
	pss := p11client.Sign{Scheme: p11client.RSAPSS, Data: digest, Hash: crypto.SHA256, Salt: 32}

	unsalted := p11client.Sign{Scheme: p11client.RSAPSS, Data: digest, Hash: crypto.SHA256}
	const onlyPSS = 0x0D
	for _, c := range []struct {
		key  hsm.Key
		r    p11client.Sign
		says string // empty: it signs
	}{
		{hsm.Key{AlwaysAuth: true}, pss, "asks for its authentication code"},
		{hsm.Key{Unverified: hsm.UnverifiedReason{Code: hsm.UnverifiedFailed}}, pss, "was to prove"},
		{hsm.Key{Mechanisms: []uint32{onlyPSS}}, pss, ""},
		{hsm.Key{Mechanisms: []uint32{onlyPSS}}, pkcs1, "CKA_ALLOWED_MECHANISMS"},
		{hsm.Key{Algorithm: hsm.Algorithm{Fixed: true}}, pkcs1, ""},
		{hsm.Key{Algorithm: hsm.Algorithm{Fixed: true}}, pss, "only with RSA PKCS #1"},
		{hsm.Key{Algorithm: hsm.Algorithm{Fixed: true, Hash: crypto.SHA256}}, pkcs1, ""},
		{hsm.Key{Algorithm: hsm.Algorithm{Fixed: true, Hash: crypto.SHA512}}, pkcs1, "with SHA-512"},
		{hsm.Key{Algorithm: hsm.Algorithm{Fixed: true, PSS: true, Hash: crypto.SHA256}}, pss, ""},
		{hsm.Key{Algorithm: hsm.Algorithm{Fixed: true, PSS: true, Hash: crypto.SHA256}}, unsalted, "only with RSA-PSS"},
	} {
		c.key.Type = pubkey.RSA
		c.key.Public = public.DER()
		c.key.Usage = hsm.UseSign
		if err := newKey(&c.key).checkSign(c.r); (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("want %q, got %v", c.says, err)
		}
	}

	own := hsm.Key{Class: hsm.PrivateKey, Type: pubkey.RSA, Public: public.DER(), ID: []byte(identity.TransportID)}
	renamed := own
	renamed.ID = []byte("a copy")
	if len(newListing([]hsm.Key{renamed}).keys()) != 1 || len(newListing([]hsm.Key{renamed, own}).keys()) != 0 {
		t.Error("a copy of a transport key can be used, or another key cannot")
	}
}

// The token still has the key, as one does that cannot destroy keys.
func TestDestroyedKeyDoesNotSign(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.client(t, NewClient{Name: "build"})
	request := digestOf("a release", "p256", ECDSA, "sha256")
	made, err := s.Sign(t.Context(), c, request)
	if err != nil {
		t.Fatal(err)
	}
	s.apply(t, nodetest.Console, &commands.DestroyKey{Slot: "code", Key: made.Key, Label: "p256"})
	_, err = s.Sign(t.Context(), c, request)
	wants(t, "after the order", err, 404, "no_key", "being destroyed")
}

func TestChosenDataOfSmallKeys(t *testing.T) {
	for bits, hash := range map[uint]crypto.Hash{1024: crypto.SHA256, 2048: crypto.SHA512} {
		k := key{rsa: &rsa.PublicKey{N: new(big.Int).Lsh(big.NewInt(1), bits-1)}}
		if got, want := k.maxChosenData(), len(hsm.DigestInfo(hash, make([]byte, hash.Size()))); got != want {
			t.Errorf("RSA-%d signs %d chosen bytes, not %d", bits, got, want)
		}
	}
}
