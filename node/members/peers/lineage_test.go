package peers

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"testing"
)

type testKey struct {
	*ecdsa.PrivateKey
	cert *x509.Certificate
}

// certificate returns a certificate of key that shows a lineage.
func certificate(t *testing.T, key *ecdsa.PrivateKey, lineage []byte) *x509.Certificate {
	t.Helper()
	template := &x509.Certificate{ExtraExtensions: LineageExtensions(lineage)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}

	c, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.UnhandledCriticalExtensions) > 0 {
		t.Fatal("older versions would refuse the certificate")
	}
	return c
}

func newKey(t *testing.T) testKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return testKey{key, certificate(t, key, nil)}
}

func at(index uint64) Position {
	return Position{Cluster: "c1", Node: "node2", Era: "first", Index: index}
}

func extend(t *testing.T, lineage []byte, old, next testKey, index uint64) []byte {
	t.Helper()
	longer, err := ExtendLineage(lineage, old, next.cert, at(index))
	if err != nil {
		t.Fatal(err)
	}
	return longer
}

func TestLeads(t *testing.T) {
	first, second, third, stranger := newKey(t), newKey(t), newKey(t), newKey(t)
	once := extend(t, nil, first, second, 10)
	twice := extend(t, once, second, third, 20)

	for _, c := range []struct {
		name         string
		lineage      []byte
		known, shown testKey
		at           Position
		want         bool
	}{
		{"one missed change", once, first, second, at(9), true},
		{"two missed changes", twice, first, third, at(9), true},
		{"only the second change missed", twice, second, third, at(15), true},
		{"no lineage", nil, first, second, at(9), false},
		{"a malformed lineage", once[:len(once)-1], first, second, at(9), false},
		{"the lineage of another key", twice, first, stranger, at(9), false},
		{"a key that was replaced", twice, third, second, at(9), false},
		{"signed by an unknown key", extend(t, nil, stranger, second, 10), first, second, at(9), false},
		{"signed by a key that was replaced", extend(t, once, first, stranger, 30), second, stranger, at(15), false},
		{"a change that an undetected rollback has lost", once, first, second, at(10), false},
		{"a change after one that was lost", twice, first, third, at(15), false},
		{"another era", once, first, second, Position{Cluster: "c1", Node: "node2", Era: "second"}, false},
		{"another cluster", once, first, second, Position{Cluster: "c2", Node: "node2", Era: "first"}, false},
		{"another node", once, first, second, Position{Cluster: "c1", Node: "node3", Era: "first"}, false},
	} {
		leaf := certificate(t, c.shown.PrivateKey, c.lineage)
		if got := LineageLeads(leaf, c.known.cert, c.shown.cert, c.at); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

func TestIndexIsSigned(t *testing.T) {
	old, next := newKey(t), newKey(t)
	s := parse(extend(t, nil, old, next, 10))[0]
	s.Index++
	if s.isSignedBy(old.cert.RawSubjectPublicKeyInfo, at(0)) {
		t.Error("the index of a statement can be changed")
	}
}

func TestOldestStatementsAreDropped(t *testing.T) {
	var lineage []byte
	keys := []testKey{newKey(t)}
	for i := range maxStatements + 1 {
		keys = append(keys, newKey(t))
		lineage = extend(t, lineage, keys[i], keys[i+1], uint64(i+1))
	}

	last := keys[len(keys)-1]
	leaf := certificate(t, last.PrivateKey, lineage)
	if LineageLeads(leaf, keys[0].cert, last.cert, at(0)) || !LineageLeads(leaf, keys[1].cert, last.cert, at(1)) {
		t.Errorf("the lineage does not have exactly the last %d statements", maxStatements)
	}
}
