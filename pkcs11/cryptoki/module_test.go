package cryptoki

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"debug/elf"
	"errors"
	"fmt"
	"math/big"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A program has loaded the module, and is logged in.
type program struct {
	*testing.T
	*pkcs11.Ctx
	agent   *testAgent
	session pkcs11.SessionHandle
}

type attributes = []*pkcs11.Attribute

var attr = pkcs11.NewAttribute

func mech(typ uint64) []*pkcs11.Mechanism {
	return []*pkcs11.Mechanism{pkcs11.NewMechanism(uint(typ), nil)}
}

func (p program) want(rv uint, err error) {
	p.Helper()
	if got, _ := errors.AsType[pkcs11.Error](err); got != pkcs11.Error(rv) || (rv == 0 && err != nil) {
		p.Fatalf("got %v, want %v\n%s", err, pkcs11.Error(rv), p.agent.log.String())
	}
}

func (p program) ok(err error) {
	p.Helper()
	p.want(pkcs11.CKR_OK, err)
}

func second[T any](_ T, err error) error { return err }

func (p program) open(flags uint) pkcs11.SessionHandle {
	p.Helper()
	s, err := p.OpenSession(0, pkcs11.CKF_SERIAL_SESSION|flags)
	p.ok(err)
	return s
}

func (p program) find(t ...*pkcs11.Attribute) []pkcs11.ObjectHandle {
	p.Helper()
	p.ok(p.FindObjectsInit(p.session, t))
	var all []pkcs11.ObjectHandle
	for {
		some, _, err := p.FindObjects(p.session, 2)
		p.ok(err)
		all = append(all, some...)
		if len(some) == 0 {
			p.ok(p.FindObjectsFinal(p.session))
			return all
		}
	}
}

func (p program) value(o pkcs11.ObjectHandle, typ uint) []byte {
	p.Helper()
	values, err := p.GetAttributeValue(p.session, o, attributes{attr(typ, nil)})
	p.ok(err)
	return values[0].Value
}

type pair struct {
	public, private pkcs11.ObjectHandle
	key             crypto.PublicKey
}

func (p program) generate(m uint64, size *pkcs11.Attribute, both ...*pkcs11.Attribute) (k pair) {
	p.Helper()
	var err error
	k.public, k.private, err = p.GenerateKeyPair(p.session, mech(m), append(attributes{size}, both...), both)
	p.ok(err)
	k.key, err = x509.ParsePKIXPublicKey(p.value(k.public, pkcs11.CKA_PUBLIC_KEY_INFO))
	p.ok(err)
	return k
}

var (
	onToken = attr(pkcs11.CKA_TOKEN, true)
	p256    = attr(pkcs11.CKA_EC_PARAMS, pubkey.Params("P-256"))
	rsa2048 = attr(pkcs11.CKA_MODULUS_BITS, 2048)
	message = []byte("a message in several parts")
)

func (p program) ec(both ...*pkcs11.Attribute) pair {
	p.Helper()
	return p.generate(pkcs11.CKM_EC_KEY_PAIR_GEN, p256, both...)
}

func (p program) sign(key pkcs11.ObjectHandle) error {
	if err := p.SignInit(p.session, mech(pkcs11.CKM_ECDSA_SHA256), key); err != nil {
		return err
	}
	return second(p.Sign(p.session, message))
}

