package issuing

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/pki/certs"
)

// withKeyID gives the CA a certificate with a key identifier. That of its lists is 1.
func withKeyID(s *state.State, id byte) {
	summary := model.CertificateSummary{CAName: s.CRLs["key"].Issuer, KeyID: certs.ShortDigest([]byte{id})}
	s.Keys = map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{
		"key": {Fingerprint: "key", Summaries: model.ListOf(summary)}})}}
}

func TestCRLIsDueWhenTheKeyIDChanges(t *testing.T) {
	s := stateWithCA(t)
	signHere(t, s, 90)
	l := s.CRLs["key"]
	l.Settings.Days = 365
	for id, due := range map[byte]bool{1: false, 2: true} {
		withKeyID(s, id)
		if c := CRLSummary(s, l, importTime).Current; c.Due != due || c.OtherKeyID != due {
			t.Errorf("with the identifier %d: %+v", id, c)
		}
	}
}

func TestEntryOfAnotherCAWithTheSameName(t *testing.T) {
	s := stateWithCA(t)
	importInto(t, s, Importing{File: oldList{number: 7, entries: map[int64]int{1: 1}}.der(t)})
	withKeyID(s, 2)

	l := s.CRLs["key"]
	for name, c := range map[string]struct {
		authority []byte
		revoked   bool
	}{
		"the identifier of the CA":  {[]byte{2}, true},
		"the identifier of its CRL": {[]byte{1}, true},
		"an earlier one from SHA-1": {certs.SHA1KeyIDOf(l.PublicKey), true},
		"no identifier":             {nil, true},
		"that of another CA":        {[]byte{3}, false},
	} {
		b := Brief{Issuer: l.Issuer, Serial: "1", Authority: certs.ShortDigest(c.authority)}
		if got := b.RevocationIn(s) != nil; got != c.revoked {
			t.Errorf("%s: revoked: %t", name, got)
		}
	}
}
