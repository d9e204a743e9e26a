package webconf

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// crlPages returns the pages of a list in each state, for TestEveryPage.
func crlPages(now time.Time, text string) (list []base.Page) {
	issued := []issuing.Issued{{Serial: "1f", Subject: text, Until: now, CA: true, Request: "r1"},
		{Serial: "2f", Revoked: &issuing.Revoked{Time: now, Reason: "superseded"}}}
	off := issuing.CRLStatus{Slot: "Slot01", Label: text, Fingerprint: "0a"}
	empty := off
	empty.Settings = model.CRLSettings{On: true, Days: 7}
	signed := empty
	signed.Current = &issuing.CurrentCRL{Number: "7", ThisUpdate: now, NextUpdate: now, By: text}
	signed.Unlisted = 1
	signed.Waiting = 1
	signed.Certificates = issued

	doubted := signed
	doubted.Unconfirmed = true
	for _, st := range []issuing.CRLStatus{off, empty, signed, doubted} {
		v := certpages.CRLView{CRLStatus: st, Path: "/crl", Signer: "/crl", WhoOpens: text, URL: text, Values: base.NewForm("settings", nil),
			Issued: listing.New(listing.Request{}, st.Certificates, 5)}
		list = append(list, base.Page{Name: "crl", Title: "Revocation list", Nav: "/keys", Data: v})
	}

	review := issuing.Review{Parts: []issuing.Part{{Name: "Subject", Values: []string{text}}}, Remarks: issuing.Remarks{Warnings: []string{text}}}
	for _, v := range []certpages.RevokeView{{}, {Target: &issued[0]}, {Target: &issued[1], Signs: true}, {Signs: true}} {
		v.CRLStatus = signed
		v.Path = "/crl"
		v.Reasons = base.Choices([]string{"superseded"})
		list = append(list, base.Page{Name: "crlrevoke", Title: "Revoke certificate", Nav: "/keys", Form: failed("revoke", text), Data: v})
	}

	for _, v := range []certpages.RevokeView{
		{CRLStatus: off, WhoOpens: text},
		{CRLStatus: off, Target: &issued[0], Signs: true, Reasons: base.Choices([]string{"superseded"})},
	} {
		v.Path = "/crl"
		list = append(list, base.Page{Name: "crlrevoke", Title: "Revoke certificate", Nav: "/keys", Data: v})
	}

	watched := []crlwatch.Status{{Slot: "Slot01", Issuer: text, Address: text, NextUpdate: now, Due: true,
		Listed: []crlwatch.ListedCertificate{{Serial: "1f", Label: text}, {Serial: "2f"}}}, {Slot: "Slot01", Issuer: "CN=Root"}}
	for _, v := range []certpages.WatchedView{{}, {Lists: watched, Slots: base.Choices([]string{"Slot01"})}} {
		list = append(list, base.Page{Name: "crlwatch", Title: "Watched CRLs", Nav: "/certificates", Data: v})
	}

	list = append(list, base.Page{Name: "crlimport", Title: "Review import", Nav: "/keys", Data: certpages.ImportCRLView{Review: review, Path: "/crl", ID: "id"}})
	return append(list, base.Page{Name: "crlsign", Title: "Review revocation list", Nav: "/keys",
		Data: certpages.SignCRLView{CRLPlan: issuing.CRLPlan{Number: "8", Review: review}, Path: "/crl"}})
}