// TestModule calls the module as a program does. The process can load it only once, so the cases run in turn.
func TestModule(t *testing.T) {
	library := filepath.Join(t.TempDir(), "module.so")
	compile(t, sources+"/build", library)
	t.Run("exports", func(t *testing.T) { testExports(t, library) })
	for _, c := range []struct {
		name string
		test func(program)
	}{
		{"token", testToken}, {"login", testLogin}, {"signatures", testSignatures}, {"decryption", testDecryption},
		{"deriving", testDeriving}, {"wrapping", testWrapping},
		{"round trips", testRoundTrips}, {"attributes", testAttributes}, {"token objects", testTokenObjects},
		{"session objects", testSessionObjects}, {"freeze", testFreeze}, {"refusals", testRefusals}, {"failures", testFailures},
		{"restart", testRestart}, {"many", testMany}, {"saved state", testSavedState}, {"large calls", testLargeCalls},
		{"slots", testSlots}, {"ciphers", testCiphers}, {"secret keys", testSecretKeys}, {"templates", testTemplates}, {"offered", testOffered},
		{"unmet", testUnmet}, {"set attributes", testSetAttributes}, {"large messages", testLargeMessages},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := program{T: t, Ctx: pkcs11.New(library), agent: newAgent(t)}
			defer p.Destroy()
			t.Setenv("KEYFERRY_CLIENT_SOCKET", p.agent.socket)
			p.agent.start()
			p.ok(p.Initialize())
			defer p.Finalize()
			p.session = p.open(pkcs11.CKF_RW_SESSION)
			p.ok(p.Login(p.session, pkcs11.CKU_USER, pin))
			c.test(p)
			if log := p.agent.log.String(); strings.Contains(log, pin+"!") || strings.Contains(log, string(message)) {
				t.Errorf("the log has a secret:\n%s", log)
			}
		})
	}
}

func testExports(t *testing.T, library string) {
	f, err := elf.Open(library)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	symbols, _ := f.DynamicSymbols()
	exported := 0
	for _, s := range symbols {
		if s.Section == elf.SHN_UNDEF {
			if slices.Contains([]string{"pthread_create", "sigaction", "signal", "__tls_get_addr", "getenv"}, s.Name) {
				t.Errorf("it uses %s", s.Name)
			}
		} else if strings.HasPrefix(s.Name, "C_") {
			exported++
		} else if elf.ST_BIND(s.Info) != elf.STB_LOCAL {
			t.Errorf("it exports %s", s.Name)
		}
	}

	if exported != 68 {
		t.Errorf("it exports %d functions, and PKCS#11 2.40 has 68", exported)
	}
}

func testToken(p program) {
	info, err := p.GetTokenInfo(0)
	p.ok(err)
	if info.Label != "memory" || info.SerialNumber != "398df099f8953dbf" || info.MaxPinLen != maxPIN || info.FirmwareVersion.Major != 1 {
		p.Errorf("%+v", info)
	}

	p.want(pkcs11.CKR_SLOT_ID_INVALID, second(p.GetTokenInfo(1)))
	list, err := p.GetMechanismList(0)
	p.ok(err)
	for _, m := range list {
		if info, err := p.GetMechanismInfo(0, []*pkcs11.Mechanism{m}); err != nil || info.Flags == 0 {
			p.Errorf("mechanism %#x: %+v, %v", m.Mechanism, info, err)
		}
	}

	random, err := p.GenerateRandom(p.session, 2*p11client.MaxRandom+64)
	p.ok(err)
	if len(list) < 30 || bytes.HasSuffix(random, make([]byte, 32)) || p.agent.slot.count("random") != 3 {
		p.Errorf("%d mechanisms, %d requests for random bytes", len(list), p.agent.slot.count("random"))
	}

	large := bytes.Repeat(message, 100_000)
	for range 3 {
		p.ok(p.DigestInit(p.session, mech(pkcs11.CKM_SHA256)))
		if sum, err := p.Digest(p.session, large); err != nil || !bytes.Equal(sum, digest(crypto.SHA256, large)) {
			p.Errorf("the digest of %d bytes is %x, %v", len(large), sum, err)
		}
	}

	p.want(pkcs11.CKR_DEVICE_MEMORY, second(p.CreateObject(p.session, attributes{attr(pkcs11.CKA_LABEL, large)})))
	if got := string(padded("Schlüssel", 5)); got != "Schl " {
		p.Errorf("a long label is cut to %q", got)
	}
}

