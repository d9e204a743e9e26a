package daemonpages

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/search"
)

func TestSearchForSigningClient(t *testing.T) {
	v := pagetest.PlainSituation(1, 1, 1)
	v.State.Clients = map[string]model.Client{"builder-7": {}}
	groups := NewSearchPage(v, query.Parse("builder-7"), pagetest.MayAll).Data.(searchView).Groups
	if len(groups) == 0 || groups[0].Hits[0].Path != paths.SigningClient("builder-7") {
		t.Errorf("%+v", groups)
	}
}

func TestSearchFindsTasks(t *testing.T) {
	v := pagetest.PlainSituation(3, 2, 4)
	v.CAs = []issuing.CA{{Slot: "Slot01", Label: "root", Fingerprint: "0a"}}
	for text, want := range map[string]string{"change PIN": base.PINPath, "How do I change the PIN of Slot02?": "/slots/Slot02/rotate",
		"CRLs": "/certificates", "revoke root": paths.CRL("Slot01", "0a"), "delete key": "/keys", "Slot02": "/slots/Slot02",
		"sign CSR": paths.Certificate("Slot01", "0a") + "?do=sign", "All keys": paths.Keys, "Coverage": paths.KeysByNode, "Destroyed": paths.DestroyedKeys,
		"Activation": paths.Activation, "Code holders": paths.CodeHolders, "Restart forecast": paths.RestartForecast, "Roles": paths.Roles,
		"Jobs": "/jobs", "Notifications": paths.Notifications, "Escrow": paths.Escrow, "Trust": "/identity", "isolation": "/slots/Slot01/isolation",
		"wrapped": "/import-wrapped", "export wrapped key": paths.Keys, "pkcs12": "/import-key", "PKCS #12": "/import-key",
		"own policies Slot02": "/policies?slot=Slot02"} {
		if groups := NewSearchPage(v, query.Parse(text), pagetest.MayAll).Data.(searchView).Groups; len(groups) == 0 || groups[0].Hits[0].Path != want {
			t.Errorf("%q finds %+v, want %s first", text, groups, want)
		}
	}
}

func TestSearchFindsSigningOfRequests(t *testing.T) {
	v := pagetest.PlainSituation(1, 1, 1)
	for _, cas := range [][]issuing.CA{nil, {{Slot: "Slot01", Label: "root", Fingerprint: "0a"}}} {
		v.CAs = cas
		groups := NewSearchPage(v, query.Parse("CSR"), pagetest.MayAll).Data.(searchView).Groups
		signs := func(h search.Hit) bool { return strings.HasPrefix(h.Title, "Sign a certificate request") }
		if len(groups) == 0 || !slices.ContainsFunc(groups[0].Hits, signs) {
			t.Errorf("with %d CAs: %+v", len(v.CAs), groups)
		}
	}
}
