package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// The cluster knows what each key is for: from its creator, from its certificate, and of keys that other programs have created. A slot takes
// only what it is for, also when a package arrives after people have changed that.
func TestSlotIsForSomeKeys(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	two := members[1]

	for _, m := range members {
		if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "ca", Mode: model.Generated, OpenAlone: true, Sync: model.ByHand}); err != nil {
			t.Fatal(err)
		}
	}

	kind := func(fp, want string) {
		t.Helper()
		if got := one.State().KeyKind("ca", fp); got != want {
			t.Errorf("the key is for %s, want %s", got, want)
		}
	}

	limit := func(uses ...string) {
		t.Helper()
		p, err := one.Slots.SetSettings(t.Context(), console, &commands.SetSlotSettings{Slot: "ca", Uses: uses, Accounts: model.AllAccounts})
		if err != nil || len(p.Uses) != len(uses) {
			t.Fatalf("%+v, %v", p, err)
		}
	}

	says := func(what string, err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", what, err, want)
		}
	}

	root, err := one.Issuing.Create(t.Context(), console, "ca", issuing.NewKey{Label: "root"})
	if err != nil {
		t.Fatal(err)
	}

	kind(root.Fingerprint, model.UseCA)
	responder, err := one.Issuing.Create(t.Context(), console, "ca", issuing.NewKey{Label: "ocsp", Kind: model.UseOCSP})
	if err != nil {
		t.Fatal(err)
	}

	kind(responder.Fingerprint, model.UseOCSP)
	if s, err := one.Issuing.Status(t.Context(), "ca", responder.Fingerprint); err != nil || s.Next.Use != issuing.ForOCSP {
		t.Errorf("its certificate is proposed for %q, %v", s.Next.Use, err)
	}

	tls := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForTLS, Hosts: []string{"a.example"}}}
	if err := one.Issuing.Issue(t.Context(), console, "ca", responder.Fingerprint, tls); err != nil {
		t.Fatal(err)
	}
	kind(responder.Fingerprint, model.UseOther)

	limit(model.UseNewOther)
	_, err = one.Issuing.Create(t.Context(), console, "ca", issuing.NewKey{Label: "ca", Kind: model.UseCA})
	says("a new CA key", err, "does not allow new CA keys")
	server, err := one.Issuing.Create(t.Context(), console, "ca", issuing.NewKey{Label: "server"})
	if err != nil {
		t.Fatal(err)
	}
	kind(server.Fingerprint, model.UseOther)
	says("a certificate of the CA", one.Issuing.Issue(t.Context(), console, "ca", root.Fingerprint,
		issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root"}}), "does not allow CA keys")

	limit(model.UseNewCA, model.UseOther)
	job, err := one.Sync.Build(t.Context(), console, "ca", nil)
	if err == nil {
		_, err = one.Jobs.Wait(t.Context(), job)
	}
	if err != nil {
		t.Fatal(err)
	}

	limit(model.UseOther) // while the package is on its way
	nodetest.Eventually(t, "node2 knows that", func() bool { return len(two.State().Slots["ca"].Settings.Uses) == 1 })
	list, err := one.Sync.List()
	if err != nil || len(list) != 1 {
		t.Fatalf("%d packages, %v", len(list), err)
	}

	file, err := one.Sync.File(list[0])
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	brought, err := two.Sync.Stage(t.Context(), console.Actor, file)
	if err != nil {
		t.Fatal(err)
	}
	_, err = two.Sync.Import(t.Context(), console, brought.SHA256)
	says("the import", err, "does not allow CA keys")
}
