package issuing

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestChainRevoked(t *testing.T) {
	ca := func(name, issuer, serial string) *Brief {
		return &Brief{CA: true, CAName: name, Key: name, Issuer: issuer, Serial: serial, SHA256: serial, Ends: importTime.AddDate(1, 0, 0)}
	}
	s := &state.State{CRLs: map[string]model.CRL{"root": {Revocations: []model.Revocation{{Issuer: "root", Serial: "1"}}}}}
	known := []*Brief{ca("root", "root", "0"), ca("policy", "root", "1"), ca("x", "y", "3"), ca("y", "x", "4")}
	revoked := func(issuer string) bool {
		h := NewHierarchy(s, importTime)
		for _, b := range known {
			h.Add(b)
		}
		return h.Rejected(ca("issuing", issuer, "9"))
	}

	if !revoked("policy") || revoked("root") || revoked("x") || revoked("unknown") {
		t.Error("only the CA below the revoked one is affected")
	}

	known = append(known, ca("policy", "root", "2"))
	if revoked("policy") {
		t.Error("a new certificate of the issuer does not count")
	}

	s.CRLs["root"].Revocations[0].Compromised = "policy"
	if !revoked("policy") {
		t.Error("a new certificate for a compromised key counts")
	}
}
