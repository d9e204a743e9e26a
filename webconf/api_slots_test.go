package webconf

import (
	"net/http"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/slots"
)

// TestTokenForOneSlot covers the operations whose path does not name the slot, so that the route's permission lets the token in.
func TestTokenForOneSlot(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	a.slot(t, "own", model.Manual)
	request := authn.TokenRequest{Name: "ci", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"own"}}}}
	_, secret, err := authn.CreateToken(t.Context(), a.Cluster, callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}), request, time.Now())
	if err != nil {
		t.Fatal(err)
	}

	network := a.web.Handler()
	s := newSocketFor(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+secret)
		network.ServeHTTP(w, r)
	}))

	denied := func(r reply) {
		t.Helper()
		s.refused(r, http.StatusForbidden, "denied")
	}
	code := []byte(testCode)

	s.ask(get, "/new-slot?label=own", nil, http.StatusOK, nil)
	denied(s.send(get, "/new-slot?label=other", "", nil))
	s.refused(s.asks(post, "/slots", slots.NewSlot{Label: " own ", Mode: model.Generated}), http.StatusConflict, "conflict")
	denied(s.asks(post, "/slots", slots.NewSlot{Label: "other", Mode: model.Generated}))
	a.slot(t, "other", model.Manual)

	s.refused(s.asks(post, "/signing-clients", signing.NewClient{Name: "own", Slot: "own", AllKeys: true}), http.StatusConflict, "needs_approval")
	denied(s.asks(post, "/signing-clients", signing.NewClient{Name: "other", Slot: "other", AllKeys: true}))
	for _, label := range []string{"own", "other"} {
		if _, err := a.Signing.Add(t.Context(), root, signing.NewClient{Name: label, Slot: label, AllKeys: true}); err != nil {
			t.Fatal(err)
		}
	}
	denied(s.send(remove, "/signing-clients/other", "", nil))
	s.refused(s.send(post, "/signing-clients/other/resume", "", nil), http.StatusForbidden, "socket_only")
	s.ask(remove, "/signing-clients/own", nil, http.StatusOK, nil)

	for _, label := range []string{"own", "other"} {
		if err := a.Slots.Deactivate(t.Context(), root, label); err != nil {
			t.Fatal(err)
		}
	}

	own := api.SlotCode{Slot: "own", Node: a.Name(), Code: code}
	denied(s.asks(post, "/activate", api.ActivateSlotsRequest{Codes: []api.SlotCode{own, {Slot: "other", Code: code}}}))
	for _, q := range []api.ActivateSlotsRequest{{Passphrase: []byte(testPassphrase)}, {Account: "carl", Passphrase: []byte(testPassphrase)}} {
		s.refused(s.asks(post, "/activate", q), http.StatusForbidden, "socket_only")
	}

	var job acts.Job
	s.ask(post, "/activate", api.ActivateSlotsRequest{Codes: []api.SlotCode{own}}, http.StatusAccepted, &job)
	s.ask(get, "/jobs/"+job.ID+"?wait=60", nil, http.StatusOK, &job)
	if job.State != acts.JobDone || !a.Slots.IsOpen("own") || a.Slots.IsOpen("other") {
		t.Errorf("only the token's slot must be open after the job %+v", job)
	}
}
