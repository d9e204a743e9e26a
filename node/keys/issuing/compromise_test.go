package issuing

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCompromiseOfEntriesThatNameNoKey(t *testing.T) {
	const keyCompromise, superseded = 1, 4
	held := func(key string, c model.CertificateSummary) model.Held {
		return model.Held{Fingerprint: key, Summaries: model.ListOf(c)}
	}

	s := &state.State{
		CRLs: map[string]model.CRL{"ca": {Slot: "CA", Key: "ca", Revocations: []model.Revocation{
			{Issuer: "name", Serial: "1", Reason: keyCompromise},
			{Issuer: "name", Serial: "2", Reason: keyCompromise},
			{Issuer: "name", Serial: "3", Reason: superseded},
		}}},
		Issued: []model.IssuedCertificate{
			{Key: "ca", Serial: "1", Certified: "issued"},
			{Key: "ca", Serial: "3", Certified: "replaced"},
			{Key: "another CA", Serial: "1", Certified: "same number"},
		},
		Keys: map[string]map[string]model.Inventory{"web": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{
			"on a token": held("on a token", model.CertificateSummary{Issuer: "name", Serial: "2"}),
			"same ID":    held("same ID", model.CertificateSummary{Issuer: "name", Serial: "2", Foreign: true}),
		})}},
	}

	for key, want := range map[string]bool{"issued": true, "on a token": true, "replaced": false, "same number": false, "same ID": false, "": false} {
		if got := CompromiseOf(s, key) != nil; got != want {
			t.Errorf("the key %q counts as compromised: %t", key, got)
		}
	}
}