func testLogin(p program) {
	k := p.ec(onToken)
	state := func(s pkcs11.SessionHandle, want uint) {
		p.Helper()
		if info, err := p.GetSessionInfo(s); err != nil || info.State != want {
			p.Fatalf("%+v, %v; want state %d", info, err, want)
		}
	}
	other := p.open(0)
	state(other, pkcs11.CKS_RO_USER_FUNCTIONS)
	p.want(pkcs11.CKR_USER_ALREADY_LOGGED_IN, p.Login(other, pkcs11.CKU_USER, pin))
	p.want(pkcs11.CKR_SESSION_READ_ONLY, p.DestroyObject(other, k.private))
	p.ok(p.sign(k.private))
	p.ok(p.SignInit(p.session, mech(pkcs11.CKM_ECDSA_SHA256), k.private))

	p.ok(p.Logout(other))
	state(p.session, pkcs11.CKS_RW_PUBLIC_SESSION)
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, second(p.Sign(p.session, message)))
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, p.sign(k.private))
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, p.Logout(other))
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, p.DestroyObject(p.session, k.public))
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, second(p.GetAttributeValue(p.session, k.private, attributes{attr(pkcs11.CKA_LABEL, nil)})))
	if found := p.find(); !slices.Equal(found, []pkcs11.ObjectHandle{k.public}) {
		p.Errorf("without a login it finds %v", found)
	}

	p.want(pkcs11.CKR_PIN_INCORRECT, p.Login(other, pkcs11.CKU_USER, pin+"!"))
	p.want(pkcs11.CKR_USER_TYPE_INVALID, p.Login(p.session, pkcs11.CKU_SO, pin))
	p.ok(p.Login(other, pkcs11.CKU_USER, pin))
	p.ok(p.sign(k.private))

	p.ok(p.CloseAllSessions(0))
	p.want(pkcs11.CKR_SESSION_HANDLE_INVALID, p.sign(k.private))
	state(p.open(0), pkcs11.CKS_RO_PUBLIC_SESSION)
}

func digest(h crypto.Hash, data []byte) []byte {
	d := h.New()
	d.Write(data)
	return d.Sum(nil)
}

