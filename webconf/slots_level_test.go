package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

// A security officer sets the level of an HSM's token on the slot's page. For SoftHSM, level 1 is the consent to get keys from HSMs.
func TestSecurityLevel(t *testing.T) {
	t.Parallel()
	one := newCluster(t, 1)[0]
	one.administrator(t)
	anna := one.colleague(t, "anna", model.RoleGrant{Role: model.SecurityOfficer}, model.RoleGrant{Role: model.CryptoOfficer})
	one.slot(t, "soft", model.Generated)
	eventually(t, "the cluster knows that the token is software", func() bool { return one.State().Slots["soft"].Seats["node1"].Software })
	anna.post("/slots/soft/level", "node", "node1", "level", "1").wants(t, http.StatusSeeOther)
	anna.get("/slots/soft/level").wants(t, http.StatusOK, "1: software", "Gets keys from HSMs without a level")
	anna.post("/slots/soft/level", "node", "node1", "level", "3").wants(t, http.StatusUnprocessableEntity, "is software, so its security level is 1")

	seat := model.Seat{Module: "luna", Serial: "1234", Mode: model.Manual, State: model.Down, MaxCode: 255}
	seat.Relay = coverage.RelaySoftware
	if _, err := one.Cluster.Apply(t.Context(), &commands.PutSeat{Slot: "hard", Seat: seat}, root); err != nil {
		t.Fatal(err)
	}

	anna.get("/slots/hard/level").wants(t, http.StatusOK, "Not set", "Set security level")
	if strings.Contains(anna.get("/slots/hard").body, "through software") {
		t.Error("a token without a level has the notice about software")
	}

	anna.post("/slots/hard/level", "node", "node1", "level", "high").wants(t, http.StatusUnprocessableEntity, "Choose a security level.")
	anna.follow(anna.post("/slots/hard/level", "node", "node1", "level", "3")).
		wants(t, http.StatusOK, "The security level of the token on node1 has been changed.")
	anna.get("/slots/hard/level").wants(t, http.StatusOK, "node1 3: HSM with FIPS 140-2 level 2")
	if got := one.State().Slots["hard"].Seats["node1"].Level; got != 3 {
		t.Errorf("level %d", got)
	}
	anna.get("/slots/hard").wants(t, http.StatusOK, "Backups of this slot pass through software on node1.")
	anna.get("/audit").wants(t, http.StatusOK, "Security level of a token set")
}
