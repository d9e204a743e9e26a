package bench

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// The labels of the slot, and of its CA key.
const (
	featureSlot = "features"
	issuingKey  = "issuing"
)

// A certifiedKey is a key pair on the token.
type certifiedKey struct {
	label       string
	certificate *x509.Certificate
	public      []*pkcs11.Attribute // the numbers of its public key
	private     pkcs11.ObjectHandle // on the floor's token
	keyType     uint
	fingerprint string // once a node has listed it
}

// certificateHash is the name of the key's certificate in a request that replaces it.
func (k *certifiedKey) certificateHash() string {
	return fmt.Sprintf("%x", sha256.Sum256(k.certificate.Raw))
}

// An authority signs certificates outside of Keyferry.
type authority struct {
	key         *rsa.PrivateKey
	certificate *x509.Certificate
}

// A chainedToken has keys with certificates from an issuing CA, that CA's key, and the certificate of its root.
type chainedToken struct {
	stock stock
	bare  *Token // the original, which only floors use

	issuer authority
	ca     *certifiedKey
	keys   []*certifiedKey // RSA and EC in turns
}

func newChainedToken(b *testing.B, keys int) *chainedToken {
	t := new(chainedToken)
	t.open(b)

	material := new(benchCluster).rsaKeys(b, keys/2+2)
	root := newAuthority(b, "Example Root CA", material[0], nil)
	t.issuer = newAuthority(b, "Example Issuing CA", material[1], &root)
	t.store(b, certificateObject("root", root.certificate))
	t.ca = t.add(b, issuingKey, t.issuer.key, t.issuer.certificate)

	for i := range keys {
		var key crypto.Signer = material[2+i/2]
		if i%2 == 1 {
			key = newECKey(b)
		}
		label := fmt.Sprintf("key-%04d", i)
		t.keys = append(t.keys, t.add(b, label, key, t.issuer.certifyServer(b, label, key.Public())))
	}
	return t
}

// open creates the token, and logs in to it.
func (t *chainedToken) open(b *testing.B) {
	dir := b.TempDir()
	soft := hsmtest.SoftHSM(b, dir)
	module := hsmtest.Start(b, soft)
	info, err := module.InitToken(b.Context(), featureSlot, []byte(code), []byte(code))
	check(b, err)
	module.Close()
	t.stock = stock{featureSlot, info.Serial, filepath.Join(dir, "tokens")}
	t.bare = logIn(b, soft, dir)
}

// logIn loads an instance of SoftHSM, and opens its token.
func logIn(b *testing.B, soft hsm.Config, dir string) *Token {
	bare, err := OpenBare(soft.Path, soft.Env["SOFTHSM2_CONF"], dir)
	check(b, err)
	check(b, os.Unsetenv("SOFTHSM2_CONF")) // commands and daemons must not find this token

	token, err := bare.Open(featureSlot, code)
	check(b, err)
	return token
}

// add stores a key pair with its certificate.
func (t *chainedToken) add(b *testing.B, label string, key crypto.Signer, certificate *x509.Certificate) *certifiedKey {
	k := &certifiedKey{label: label, certificate: certificate}
	var private []*pkcs11.Attribute
	switch key := key.(type) {
	case *rsa.PrivateKey:
		k.keyType = pkcs11.CKK_RSA
		k.public, private = rsaNumbers(key)
	case *ecdsa.PrivateKey:
		k.keyType = pkcs11.CKK_EC
		k.public, private = ecNumbers(b, key)
	}

	t.storeCompanions(b, k)
	k.private = t.store(b, append(private, privateTemplate(k.keyType, false, []byte(label), label)...))
	return k
}

// storeCompanions stores the certificate and the public key of a key.
func (t *chainedToken) storeCompanions(b *testing.B, k *certifiedKey) {
	t.store(b, certificateObject(k.label, k.certificate))
	t.store(b, append(k.public, attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), attr(pkcs11.CKA_KEY_TYPE, k.keyType), attr(pkcs11.CKA_TOKEN, false),
		attr(pkcs11.CKA_ID, k.label), attr(pkcs11.CKA_LABEL, k.label), attr(pkcs11.CKA_VERIFY, true)))
}