// testSignatures has crypto/* check each mechanism, in one part and in several.
func testSignatures(p program) {
	r := p.generate(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, rsa2048, onToken)
	e := p.generate(pkcs11.CKM_EC_KEY_PAIR_GEN, attr(pkcs11.CKA_EC_PARAMS, pubkey.Params("P-521")), onToken)
	ed := p.generate(ckmEdwardsGen, attr(pkcs11.CKA_EC_PARAMS, edwardsParams[pubkey.Ed25519]), onToken)
	try := func(m *pkcs11.Mechanism, k pair, data []byte, valid func(signature []byte) bool) {
		p.Helper()
		ms := []*pkcs11.Mechanism{m}
		p.ok(p.SignInit(p.session, ms, k.private))
		whole, err := p.Sign(p.session, data)
		p.ok(err)
		p.ok(p.SignInit(p.session, ms, k.private))
		p.ok(p.SignUpdate(p.session, data[:5]))
		p.ok(p.SignUpdate(p.session, data[5:]))
		parts, err := p.SignFinal(p.session)
		p.ok(err)
		if !valid(whole) || !valid(parts) {
			p.Errorf("mechanism %#x: the signature is wrong", m.Mechanism)
		}

		p.ok(p.VerifyInit(p.session, ms, k.public))
		p.ok(p.VerifyUpdate(p.session, data))
		p.ok(p.VerifyFinal(p.session, whole))
		whole[len(whole)-1] ^= 1
		p.ok(p.VerifyInit(p.session, ms, k.public))
		p.want(pkcs11.CKR_SIGNATURE_INVALID, p.Verify(p.session, data, whole))
		p.ok(p.VerifyInit(p.session, ms, k.public))
		p.want(pkcs11.CKR_SIGNATURE_LEN_RANGE, p.Verify(p.session, data, whole[1:]))
	}

	public := r.key.(*rsa.PublicKey)
	for _, h := range hashFamilies {
		sum := digest(h.hash, message)
		pss := pkcs11.NewPSSParams(uint(h.digest), uint(h.mgf), 17)
		byPSS := func(s []byte) bool {
			return rsa.VerifyPSS(public, h.hash, sum, s, &rsa.PSSOptions{SaltLength: 17}) == nil
		}

		byEC := func(s []byte) bool {
			return ecdsa.Verify(e.key.(*ecdsa.PublicKey), sum, new(big.Int).SetBytes(s[:66]), new(big.Int).SetBytes(s[66:]))
		}

		try(mech(h.pkcs1)[0], r, message, func(s []byte) bool { return rsa.VerifyPKCS1v15(public, h.hash, sum, s) == nil })
		try(pkcs11.NewMechanism(uint(h.pss), pss), r, message, byPSS)
		try(pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_PSS, pss), r, sum, byPSS)
		try(mech(h.ecdsa)[0], e, message, byEC)
		try(mech(pkcs11.CKM_ECDSA)[0], e, sum, byEC)
		p.ok(p.DigestInit(p.session, mech(h.digest)))
		if got, err := p.Digest(p.session, message); err != nil || !bytes.Equal(got, sum) {
			p.Errorf("%v: %x, %v", h.hash, got, err)
		}
	}

	try(mech(pkcs11.CKM_RSA_PKCS)[0], r, message, func(s []byte) bool { return rsa.VerifyPKCS1v15(public, 0, message, s) == nil })
	try(mech(ckmEdDSA)[0], ed, message, func(s []byte) bool { return ed25519.Verify(ed.key.(ed25519.PublicKey), message, s) })

	start := func(typ uint, parameter []byte, key pkcs11.ObjectHandle) error {
		return p.SignInit(p.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(typ, parameter)}, key)
	}

	p.want(pkcs11.CKR_KEY_TYPE_INCONSISTENT, start(pkcs11.CKM_ECDSA, nil, r.private))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, start(pkcs11.CKM_ECDSA, nil, e.public))
	p.want(pkcs11.CKR_KEY_HANDLE_INVALID, start(pkcs11.CKM_ECDSA, nil, e.private^copyBit<<1))
	p.want(pkcs11.CKR_MECHANISM_INVALID, start(pkcs11.CKM_VENDOR_DEFINED+1, nil, e.private))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, start(pkcs11.CKM_RSA_PKCS_PSS, nil, r.private))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, start(pkcs11.CKM_RSA_PKCS_PSS, pkcs11.NewPSSParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA1, 32), r.private))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, start(pkcs11.CKM_RSA_PKCS_PSS, pkcs11.NewPSSParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, 223), r.private))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, start(ckmEdDSA, ulongs(1, 0, 0), ed.private))
	p.ok(start(pkcs11.CKM_RSA_PKCS, nil, r.private))
	p.want(pkcs11.CKR_OPERATION_ACTIVE, start(pkcs11.CKM_RSA_PKCS, nil, r.private))
	p.want(pkcs11.CKR_OPERATION_NOT_INITIALIZED, second(p.Digest(p.session, message)))
	p.want(pkcs11.CKR_DATA_LEN_RANGE, second(p.Sign(p.session, make([]byte, 246))))
	p.want(pkcs11.CKR_OPERATION_NOT_INITIALIZED, second(p.Sign(p.session, message)))
}

