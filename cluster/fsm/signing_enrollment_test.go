package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// pkcs11Client is a good PKCS#11 client.
func pkcs11Client(name string, rights ...string) model.Client {
	c := testClient(name)
	c.PKCS11, c.Rights, c.Code.Hash, c.Token = true, rights, c.Token, ""
	return c
}

func machineCertificate(name string) model.MachineCertificate {
	return model.MachineCertificate{Hash: model.CertificateHash([]byte("certificate " + name)), Until: epoch.AddDate(0, 2, 0)}
}

func enrolls(name string) step {
	return step{"node1", daemon1, &commands.EnrollClient{
		Name:        name,
		Code:        pkcs11Client(name).Code.Hash,
		Machine:     "app1",
		Address:     "192.0.2.7",
		PIN:         testInvite(72),
		Certificate: machineCertificate(name),
	}}
}

func renews(name string) step {
	return step{"node1", daemon1, &commands.RenewClient{Name: name, From: machineCertificate(name).Hash, Certificate: machineCertificate(name + " next")}}
}

func newCode(name, slot string) *commands.IssueClientCode {
	return &commands.IssueClientCode{Name: name, Slot: slot, Code: testInvite(73)}
}

// registerPKCS11 puts a PKCS#11 client without a version into a State.
func registerPKCS11(s *state.State, name, slot string, uses ...string) {
	c := pkcs11Client(name)
	c.Slot = slot
	c.Uses = uses
	s.Clients = cow.With(s.Clients, name, c)
}

// clientsBase has the slot payments with the keys ca-2026 (key-1) and other (key-2).
func clientsBase(t *testing.T) *state.State {
	other := testHeld("key-2")
	other.Label = "other"
	other.ID = "02"
	return play(t, new(state.State), append(founding(), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node1", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("101")}}, person("vera", model.RoleGrant{Role: model.Auditor}),
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1"), other}, Complete: true}})...)
}

func wantReason(t *testing.T, what string, s *state.State, st step, want string) {
	t.Helper()
	_, err := try(t, s, st)
	if (want == "" && err != nil) || (want != "" && (err == nil || !strings.HasPrefix(reasonOf(err), want))) {
		t.Errorf("%s: %v; want %q", what, err, want)
	}
}

func TestEnrollment(t *testing.T) {
	add := step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightSign, model.RightDecrypt)}}
	base := clientsBase(t)
	added := play(t, base, add)
	enrolled := play(t, added, enrolls("app"))

	wantReason(t, "a used code", enrolled, enrolls("app"), "client-code")
	late := *added
	c := added.Clients["app"]
	c.Code.Until = epoch
	late.Clients = cow.With(late.Clients, "app", c)
	wantReason(t, "an expired code", &late, enrolls("app"), "client-code")
	long := renews("app")
	long.cmd.(*commands.RenewClient).Certificate.Until = epoch.AddDate(0, 4, 0)
	wantReason(t, "a long certificate", enrolled, long, "client-certificate")
	wantReason(t, "a renewal before the enrollment", added, renews("app"), "client-replaced")
	often := enrolled
	for range model.MaxRenewals {
		often = play(t, often, renews("app"))
	}
	wantReason(t, "too many renewals", often, renews("app"), "client-renewals")

	forged := pkcs11Client("app")
	forged.Machine = enrolled.Clients["app"].Machine
	forged.Code.Until = epoch.AddDate(1, 0, 0)
	if c := play(t, base, step{"node1", anna, &commands.AddClient{Client: forged}}).Clients["app"]; c.Enrolled() ||
		c.Code.Until.Sub(c.Created) != model.CodeLife {
		t.Errorf("the person who adds a client decides about its machine or its code's end: %+v", c)
	}

	t.Run("a restore", func(t *testing.T) {
		resume := step{"node9", anna, &commands.ReopenClient{Name: "app", Slot: "payments"}}
		on9 := func(st step) step { return step{"node9", model.Actor{Kind: model.ByNode, Name: "node9"}, st.cmd} }
		wantReason(t, "a pending code", play(t, restoreOn(t, added, "node9", "anna"), resume), on9(enrolls("app")), "client-code")
		s := restoreOn(t, enrolled, "node9", "anna")
		wantReason(t, "renewing while suspended", s, on9(renews("app")), "signing-suspended")
		wantReason(t, "renewing when resumed", play(t, s, resume), on9(renews("app")), "")
		code := newCode("app", "payments")
		code.Replaces = s.Clients["app"].Version
		if c := play(t, s, step{"node9", anna, code}).Clients["app"]; c.Closed || c.Enrolled() || !c.Code.Works(epoch.Add(time.Hour)) {
			t.Errorf("with a new code: %+v", c)
		}
	})
}

