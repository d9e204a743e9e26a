package apiserver

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

func TestCreateSecretKeyWithEscrow(t *testing.T) {
	f := newFixture(t)
	_, err := f.Cluster.Apply(t.Context(), &commands.SetSlotSettings{Slot: "other", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts}, console)
	must(t, err)
	_, err = f.Escrow.CreateMaster(t.Context(), console, escrow.NewMaster{Slot: "other", Label: "escrow-2026"})
	must(t, err)

	body := strings.NewReader(`{"type": "aes-256-wrap", "label": "data-keys", "escrow": true}`)
	w := caller{handler: f.server.SocketHandler()}.send(t, http.MethodPost, "/slots/payments/keys", body, "Content-Type", api.JSON)
	var made issuing.Created
	must(t, json.Unmarshal(w.Body.Bytes(), &made))
	if f.State().Escrow.Keys[made.Fingerprint].Label != "data-keys" {
		t.Errorf("the key is not in escrow: %d %s", w.Code, w.Body)
	}
}
