package syncpkg

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"testing"
)

// TestRSA: a package for an HSM with an RSA transport key opens as FORMAT.md says.
func TestRSA(t *testing.T) {
	w := newWorld(t)
	private := result(rsa.GenerateKey(rand.Reader, 3072))(t)
	stated := w.receiverKeys("node3")
	stated.Transport = result(x509.MarshalPKIXPublicKey(private.Public()))(t)
	stated.Scheme = SchemeRSA
	jws := result(SignReceiverKeys(stated, w.source))(t)
	keys, err := VerifyReceiverKeys(jws, w.trust, testNow)
	must(t, err)
	public := result(x509.ParsePKIXPublicKey(keys.Transport))(t).(*rsa.PublicKey)

	h := w.header()
	content := func() Content {
		wrapped := result(rsa.EncryptOAEP(sha256.New(), rand.Reader, public, w.packageKey, nil))(t)
		return Content{Scheme: SchemeRSA, Ephemeral: []byte{}, PackageKeys: []PackageKey{{"node3", wrapped}}, Keys: w.allKeys(t)}
	}

	file, err := Seal(h, content(), w.recipients("node3"), w.source)
	must(t, err)
	p, err := Open(bytes.NewReader(file), w.opener("node3"))
	must(t, err)
	wrapped, _ := p.Content.PackageKey("node3")
	opened, err := rsa.DecryptOAEP(sha256.New(), nil, private, wrapped, nil)
	if err != nil || !bytes.Equal(opened, w.packageKey) || p.Head.Version != 1 {
		t.Errorf("version %d: %x, %v", p.Head.Version, opened, err)
	}

	for name, damage := range map[string]func(*Content){
		"an ephemeral key":      func(c *Content) { c.Ephemeral = w.ephemeral.PublicKey().Bytes() },
		"no bytes for it":       func(c *Content) { c.Ephemeral = nil },
		"a key wrapped by AES":  func(c *Content) { c.PackageKeys[0].Wrapped = make([]byte, wrappedKey) },
		"a key for a short RSA": func(c *Content) { c.PackageKeys[0].Wrapped = make([]byte, 256) },
		"the other scheme":      func(c *Content) { c.Scheme = SchemeECDHP521 },
	} {
		c := content()
		damage(&c)
		if _, err := Seal(h, c, w.recipients("node3"), w.source); err == nil {
			t.Errorf("%s: sealed", name)
		}
	}

	whole := func(size, receivers int) error {
		c := content()
		c.Scheme, c.PackageKeys[0].Wrapped = SchemeWhole, make([]byte, size)
		for i := range c.PackageKeys[0].Wrapped { // as the package keys of the keys, one after the other
			c.PackageKeys[0].Wrapped[i] = byte(i / 384)
		}

		for i := range c.Keys {
			if k := c.KeyOf(i, "node3"); size == 384*len(c.Keys) && (len(k) != 384 || k[0] != byte(i) || k[383] != byte(i)) {
				t.Errorf("the package key of key %d: %x", i, k)
			}
		}

		to := []string{"node3", "node2"}[:receivers]
		if receivers == 2 {
			c.PackageKeys = append(c.PackageKeys, PackageKey{"node2", c.PackageKeys[0].Wrapped})
		}
		_, err := Seal(h, c, w.recipients(to...), w.source)
		return err
	}

	n := len(content().Keys)
	if err := whole(384*n, 1); err != nil {
		t.Errorf("a package key for each key: %v", err)
	}

	for name, err := range map[string]error{"one package key for all": whole(384, 1), "one byte too many": whole(384*n+1, 1), "two receivers": whole(384*n, 2)} {
		if err == nil {
			t.Errorf("%s: sealed", name)
		}
	}

	for _, scheme := range []string{SchemeWhole, SchemeECDHPerKey} {
		other := stated
		other.Scheme = scheme
		_, err = SignReceiverKeys(other, w.source)
		wantKind(t, err, ErrContent)
	}

	short := stated
	short.Transport = result(x509.MarshalPKIXPublicKey(w.keys["rsa2048"].Public()))(t)
	_, err = SignReceiverKeys(short, w.source)
	wantKind(t, err, ErrContent)
	short.Transport = w.transport["node3"].PublicKey().Bytes()
	_, err = SignReceiverKeys(short, w.source)
	wantKind(t, err, ErrContent)
}

// TestECDHPerKey: each key needs an ephemeral point and a package key.
func TestECDHPerKey(t *testing.T) {
	w := newWorld(t)
	seal := func(change func(*Content)) ([]byte, error) {
		c := Content{Scheme: SchemeECDHPerKey, Ephemeral: []byte{}, Keys: w.allKeys(t)}
		head := append(w.ephemeral.PublicKey().Bytes(), make([]byte, wrappedKey)...)
		c.PackageKeys = []PackageKey{{"node3", bytes.Repeat(head, len(c.Keys))}}
		change(&c)
		return Seal(w.header(), c, w.recipients("node3"), w.source)
	}

	p := result(Open(bytes.NewReader(result(seal(func(*Content) {}))(t)), w.opener("node3")))(t)
	if head := p.Content.KeyOf(1, "node3"); len(head) != 173 || !bytes.HasPrefix(head, w.ephemeral.PublicKey().Bytes()) {
		t.Errorf("the second key has %x", head)
	}

	for name, damage := range map[string]func(*Content){
		"a common ephemeral key":  func(c *Content) { c.Ephemeral = w.ephemeral.PublicKey().Bytes() },
		"one package key too few": func(c *Content) { c.PackageKeys[0].Wrapped = c.PackageKeys[0].Wrapped[173:] },
		"a point off the curve":   func(c *Content) { c.PackageKeys[0].Wrapped[173+100] ^= 1 },
	} {
		t.Run(name, func(t *testing.T) {
			_, err := seal(damage)
			wantKind(t, err, ErrContent)
		})
	}
}