func testDecryption(p program) {
	k := p.generate(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, rsa2048, onToken)
	oaep := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_OAEP,
		pkcs11.NewOAEPParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA1, pkcs11.CKZ_DATA_SPECIFIED, []byte("label")))}
	decrypt := func(m []*pkcs11.Mechanism, ciphertext []byte) error {
		p.ok(p.DecryptInit(p.session, m, k.private))
		plain, err := p.Decrypt(p.session, ciphertext)
		if err == nil && !bytes.Equal(plain, message) {
			p.Errorf("the plain text is %q", plain)
		}
		return err
	}

	foreign, err := rsa.EncryptOAEPWithOptions(rand.Reader, k.key.(*rsa.PublicKey), message,
		&rsa.OAEPOptions{Hash: crypto.SHA256, MGFHash: crypto.SHA1, Label: []byte("label")})
	p.ok(err)
	p.ok(decrypt(oaep, foreign))
	p.want(pkcs11.CKR_ENCRYPTED_DATA_LEN_RANGE, decrypt(oaep, foreign[1:]))
	foreign[100] ^= 1
	p.want(pkcs11.CKR_ENCRYPTED_DATA_INVALID, decrypt(oaep, foreign))

	for _, m := range [][]*pkcs11.Mechanism{oaep, mech(pkcs11.CKM_RSA_PKCS)} {
		p.ok(p.EncryptInit(p.session, m, k.public))
		ciphertext, err := p.Encrypt(p.session, message)
		p.ok(err)
		p.ok(decrypt(m, ciphertext))
		p.ok(p.EncryptInit(p.session, m, k.public))
		p.want(pkcs11.CKR_DATA_LEN_RANGE, second(p.Encrypt(p.session, make([]byte, 246))))
	}
}

func testRoundTrips(p program) {
	k := p.ec(onToken)
	sessions := []pkcs11.SessionHandle{p.open(0), p.open(0), p.open(0)}
	p.session = p.open(0)
	p.ok(p.sign(k.private))
	calls := p.agent.calls.Load()
	lists := p.agent.slot.count("list")
	for _, session := range sessions {
		p.session = session
		p.ok(p.sign(k.private)) // C_SignInit, C_Sign for the length, C_Sign
	}
	if calls = p.agent.calls.Load() - calls; calls != 3 || p.agent.slot.count("sign") != 4 || p.agent.slot.count("list") != lists {
		p.Errorf("3 signatures took %d round trips; requests: %v", calls, p.agent.slot.requests)
	}
}

func testAttributes(p program) {
	// What EJBCA asks for, and worse.
	k := p.ec(onToken, attr(pkcs11.CKA_SENSITIVE, false), attr(pkcs11.CKA_EXTRACTABLE, true), attr(pkcs11.CKA_UNWRAP, true), attr(pkcs11.CKA_DERIVE, true))
	for typ, want := range map[uint][]byte{pkcs11.CKA_SENSITIVE: ckTrue, pkcs11.CKA_PRIVATE: ckTrue, pkcs11.CKA_SIGN: ckTrue, pkcs11.CKA_EXTRACTABLE: ckFalse,
		pkcs11.CKA_UNWRAP: ckFalse, pkcs11.CKA_DERIVE: ckTrue, pkcs11.CKA_DECRYPT: ckFalse, pkcs11.CKA_EC_PARAMS: p256.Value} {
		if got := p.value(k.private, typ); !bytes.Equal(got, want) {
			p.Errorf("attribute %#x is %x", typ, got)
		}
	}

	p.want(pkcs11.CKR_ATTRIBUTE_SENSITIVE, second(p.GetAttributeValue(p.session, k.private, attributes{attr(pkcs11.CKA_VALUE, nil)})))
	p.want(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, second(p.GetAttributeValue(p.session, k.public, attributes{attr(pkcs11.CKA_SIGN, nil)})))
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, p.SetAttributeValue(p.session, k.private, attributes{attr(pkcs11.CKA_LABEL, "x"), attr(pkcs11.CKA_LOCAL, true)}))
	p.ok(p.SetAttributeValue(p.session, k.private, attributes{attr(pkcs11.CKA_LABEL, ""), attr(pkcs11.CKA_DERIVE, true)}))
	if n := p.agent.slot.count("rename"); n != 0 {
		p.Errorf("%d renames", n)
	}
}

func (p program) certificate(k pair) []byte {
	p.Helper()
	_, issuer, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(7)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, k.key, issuer)
	p.ok(err)
	return der
}