func TestGrantingRights(t *testing.T) {
	base := clientsBase(t)
	https := testClient("web")
	https.Rights = []string{model.RightSign, model.RightDelete}
	wantReason(t, "an HTTPS client", base, step{"node1", anna, &commands.AddClient{Client: https}}, "client-right-kind delete")
	for _, rights := range [][]string{{"export"}, {model.RightWrap}, {model.RightSign, model.RightSign}, {model.RightSingleCopies}} {
		wantCode(t, (&commands.AddClient{Client: pkcs11Client("app", rights...)}).Validate(), model.Invalid)
	}

	s := play(t, base, step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightDecrypt, model.RightRename)}})
	grant := func(rights ...string) step {
		return step{"node1", anna, changeOf("app", func(c *commands.ChangeClient) {
			c.Rights = rights
			c.Replaces = s.Clients["app"].Version
		})}
	}
	old := play(t, s, step{"node1", anna, &commands.SetSlotSettings{Slot: "payments", Uses: model.KeyKinds(), Accounts: model.AllAccounts}})
	wantReason(t, "a slot without new keys", old, grant(model.RightCreate), "client-right-create")

	ruled := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	wantReason(t, "fewer rights", ruled, grant(model.RightRename), "")
	wantReason(t, "no list, which means signing", ruled, grant(), "needs-approval")
	for _, right := range []string{model.RightSign, model.RightDerive, model.RightCreate, model.RightCertificates, model.RightDelete} {
		wantReason(t, right, ruled, grant(model.RightDecrypt, right), "needs-approval")
	}
	s = play(t, s, grant(model.RightAES), step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	wantReason(t, model.RightWrap, s, grant(model.RightAES, model.RightWrap), "needs-approval")
}

// A client changes its own keys in its own slot, each change with its right, and never where people would have to approve.
func TestClientActs(t *testing.T) {
	base := clientsBase(t)
	withClient := func(rights ...string) *state.State {
		return play(t, base, step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", rights...)}}, enrolls("app"))
	}

	by := func(cmd commands.Command) step {
		return step{"node1", model.Actor{Kind: model.ByClient, Name: "app"}, cmd}
	}
	act := func(name, key string, kinds ...string) *commands.BeginAct {
		c := &commands.BeginAct{ID: "act-9", Act: name, Object: "slot/payments", Slot: "payments", Permission: model.MayManageKeys, Kinds: model.ListOf(kinds...)}
		if key != "" {
			c.Keys = model.ListOf(model.ActKey{Fingerprint: key})
		}
		return c
	}

	destroy := &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}
	for needed, cmd := range map[string]commands.Command{
		model.RightCreate:       act(commands.ActKeyCreate, "", model.UseOther),
		model.RightRename:       act(commands.ActKeyRename, "key-1"),
		model.RightCertificates: act(commands.ActCertificateImport, "key-1", model.UseCA),
		model.RightDelete:       destroy,
	} {
		for _, right := range []string{model.RightSign, model.RightCreate, model.RightRename, model.RightCertificates, model.RightDelete} {
			if _, err := try(t, withClient(right), by(cmd)); (err == nil) != (right == needed) || (err != nil && !isCode(err, model.Denied)) {
				t.Errorf("%s with the right %s: %v", commands.ActName(cmd), right, err)
			}
		}
	}

	s := withClient(model.ClientRights()...)
	if e := play(t, s, by(act(commands.ActKeyCreate, "", model.UseOther))).Audit; e[len(e)-1].Actor.String() != "client/app" ||
		e[len(e)-1].Result != model.Started {
		t.Errorf("%+v", e[len(e)-1])
	}

	elsewhere := act(commands.ActKeyCreate, "", model.UseOther)
	elsewhere.Slot = "tls"
	wantReason(t, "another slot", s, by(elsewhere), "not-permitted")
	wantReason(t, "another key", s, by(act(commands.ActKeyRename, "key-2")), "client-no-key")
	wantReason(t, "destroying another key", s, by(&commands.DestroyKey{Slot: "payments", Key: "key-2"}), "client-no-key")
	wantReason(t, "another purpose", s, by(act(commands.ActKeyCreate, "", model.UseOCSP)), "client-no-use")
	for _, name := range []string{commands.ActKeyImport, model.ActCertificateIssue, model.ActKeyRemoveHere} {
		wantReason(t, name, s, by(act(name, "key-1", model.UseCA)), "client-no-right")
	}
	wantReason(t, "adding a client", s, by(&commands.AddClient{Client: testClient("more")}), "client-no-right")
	wantReason(t, "revoked", play(t, s, step{"node1", anna, &commands.RevokeClient{Name: "app", Slot: "payments"}}), by(destroy), "client-gone")

	for _, policy := range []string{model.ActKeyDestroy, model.ActKeyRemoveHere} {
		ruled := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: policy, Needs: 1, Role: model.Auditor}})
		wantReason(t, policy, ruled, by(destroy), "client-needs-approval "+policy)
		wantReason(t, "asking for approval", ruled, asks("approval-1", "node1", by(nil).actor, destroy), "client-no-right")
		if !ruled.GuardsDestruction() || s.GuardsDestruction() {
			t.Errorf("nobody is warned of the policy %s", policy)
		}
	}

	other := testClient("other")
	rename := act(commands.ActKeyRename, "key-1")
	other.Keys = []string{"theirs"}
	rename.Renamed.Label = "theirs"
	ruled := play(t, s, step{"node1", anna, &commands.AddClient{Client: other}},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	wantReason(t, "a name that gives its key to another client", ruled, by(rename), "client-needs-approval")
}
