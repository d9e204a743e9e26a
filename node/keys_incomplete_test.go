package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// covered returns what node1 says of the key with a label.
func (p *programs) covered(label string) coverage.KeyCoverage {
	list := p.members[0].Keys.Coverage()
	if i := slices.IndexFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == label }); i >= 0 {
		return list[i]
	}
	return coverage.KeyCoverage{}
}

// says requires the state of a key on node2, a part of the reason, and the same answer for those who wait.
func (p *programs) says(label string, want coverage.Presence, reason string) {
	p.t.Helper()
	waitFor(p.t, p.members[0], label, "node2", want)
	if got := p.covered(label).Reasons["node2"]; !strings.Contains(got, reason) {
		p.t.Errorf("the reason lacks %q: %s", reason, got)
	}
	r, err := p.members[0].Keys.Ready(p.t.Context(), coverage.Wanted{Slot: "demo", Label: label}, 0)
	if err != nil || r.Ready != (want == coverage.Present) {
		p.t.Errorf("the key is %s, and waiting for it gives %+v, %v", want, r, err)
	}
}

func TestPresentMeansUsable(t *testing.T) {
	t.Parallel()
	var meanwhile atomic.Pointer[func()]
	p := newPrograms(t, 1, newCluster(t, 2, func(c *Config) {
		c.Fault = func(step string) {
			if step != "follow: journaled" {
				return
			}
			if f := meanwhile.Swap(nil); f != nil {
				(*f)()
			}
		}
	}))

	p.scene("a copy is incomplete until a package is carried", func() {
		e := p.newEntry("carried")
		p.expect(e)
		p.synchronize(model.ByHand)
		p.removeCertificates(0, e)
		p.addCertificate(0, e)
		p.relabel(0, e, "renewed")
		p.report(0)
		for _, reason := range []string{`another label there ("carried")`, "is missing", "is outdated", "Create a certificate package"} {
			p.says("renewed", coverage.Incomplete, reason)
		}
		p.carry(0, 1, p.members[0].Sync.BuildCertificates)
		p.says("renewed", coverage.Present, "")
	})

	p.scene("deleted objects are listed, and only the last certificate counts", func() {
		e := p.newEntry("deleted")
		p.expect(e)
		p.others[1].DeleteClass([]byte(e.id), pkcs11.CKO_PUBLIC_KEY)
		p.report(1)
		p.says("deleted", coverage.Present, "")
		p.others[1].DeleteClass([]byte(e.id), pkcs11.CKO_CERTIFICATE)
		p.report(1)
		p.relabel(0, e, "still deleted")
		nodetest.Eventually(p.t, "only the certificate is left as a fault", func() bool {
			return strings.Contains(p.covered("still deleted").Reasons["node2"], "was deleted there. Java and EJBCA do not find the key")
		})
		p.says("still deleted", coverage.Incomplete, "")
		if deleted := p.covered("still deleted").Deleted; len(deleted) != 1 || len(deleted["node2"]) != 2 || len(p.lines(0)) != 3 || len(p.lines(1)) != 1 {
			p.t.Errorf("listed as deleted: %v; node1 has %q, node2 %q", deleted, p.lines(0), p.lines(1))
		}
	})

	p.scene("a rename during the import of a certificate counts", func() {
		e := p.newEntry("raced")
		p.expect(e)
		rename := func() { p.others[1].Relabel([]byte("raced"), "won") }
		meanwhile.Store(&rename)
		p.addCertificate(0, e)
		e.label = "won"
		p.expect(e)
	})

	pair := func(id string) (private, public hsmtest.Object) {
		return hsmtest.NewECPair(t, elliptic.P256()).Halves(id, id)
	}

	p.scene("a public key object with an ID of its own", func() {
		private, public := pair("halves")
		p.others[0].Create(private.With(pkcs11.CKA_SENSITIVE, true))
		p.others[0].Create(public.With(pkcs11.CKA_ID, "other half"))
		p.awaitLike(1, 0)
		p.others[1].Relabel([]byte("other half"), "public half")
		p.others[0].SetID([]byte("halves"), []byte("private half"))
		p.awaitTokens(func(int) []string {
			return []string{objectLine(public[pkcs11.CKA_CLASS], "other half", "public half", ""), objectLine(private[pkcs11.CKA_CLASS], "private half", "halves", "")}
		})
	})

	p.scene("copies with different names from the start are not renamed", func() {
		p.synchronize(model.ByHand)
		private, _ := pair("twice")
		p.others[0].Create(private)
		p.report(0)
		p.others[1].Create(private.With(pkcs11.CKA_LABEL, "otherwise"))
		p.synchronize(model.Automatic)
		p.says("twice", coverage.Incomplete, "different names from the start")
		p.others[1].Relabel([]byte("twice"), "twice")
		p.says("twice", coverage.Present, "")
	})

	// returning gives node2 a key with a certificate and its subject, as after a forced recovery. The nodes in certified have the certificate.
	returning := func(label string, certified ...int) {
		p.synchronize(model.ByHand)
		private, public := pair(label)
		p.others[0].Create(public) // first, or a scan in between would take it for a later change
		p.others[0].Create(private)
		p.report(0)

		listed, err := p.members[0].Sync.Here(p.t.Context(), "demo")
		at := slices.IndexFunc(listed.Keys, func(k hsm.Key) bool { return k.Label == label })
		if err != nil || at < 0 {
			p.t.Fatalf("node1 does not list the key: %v", err)
		}

		certificate := p.certificate(label, label, p.issue(listed.Keys[at]))
		for _, node := range certified {
			p.others[node].Create(certificate)
		}

		p.others[1].Create(public.With(pkcs11.CKA_SUBJECT, string(need(pubkey.CertificateNames([]byte(certificate[pkcs11.CKA_VALUE])))(t).Subject)))
		p.others[1].Create(private)
		p.report(0)
		p.report(1)
		p.synchronize(model.Automatic)
	}

	p.scene("a certificate brings the subject of the public key object", func() {
		returning("returned", 1)
		waitFor(p.t, p.members[0], "returned", "node1", coverage.Present)
		p.says("returned", coverage.Present, "")
	})

	p.scene("public key objects with different subjects from the start", func() {
		returning("subjects", 0, 1)
		p.says("subjects", coverage.Incomplete, "import the key's certificate again")
	})

	p.scene("an old key package undoes nothing", func() {
		p.synchronize(model.ByHand)
		e := p.newEntry("packaged")
		old, _ := made(t, p.members[0], "demo")
		p.relabel(0, e, "later")
		p.synchronize(model.Automatic)
		p.expect(e)
		p.synchronize(model.ByHand)
		p.removeCertificates(0, e)
		p.addCertificate(0, e)
		p.report(0)
		p.bring(1, old)
		p.synchronize(model.Automatic)
		p.expect(e)
	})

	p.scene("a renewed CA certificate does not return as the issuer of a new key", func() {
		ca := hsmtest.NewECPair(t, elliptic.P256())
		private, _ := ca.Halves("ca", "ca")
		first := ca.Certificate(t, "ca", "ca")
		second := ca.Certificate(t, "ca", "ca")
		p.others[0].Create(private.With(pkcs11.CKA_SENSITIVE, true))
		p.others[0].Create(first)
		p.awaitLike(1, 0)
		p.synchronize(model.ByHand)
		p.others[1].Remove(hsmtest.Object{pkcs11.CKA_VALUE: first[pkcs11.CKA_VALUE]})
		p.others[1].Create(second)
		p.report(1)
		issuer := p.ca
		key := p.key
		p.ca, _ = x509.ParseCertificate([]byte(first[pkcs11.CKA_VALUE]))
		p.key = ca.Private.(*ecdsa.PrivateKey)
		p.newEntry("leaf")
		p.ca = issuer
		p.key = key
		p.carry(0, 1, p.members[0].Sync.Build)
		p.synchronize(model.Automatic)
		p.awaitTokens(func(int) []string { return p.lines(1) })
		if len(p.lines(1)) != 5 || !slices.Contains(p.lines(1), objectLine(second[pkcs11.CKA_CLASS], "ca", "ca", second[pkcs11.CKA_VALUE])) {
			t.Errorf("the nodes have %q", p.lines(1))
		}
	})

	p.scene("two renewals leave one certificate under the alias", func() {
		e := p.newEntry("alias")
		p.expect(e)
		p.synchronize(model.ByHand)

		earlier := *e
		for on, mine := range []*entry{&earlier, e} {
			p.removeCertificates(on, mine)
			p.addCertificate(on, mine)
			p.report(on)
		}

		p.synchronize(model.Automatic)
		want := append(e.lines(), objectLine(hsmtest.Number(pkcs11.CKO_CERTIFICATE), "alias", "alias (earlier)", string(earlier.certs[0])))
		slices.Sort(want)
		p.awaitTokens(func(int) []string { return want })
		p.says("alias", coverage.Incomplete, "Java may still choose it")
		p.removeCertificates(0, &earlier)
		p.expect(e)
		p.says("alias", coverage.Present, "")
	})

	p.scene("two key pairs are renamed to one label", func() {
		a := p.newEntry("a")
		b := p.newEntry("b")
		p.expect(a, b)
		p.synchronize(model.ByHand)
		for on, e := range []*entry{a, b} {
			p.relabel(on, e, "current")
			p.report(on)
		}
		p.synchronize(model.Automatic)
		p.expect(a, b)
	})

	p.scene("a certificate that keeps the old ID is not deleted", func() {
		e := p.newEntry("old")
		p.expect(e)
		for _, class := range []int{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY} {
			p.others[1].SetClassID([]byte("old"), []byte("new"), class)
		}
		p.says("old", coverage.Incomplete, "does not have the ID of the key")
		p.others[1].SetID([]byte("old"), []byte("new"))
		e.id = "new"
		p.expect(e)
	})

	p.scene("updates do not delay a restore", func() {
		e := p.newEntry("restored")
		for _, label := range []string{"once", "twice", "again"} {
			p.expect(e)
			p.relabel(0, e, label)
		}
		p.expect(e)
		p.others[1].Delete([]byte(e.id))
		waitFor(t, p.members[0], e.label, "node2", coverage.Removed)
		restore := &commands.RestoreKeys{Slot: "demo", Node: "node2", Keys: []string{p.covered(e.label).Key.Fingerprint}}
		if _, err := p.members[0].Cluster.Apply(t.Context(), restore, console); err != nil {
			t.Fatal(err)
		}
		p.expect(e)
	})

	p.scene("a key under two names, and a name that another key has", func() {
		private, _ := pair("one")
		p.others[0].Create(private)
		p.says("one", coverage.Present, "")
		p.others[0].Create(private.With(pkcs11.CKA_ID, "two"))
		p.says("one", coverage.Incomplete, "node1 has it under 2 names")
		p.others[0].Delete([]byte("two"))
		local, _ := pair("taken")
		p.others[1].Create(local.With(pkcs11.CKA_EXTRACTABLE, false).With(pkcs11.CKA_ID, "")) // so it shares no label
		p.report(1)
		p.others[0].Relabel([]byte("one"), "taken")
		p.report(0)

		if k := p.members[0].Keys.Coverage(); !slices.ContainsFunc(k, func(k coverage.KeyCoverage) bool {
			return k.Nodes["node2"] == coverage.Incomplete && strings.Contains(k.Reasons["node2"], "another key with the same label")
		}) {
			t.Errorf("no conflict in %+v", k)
		}
	})

	p.scene("a repeated failure has its cause", func() {
		p.synchronize(model.ByHand)
		private, public := pair("fixed")
		for on, modifiable := range []bool{true, false} {
			p.others[on].Create(public)
			p.others[on].Create(private.With(pkcs11.CKA_MODIFIABLE, modifiable))
			p.report(on)
		}

		p.others[0].SetID([]byte("fixed"), []byte("moved"))
		before := p.lines(1)
		p.synchronize(model.Automatic)
		await.Until(p.t, promptly, "the failure is a problem", func() bool { return strings.Contains(p.covered("fixed").Failures["node2"], "CKA_MODIFIABLE") })
		p.says("fixed", coverage.Incomplete, "CKA_MODIFIABLE")
		if !slices.Equal(p.lines(1), before) {
			p.t.Errorf("node2 had %q, and has %q", before, p.lines(1))
		}
	})

	p.scene("a change on a node that nobody trusts", func() {
		e := p.newEntry("trusted")
		p.awaitLike(1, 0)
		if _, err := p.members[0].Cluster.Apply(t.Context(), &commands.SetTrust{Trusting: "node1", Trusted: "node2"}, console); err != nil {
			t.Fatal(err)
		}
		p.others[1].Relabel([]byte(e.id), "unwanted")
		p.says("trusted", coverage.Incomplete, "No other node trusts node2")
		if got := p.covered("trusted").Nodes["node1"]; got != coverage.Present {
			t.Errorf("the key is %s on node1", got)
		}
	})
}