// TestRevokeInTheConsole follows an intermediate CA from its form to a published list, under a policy with two people.
func TestRevokeInTheConsole(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	alice := a.loggedIn(t)
	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	anyone := a.browser(t)
	if r := alice.get("/slots/CA/new-key"); !strings.Contains(r.body, `value="ec-p384" selected`) {
		t.Error("the form does not propose P-384 for a CA key")
	}

	sub, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "sub"})
	if err != nil {
		t.Fatal(err)
	}

	certify := paths.Certificate("CA", sub.Fingerprint)
	for country, want := range map[string]string{"uk": "United Kingdom is GB", "EU": "does not assign this country code"} {
		alice.post(certify+"/preview", "signer", ca, "use", "ca", "common_name", "CA", "country", country, "crl_urls", "none").wants(t, http.StatusOK, want)
	}

	fields := []string{"signer", ca, "use", "ca", "common_name", "Issuing <CA>", "days", ""}
	alice.post(certify+"/preview", fields...).wants(t, http.StatusUnprocessableEntity, "would never learn that this CA is revoked")
	preview := alice.post(certify+"/preview", append(fields, "crl_urls", "none")...)
	preview.wants(t, http.StatusOK, "1825 days from signing")
	alice.follow(alice.post(certify, hiddenIn(preview)...)).wants(t, http.StatusOK, "The certificate was created")
	chain := alice.get(certify + "/chain.pem").body

	page := paths.CRL("CA", ca)
	public := issuing.CRLPath(ca)
	if r := alice.get(page); !strings.Contains(r.body, `CN=Issuing \&lt;CA\&gt;`) || !strings.Contains(r.text(), "Keyferry signs no CRLs with this key") {
		t.Errorf("before lists are switched on: %s", r.text())
	}
	alice.post(page, "days", "4000").wants(t, http.StatusUnprocessableEntity, "between 1 and 3650")
	alice.follow(alice.post(page, "days", "30")).wants(t, http.StatusOK, "No CRL yet")
	alice.follow(alice.post(page+"/sign", hiddenIn(alice.get(page+"/sign"))...)).wants(t, http.StatusOK, "The CRL with the number 1 was signed")
	anyone.get(public).wants(t, http.StatusNotFound)
	alice.follow(alice.post(page, "days", "30", "public", "yes")).wants(t, http.StatusOK, public)
	first := anyone.get(public)
	anyone.get(public, "If-None-Match", first.header.Get("ETag")).wants(t, http.StatusNotModified)
	alice.upload(page+"/import", "file", "a.crl", chain).wants(t, http.StatusUnprocessableEntity, "has no CRL")

	if err := a.Approvals.SetPolicy(t.Context(), root, "certificate.revoke", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}

	alice.upload(page+"/revoke", "file", "chain.pem", chain).wants(t, http.StatusOK, "Review revocation", "BEGIN CERTIFICATE")
	review := alice.send(page+"/revoke", "reviewed", "yes", "text", chain, "reason", "key-compromise", "later", "yes")
	review.wants(t, http.StatusConflict, "cannot be undone", "reject all certificates below it")
	approval := alice.confirmReview(review).location()
	alice.get(page).wants(t, http.StatusOK, "in no CRL yet: 1 revocation", "a request to revoke it waits")
	bob.get(approval).wants(t, http.StatusOK, "Issuing", "key-compromise", "cannot be undone")
	bob.approves(approval)
	alice.get(page).wants(t, http.StatusOK, "Lacks 1 revocation", "in no CRL yet")
	alice.get(paths.Alerts).wants(t, http.StatusOK, "The revocation list (CRL) of key root in slot CA lacks 1 revocation",
		"The certificate of key sub in slot CA was revoked")
	for _, path := range []string{paths.Key("CA", sub.Fingerprint), certify} {
		alice.get(path).wants(t, http.StatusOK, "The certificate of this key was revoked")
	}
	alice.get("/certificates").wants(t, http.StatusOK, "Revoked")

	approval = alice.post(page+"/sign", hiddenIn(alice.get(page+"/sign"))...).location()
	bob.get(approval).wants(t, http.StatusOK, "New entry", "Issuing")
	bob.approves(approval)
	anyone.get(public).wants(t, http.StatusServiceUnavailable)
	alice.get(page+"/list.crl").wants(t, http.StatusConflict, "lacks 1 revocation")
	if got := alice.get(page + "/list.crl?outdated=yes").body; got != first.body {
		t.Error("the list has changed before it was signed")
	}

	alice.follow(alice.submits(approval, "now")).wants(t, http.StatusOK, "The CRL with the number 2 was signed", "Current")
	list, err := x509.ParseRevocationList([]byte(anyone.get(public).body))
	if err != nil || len(list.RevokedCertificateEntries) != 1 || list.RevokedCertificateEntries[0].SerialNumber.Cmp(certificateIn(t, chain).SerialNumber) != 0 {
		t.Fatalf("%+v, %v", list, err)
	}
	if got := alice.get(page + "/list.crl").body; got != string(list.Raw) {
		t.Error("the download differs from the public list")
	}
}

// TestNodesSignListsAtOnce: each list gets its own number, and the highest one becomes the current one.
func TestNodesSignListsAtOnce(t *testing.T) {
	t.Parallel()
	const rounds = 5
	nodes := newCluster(t, 2)
	for _, a := range nodes {
		a.slot(t, "CA", model.Generated)
	}

	a := nodes[0]
	_, err := a.Cluster.Apply(t.Context(), &commands.SetSync{Slot: "CA", Sync: model.SyncPolicy{Mode: model.Automatic}}, root)
	key, other := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "root"})
	if err != nil || other != nil {
		t.Fatal(err, other)
	}
	if err := a.Issuing.Issue(t.Context(), root, "CA", key.Fingerprint,
		issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root"}}); err != nil {
		t.Fatal(err)
	}
	if err := a.CRLs.Change(t.Context(), root, "CA", key.Fingerprint, issuing.CRLChange{On: new(true)}); err != nil {
		t.Fatal(err)
	}

	eventually(t, "both nodes can sign", func() bool {
		_, err := nodes[1].CRLs.Preview(t.Context(), root.Actor, "CA", key.Fingerprint)
		return err == nil
	})

	var numbers sync.Map
	var signing sync.WaitGroup
	for _, a := range nodes {
		signing.Go(func() {
			for range rounds {
				plan, err := a.CRLs.Sign(t.Context(), root, "CA", key.Fingerprint, "")
				if _, twice := numbers.Swap(plan.Number, true); err != nil || twice {
					t.Errorf("number %q on %s: %v", plan.Number, a.Name(), err)
				}
			}
		})
	}

	signing.Wait()
	nodetest.CatchUp(t, nodes[1].Member, a.Member)
	if list, err := a.CRLs.Current("CA", key.Fingerprint); err != nil || list.Number != fmt.Sprint(2*rounds) {
		t.Errorf("the current list has the number %s: %v", list.Number, err)
	}

	// A node that lacks the CA's new name signs nothing. With automatic renewal, it would otherwise never stop.
	_, err = a.Cluster.Apply(t.Context(), &commands.SetSync{Slot: "CA", Sync: model.SyncPolicy{Mode: model.ByHand}}, root)
	st, other := a.Issuing.Status(t.Context(), "CA", key.Fingerprint)
	if err != nil || other != nil {
		t.Fatal(err, other)
	}

	renamed := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Name: "Renamed"}, Replaces: st.Chain[0].SHA256}
	renamed.Confirm = true
	if err := a.Issuing.Issue(t.Context(), root, "CA", key.Fingerprint, renamed); err != nil {
		t.Fatal(err)
	}

	nodetest.CatchUp(t, a.Member, nodes[1].Member)
	if _, err := nodes[1].CRLs.Sign(t.Context(), root, "CA", key.Fingerprint, ""); err == nil || !strings.Contains(err.Error(), "another name") {
		t.Errorf("with the earlier name: %v", err)
	}
	if _, err := a.CRLs.Sign(t.Context(), root, "CA", key.Fingerprint, ""); err != nil {
		t.Errorf("with the new name: %v", err)
	}
}