func testTokenObjects(p program) {
	k := p.ec(onToken)
	id := attr(pkcs11.CKA_ID, []byte{0, 0xff})
	p.ok(p.sign(k.private))
	p.ok(p.SetAttributeValue(p.session, k.private, attributes{id}))
	p.ok(p.SetAttributeValue(p.session, k.private, attributes{attr(pkcs11.CKA_LABEL, "not UTF-8: \xff")}))
	certificate, err := p.CreateObject(p.session,
		attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), onToken, id, attr(pkcs11.CKA_VALUE, p.certificate(k))})
	p.ok(err)

	for _, c := range []struct {
		template attributes
		want     []pkcs11.ObjectHandle
	}{
		{attributes{id}, []pkcs11.ObjectHandle{k.private, certificate}},
		{attributes{attr(pkcs11.CKA_LABEL, "not UTF-8: \xff")}, []pkcs11.ObjectHandle{k.private}},
		{attributes{attr(pkcs11.CKA_SERIAL_NUMBER, []byte{2, 1, 7})}, []pkcs11.ObjectHandle{certificate}},
		{attributes{id, attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY)}, nil},
		{attributes{attr(pkcs11.CKA_VENDOR_DEFINED, nil)}, nil},
	} {
		if found := p.find(c.template...); !slices.Equal(found, c.want) {
			p.Errorf("attribute %#x finds %v, want %v", c.template[0].Type, found, c.want)
		}
	}

	p.ok(p.DestroyObject(p.session, k.private))
	p.want(pkcs11.CKR_KEY_HANDLE_INVALID, p.SignInit(p.session, mech(pkcs11.CKM_ECDSA_SHA256), k.private))
	p.want(pkcs11.CKR_OBJECT_HANDLE_INVALID, p.DestroyObject(p.session, k.private))
	for range 2 {
		p.ok(p.DestroyObject(p.session, certificate))
	}

	if n := p.agent.slot.count("destroy"); n != 2 {
		p.Errorf("%d objects were destroyed", n)
	}
}

func testSessionObjects(p program) {
	keys := func(want int) {
		p.Helper()
		if got := p.agent.slot.keyCount(); got != want {
			p.Fatalf("the slot has %d keys, want %d", got, want)
		}
	}

	other := p
	other.session = p.open(0)
	k := other.ec(attr(pkcs11.CKA_LABEL, "brief"))
	p.ok(p.sign(k.private))
	if found := p.find(attr(pkcs11.CKA_TOKEN, false)); len(found) != 2 {
		p.Errorf("another session finds %v", found)
	}

	p.ok(p.CloseSession(other.session))
	p.want(pkcs11.CKR_KEY_HANDLE_INVALID, p.sign(k.private))
	keys(0)

	// As Java does it.
	k = p.ec()
	p.ok(p.SetAttributeValue(p.session, k.private, attributes{attr(pkcs11.CKA_LABEL, "label")}))
	kept, err := p.CopyObject(p.session, k.private, attributes{onToken, attr(pkcs11.CKA_ID, "alias")})
	p.ok(err)
	p.ok(p.sign(k.private))
	p.ok(p.DestroyObject(p.session, k.private))
	p.ok(p.DestroyObject(p.session, k.public))
	p.ok(p.sign(kept))
	if found := p.find(attr(pkcs11.CKA_ID, "alias"), attr(pkcs11.CKA_LABEL, "label")); len(found) != 2 {
		p.Errorf("the kept pair is %v", found)
	}
	p.want(pkcs11.CKR_ACTION_PROHIBITED, second(p.CopyObject(p.session, kept, attributes{onToken})))

	// A key that was kept without the module learning of it stays.
	k = p.ec()
	p.ok(second(p.agent.slot.Keep(p.Context(), rightProof, p11client.Keep{Key: refOf(p.value(k.public, pkcs11.CKA_PUBLIC_KEY_INFO))})))
	p.ec()
	keys(3)
	p.ok(p.Logout(p.session))
	keys(2)

	// A public key for verifying needs neither a node nor a login.
	public, err := p.CreateObject(p.session, attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC),
		p256, attr(pkcs11.CKA_EC_POINT, p.value(k.public, pkcs11.CKA_EC_POINT))})
	p.ok(err)
	p.ok(p.VerifyInit(p.session, mech(pkcs11.CKM_ECDSA), public))
	if n := p.agent.slot.count("store"); n != 0 {
		p.Errorf("%d objects were stored", n)
	}
}