// store creates an object in the session and moves it to the token, so that SoftHSM writes its file only once.
func (t *chainedToken) store(b *testing.B, template []*pkcs11.Attribute) pkcs11.ObjectHandle {
	object, err := t.bare.bare.ctx.CreateObject(t.bare.s, template)
	check(b, err)
	object, err = t.bare.store(object)
	check(b, err)
	return object
}

func rsaNumbers(k *rsa.PrivateKey) (public, private []*pkcs11.Attribute) {
	modulus := attr(pkcs11.CKA_MODULUS, k.N.Bytes())
	exponent := attr(pkcs11.CKA_PUBLIC_EXPONENT, big.NewInt(int64(k.E)).Bytes())
	return []*pkcs11.Attribute{modulus, exponent}, []*pkcs11.Attribute{
		modulus, exponent, attr(pkcs11.CKA_PRIVATE_EXPONENT, k.D.Bytes()),
		attr(pkcs11.CKA_PRIME_1, k.Primes[0].Bytes()), attr(pkcs11.CKA_PRIME_2, k.Primes[1].Bytes()),
		attr(pkcs11.CKA_EXPONENT_1, k.Precomputed.Dp.Bytes()), attr(pkcs11.CKA_EXPONENT_2, k.Precomputed.Dq.Bytes()),
		attr(pkcs11.CKA_COEFFICIENT, k.Precomputed.Qinv.Bytes()),
	}
}

func ecNumbers(b *testing.B, k *ecdsa.PrivateKey) (public, private []*pkcs11.Attribute) {
	point, err := k.PublicKey.Bytes()
	check(b, err)
	value, err := k.Bytes()
	check(b, err)

	curve := attr(pkcs11.CKA_EC_PARAMS, p256)
	octetString := append([]byte{0x04, byte(len(point))}, point...)
	return []*pkcs11.Attribute{curve, attr(pkcs11.CKA_EC_POINT, octetString)}, []*pkcs11.Attribute{curve, attr(pkcs11.CKA_VALUE, value)}
}

func certificateObject(label string, c *x509.Certificate) []*pkcs11.Attribute {
	return []*pkcs11.Attribute{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), attr(pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKC_X_509), attr(pkcs11.CKA_TOKEN, false),
		attr(pkcs11.CKA_ID, label), attr(pkcs11.CKA_LABEL, label), attr(pkcs11.CKA_SUBJECT, c.RawSubject), attr(pkcs11.CKA_VALUE, c.Raw),
	}
}

func newECKey(b *testing.B) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(b, err)
	return key
}

// newAuthority returns a CA below a parent, or a root if that is nil.
func newAuthority(b *testing.B, name string, key *rsa.PrivateKey, parent *authority) authority {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name, Organization: []string{"Example"}}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	if parent == nil {
		parent = &authority{key, template}
	}
	return authority{key, parent.sign(b, template, key.Public())}
}

func (a authority) certifyServer(b *testing.B, name string, public crypto.PublicKey) *x509.Certificate {
	host := name + ".example.com"
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	return a.sign(b, template, public)
}

func (a authority) sign(b *testing.B, template *x509.Certificate, public crypto.PublicKey) *x509.Certificate {
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, public, a.key)
	check(b, err)
	certificate, err := x509.ParseCertificate(der)
	check(b, err)
	return certificate
}

// revocationList returns a CRL with some entries.
func (a authority) revocationList(b *testing.B, entries int) []byte {
	began := time.Now().Add(-time.Minute)
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: began, NextUpdate: began.AddDate(0, 0, 7)}
	for i := range entries {
		serial := new(big.Int).Lsh(big.NewInt(int64(i+1)), 100)
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries, x509.RevocationListEntry{SerialNumber: serial, RevocationTime: began})
	}

	der, err := x509.CreateRevocationList(rand.Reader, list, a.certificate, a.key)
	check(b, err)
	return der
}
