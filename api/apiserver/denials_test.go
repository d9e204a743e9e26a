package apiserver

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestRefusedTokensAreInAuditLog(t *testing.T) {
	f := newFixture(t)
	f.account(t, "ulla", model.RoleGrant{Role: model.CryptoUser})
	id, token := f.token(t, "ulla", "script", time.Hour)
	script := caller{handler: f.server.NetworkHandler(), token: token, address: "192.0.2.7"}
	_, err := f.Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: "other", Isolated: true}, console)
	must(t, err)

	for _, c := range []struct {
		method, target string
		status         int
		object         string // of the entry; empty if there is none
	}{
		{http.MethodGet, "/people", http.StatusOK, ""},
		{http.MethodDelete, "/people/admin", http.StatusForbidden, "node/node1"},
		{http.MethodDelete, api.DryRunPrefix + "/people/admin", http.StatusForbidden, "node/node1"},
		{http.MethodPost, "/people", http.StatusForbidden, "node/node1"}, // only on the socket
		{http.MethodGet, "/slots/other/unsaved", http.StatusNotFound, "slot/other"},
		{http.MethodGet, "/slots/absent/unsaved", http.StatusNotFound, ""},
	} {
		before := len(f.State().Audit)
		if w := script.send(t, c.method, c.target, nil); w.Code != c.status {
			t.Errorf("%s %s: status %d, want %d", c.method, c.target, w.Code, c.status)
		}

		var objects []string
		for _, e := range f.State().Audit[before:] {
			if e.Alert == model.AlertDenied && e.Actor.Token == id && strings.HasPrefix(e.Detail, c.method+" "+api.Prefix+c.target+", from 192.0.2.7: ") {
				objects = append(objects, e.Object)
			}
		}
		if got := strings.Join(objects, " "); got != c.object {
			t.Errorf("%s %s: entries about %q, want %q", c.method, c.target, got, c.object)
		}
	}
}