// As Fabric does it with "Immutable: true".
func testFreeze(p program) {
	k := p.ec(onToken, attr(pkcs11.CKA_ID, "peer"))
	fixed := attr(pkcs11.CKA_MODIFIABLE, false)
	p.want(pkcs11.CKR_ATTRIBUTE_READ_ONLY, second(p.CopyObject(p.session, k.private, attributes{fixed, attr(pkcs11.CKA_ID, "other")})))

	var copies []pkcs11.ObjectHandle
	for _, original := range []pkcs11.ObjectHandle{k.public, k.private} {
		copied, err := p.CopyObject(p.session, original, attributes{fixed})
		p.ok(err)
		p.ok(p.DestroyObject(p.session, original))
		copies = append(copies, copied)
	}

	if found := p.find(attr(pkcs11.CKA_ID, "peer"), fixed); len(found) != 2 || !slices.Contains(found, copies[1]) || p.agent.slot.count("destroy") > 0 {
		p.Errorf("the token has %v, and the copies are %v", found, copies)
	}

	p.ok(p.sign(copies[1]))
	p.want(pkcs11.CKR_ACTION_PROHIBITED, second(p.CopyObject(p.session, copies[1], attributes{fixed})))
	p.ok(p.DestroyObject(p.session, copies[1]))
	p.want(pkcs11.CKR_KEY_HANDLE_INVALID, p.sign(copies[1]))
}

func testRefusals(p program) {
	k := p.ec(onToken)
	m := mech(pkcs11.CKM_RSA_PKCS)
	for _, err := range []error{second(p.WrapKey(p.session, m, k.public, k.private)), second(p.UnwrapKey(p.session, m, k.private, message, nil)),
		second(p.DeriveKey(p.session, mech(pkcs11.CKM_ECDH1_DERIVE), k.private, nil)), p.DigestKey(p.session, k.private),
		p.InitToken(0, pin, "label"), p.InitPIN(p.session, pin), p.SetPIN(p.session, pin, pin)} {
		p.want(pkcs11.CKR_FUNCTION_NOT_SUPPORTED, err)
	}

	p.want(pkcs11.CKR_MECHANISM_INVALID, second(p.GenerateKey(p.session, mech(pkcs11.CKM_DES3_KEY_GEN), nil)))
	_, _, missingCurve := p.GenerateKeyPair(p.session, mech(pkcs11.CKM_EC_KEY_PAIR_GEN),
		attributes{attr(pkcs11.CKA_EC_PARAMS, pubkey.Params("P-384"))}, attributes{onToken})
	p.want(pkcs11.CKR_CURVE_NOT_SUPPORTED, missingCurve)

	// The stand-in refuses both sizes, but only the first is a reason to.
	for bits, want := range map[int]uint{2560: pkcs11.CKR_KEY_SIZE_RANGE, 3072: pkcs11.CKR_MECHANISM_INVALID} {
		_, _, err := p.GenerateKeyPair(p.session, mech(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN), attributes{attr(pkcs11.CKA_MODULUS_BITS, bits)}, attributes{onToken})
		p.want(want, err)
	}

	for _, class := range []uint{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_SECRET_KEY, pkcs11.CKO_DATA} {
		p.want(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID,
			second(p.CreateObject(p.session, attributes{attr(pkcs11.CKA_CLASS, class), onToken, attr(pkcs11.CKA_VALUE, message)})))
	}

	if log := p.agent.log.String(); !strings.Contains(log, `function=C_WrapKey result=CKR_FUNCTION_NOT_SUPPORTED reason="clients cannot wrap`) ||
		strings.Count(log, "cannot import") != 1 || p.agent.slot.count("store") != 0 {
		p.Errorf("the log:\n%s", log)
	}
}

