package keyforms

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestCerts: the names say which certificates stand beside a key, not in which order or how often.
func TestCerts(t *testing.T) {
	a, b := hsm.Certificate{ID: []byte{1}, DER: []byte("a")}, hsm.Certificate{ID: []byte{1}, DER: []byte("b")}
	other := hsm.Certificate{ID: []byte{2}, DER: []byte("a")}
	key := hsm.Key{Class: hsm.PrivateKey, Type: "RSA", ID: []byte{1}, Public: []byte{1}}
	hash := func(certs ...hsm.Certificate) string {
		for _, h := range Held(hsm.Objects{Keys: []hsm.Key{key}, Certificates: certs}) {
			return string(h.Certs)
		}
		t.Fatal("the key is missing")
		return ""
	}
	one := hash(a)
	if len(one) != model.CertDigestLength {
		t.Errorf("digest %q", one)
	}
	for name, c := range map[string]struct {
		certs []hsm.Certificate
		want  string
	}{
		"none":                      {nil, ""},
		"one of another ID":         {[]hsm.Certificate{other}, ""},
		"twice":                     {[]hsm.Certificate{a, a}, one},
		"beside that of another ID": {[]hsm.Certificate{other, a}, one},
		"in another order":          {[]hsm.Certificate{b, a}, hash(a, b)},
	} {
		if got := hash(c.certs...); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	if hash(b) == one || hash(a, b) == one {
		t.Error("other certificates have the same digest")
	}
}

// TestObstacle: which keys can travel, as far as their attributes tell.
func TestObstacle(t *testing.T) {
	secret := func(kind string, bits int) hsm.Key {
		check := make([]byte, map[string]int{"AES": 16, "generic": 32}[kind])
		check[0] = 1
		return hsm.Key{Class: hsm.SecretKey, Type: kind, Bits: bits, Check: check, Extractable: true}
	}
	sealed := secret("AES", 128)
	sealed.Extractable = false
	foreign := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "06052b8104000a", Public: []byte{1}}
	for name, c := range map[string]struct {
		key  hsm.Key
		want string // the beginning
	}{
		"AES 128": {secret("AES", 128), ""}, "AES 192": {secret("AES", 192), ""}, "AES 256": {secret("AES", 256), ""},
		"AES of unknown length": {secret("AES", 0), ""},
		"HMAC 160":              {secret("generic", 160), ""}, "HMAC 512": {secret("generic", 512), ""},
		"one of 5000 bytes": {secret("generic", 40000), coverage.ObstacleFormat},
		"AES 127":           {secret("AES", 127), coverage.ObstacleFormat}, "sealed": {sealed, coverage.ObstacleExtractable},
		"sealed, on a strange curve": {foreign, coverage.ObstacleFormat},
	} {
		if got := Obstacle(c.key); coverage.ObstacleCode(got) != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