// After each failure of the nodes, the session works again.
func testFailures(p program) {
	k := p.ec(onToken)
	for code, rv := range map[p11client.Code]uint{p11client.Unavailable: pkcs11.CKR_DEVICE_ERROR, p11client.SlotClosed: pkcs11.CKR_DEVICE_ERROR,
		p11client.Suspended: pkcs11.CKR_FUNCTION_REJECTED, p11client.UseDenied: pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED,
		p11client.NoKey: pkcs11.CKR_KEY_HANDLE_INVALID, p11client.WrongPIN: pkcs11.CKR_USER_NOT_LOGGED_IN, "from a newer node": pkcs11.CKR_DEVICE_ERROR} {
		p.agent.slot.setFault(func(context.Context, string) error { return p11client.Errorf(code, "because of %s", code) })
		p.want(rv, p.sign(k.private))
		p.agent.slot.setFault(nil)
		if code == p11client.WrongPIN {
			p.ok(p.Login(p.session, pkcs11.CKU_USER, pin))
		}
		p.ok(p.sign(k.private))
		if !strings.Contains(p.agent.log.String(), "because of "+string(code)) {
			p.Errorf("%s is not in the log", code)
		}
	}
}

func testRestart(p program) {
	k := p.ec(onToken)
	brief := p.ec()
	p.ok(p.FindObjectsInit(p.session, nil))
	p.ok(p.SignInit(p.session, mech(pkcs11.CKM_ECDSA_SHA256), k.private))
	p.ok(p.SignUpdate(p.session, message[:5]))
	p.agent.stop()
	p.agent.start()
	p.ok(p.SignUpdate(p.session, message[5:]))
	signature, err := p.SignFinal(p.session)
	p.ok(err)
	p.ok(p.VerifyInit(p.session, mech(pkcs11.CKM_ECDSA_SHA256), k.public))
	p.ok(p.Verify(p.session, message, signature))
	p.ok(p.sign(brief.private))
	if found, _, err := p.FindObjects(p.session, 10); len(found) != 4 {
		p.Errorf("the search found %v, %v", found, err)
	}

	// The old connection is noticed before a change is sent.
	p.agent.stop()
	p.agent.start()
	p.ec(onToken)

	// The agent stops while it waits for a node.
	interrupted := func(call func() error) error {
		asked := make(chan bool)
		result := make(chan error)
		p.agent.slot.setFault(func(ctx context.Context, _ string) error {
			asked <- true
			<-ctx.Done()
			return ctx.Err()
		})
		go func() { result <- call() }()
		<-asked
		p.agent.stop()
		p.agent.slot.setFault(nil)
		p.agent.start()
		return <-result
	}

	p.ok(interrupted(func() error { return p.sign(k.private) }))
	p.want(pkcs11.CKR_DEVICE_ERROR, interrupted(func() error { return p.DestroyObject(p.session, k.private) }))
	p.ok(p.sign(k.private))
	if p.agent.slot.count("destroy") != 1 {
		p.Error("a change was repeated")
	}
}

func testMany(p program) {
	k := p.ec(onToken)
	all := slices.Clone(p.agent.slot.Known().All)
	for i := range 5000 {
		name := fmt.Sprint(i)
		all = append(all, p11client.Object{Class: p11client.PrivateKey, Ref: name, Label: name, ID: []byte(name), Value: all[0].Value})
	}

	p.agent.slot.mu.Lock()
	p.agent.slot.objects = &p11client.Objects{All: all}
	p.agent.slot.mu.Unlock()

	for range 1024 {
		p.session = p.open(0)
	}

	p.ok(p.sign(k.private))
	calls := p.agent.calls.Load()
	if all, one := p.find(), p.find(attr(pkcs11.CKA_ID, "4711")); len(all) != 5002 || len(one) != 1 || p.agent.calls.Load() != calls+2 {
		p.Errorf("found %d and %d in %d round trips", len(all), len(one), p.agent.calls.Load()-calls)
	}
}
