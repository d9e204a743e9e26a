package signing

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
)

// A desk is a site that answers agents.
type desk struct {
	*site
	mux p11client.Mux
}

func (d *desk) add(t *testing.T, n NewClient) Added {
	t.Helper()
	n.Slot = "code"
	n.PKCS11 = true
	n.AllKeys = len(n.Keys) == 0
	added, err := d.Add(t.Context(), nodetest.Console, n)
	if err != nil {
		t.Fatal(err)
	}
	return added
}

func (d *desk) enroll(t *testing.T, c *p11clienttest.Client, text string) (p11client.Welcome, error) {
	t.Helper()
	code, err := p11client.ParseEnrollmentCode(text)
	if err != nil {
		t.Fatal(err)
	}
	return p11client.OpEnroll.Call(c.Conn(t, &d.mux), c.Proof, p11client.Enroll{Secret: code.Secret[:], Machine: "app1\n"})
}

// later moves the node's clock until the test ends.
func (d *desk) later(t *testing.T, by time.Duration) {
	d.now = d.now.Add(by)
	t.Cleanup(func() { d.now = d.now.Add(-by) })
}

func (d *desk) entries(act, client string) (list []model.Entry) {
	for _, e := range d.h.State().Audit {
		if e.Act == act && e.Object == "signing-client/"+client {
			list = append(list, e)
		}
	}
	return list
}

func answered(t *testing.T, what string, err error, code p11client.Code, words string) {
	t.Helper()
	if p11client.CodeOf(err) != code || (err != nil && !strings.Contains(err.Error(), words)) {
		t.Errorf("%s: %q, %v; want %q with %q", what, p11client.CodeOf(err), err, code, words)
	}
}

// lasting returns a machine whose certificate has another validity.
func lasting(t *testing.T, from, until time.Time) *p11clienttest.Client {
	t.Helper()
	c := p11clienttest.NewClient(t)
	key := c.Certificate.PrivateKey.(*ecdsa.PrivateKey)
	template := &x509.Certificate{NotBefore: from, NotAfter: until}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	c.Certificate = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	return c
}

func TestPKCS11Clients(t *testing.T) {
	d := &desk{site: newSite(t)}
	d.Handle(&d.mux)
	client := func(t *testing.T, name string, perMinute int) *p11clienttest.Client {
		return p11clienttest.Enroll(t, d.h.Cluster, &d.mux, model.Client{Name: name, Slot: "code", PerMinute: perMinute})
	}
	signs := func(c *p11clienttest.Client) error { _, err := d.Admit(c.Caller(), p11client.RightSign); return err }
	hello := func(t *testing.T, c *p11clienttest.Client) (p11client.Welcome, error) {
		return p11client.OpHello.Call(c.Conn(t, &d.mux), nil, p11client.None{})
	}

	t.Run("only the first contact is reported at once", func(t *testing.T) {
		c := client(t, "first", 0)
		for _, want := range []int{1, 0} {
			if _, err := hello(t, c); err != nil || len(d.newContact) != want {
				t.Fatalf("%d reports are due instead of %d: %v", len(d.newContact), want, err)
			}
			for range want {
				<-d.newContact
				d.reportContacts(t.Context(), false)
			}
		}
	})

	t.Run("the last report waits for one that is on its way", func(t *testing.T) {
		if _, err := hello(t, client(t, "last", 0)); err != nil {
			t.Fatal(err)
		}

		var reports sync.WaitGroup
		for range 2 {
			reports.Go(func() {
				d.ReportLast()
				if len(d.h.State().Clients["last"].Contacts) == 0 {
					t.Error("the contact has not reached the cluster")
				}
			})
		}
		reports.Wait()
	})

	t.Run("a code works once", func(t *testing.T) {
		added := d.add(t, NewClient{Name: "once", Rights: []string{"create-single", "sign"}})
		code, _ := p11client.ParseEnrollmentCode(added.EnrollmentCode)
		c := p11clienttest.NewClient(t)
		other := p11clienttest.NewClient(t)
		_, err := hello(t, c)
		answered(t, "before", err, p11client.UnknownClient, "")
		wrong := code
		before := d.h.State().Index
		wrong.Secret[0]++
		_, err = d.enroll(t, c, wrong.Text())
		answered(t, "a wrong code", err, p11client.UnknownClient, "no client has this enrollment code")
		_, err = d.enroll(t, &p11clienttest.Client{Certificate: c.Certificate}, added.EnrollmentCode)
		answered(t, "no PIN", err, p11client.Invalid, "PIN")
		_, err = d.enroll(t, lasting(t, d.now.Add(-time.Hour), d.now.Add(p11client.CertificateLife)), added.EnrollmentCode)
		answered(t, "a long certificate", err, p11client.Invalid, "more than 90 days")
		_, err = d.enroll(t, lasting(t, d.now.Add(time.Hour), d.now.Add(2*time.Hour)), added.EnrollmentCode)
		answered(t, "a clock that is ahead", err, p11client.Invalid, "clocks")
		if s := d.h.State(); s.Index != before+1 || s.Audit[len(s.Audit)-1].Act != "signing.enroll" || s.Audit[len(s.Audit)-1].Result != model.Refused {
			t.Errorf("the log has %d new entries instead of one for the wrong code; the last is %+v", s.Index-before, s.Audit[len(s.Audit)-1])
		}

		for range 2 { // the first reply is lost
			w, err := d.enroll(t, c, added.EnrollmentCode)
			if err != nil || !slices.Equal(w.Rights, []p11client.Right{"sign", "create", "create-single"}) || !w.Current || w.Problem != "" ||
				len(w.Nodes) != 1 || w.Nodes[0].Address != "node1:8443" || !w.Nodes[0].HasSlot || !slices.Equal(w.Nodes[0].Keys, code.Node().Keys) {
				t.Fatalf("%+v, %v", w, err)
			}
		}

		_, err = d.enroll(t, other, added.EnrollmentCode)
		answered(t, "another machine", err, p11client.Expired, "by the machine app1:")
		_, err = d.enroll(t, &p11clienttest.Client{Certificate: c.Certificate, Proof: other.Proof}, added.EnrollmentCode)
		answered(t, "another PIN", err, p11client.Expired, "was used")
		if n := len(d.entries("signing.enroll", "once")); n != 3 { // with the two attempts to use the code again
			t.Errorf("%d entries", n)
		}

		shown, _ := json.Marshal(d.Clients())
		if state := d.h.State().Clients["once"]; state.PerMinute != DefaultPKCS11PerMinute || state.Machine.PIN != c.Proof.Hash() ||
			strings.Contains(string(shown), state.Machine.PIN) || strings.Contains(string(shown), state.Code.Hash) {
			t.Errorf("%+v is shown as %s", state, shown)
		}
	})

	t.Run("a code expires", func(t *testing.T) {
		added := d.add(t, NewClient{Name: "late"})
		d.later(t, model.CodeLife+time.Hour)
		_, err := d.enroll(t, p11clienttest.NewClient(t), added.EnrollmentCode)
		answered(t, "late", err, p11client.Expired, "expired on")
	})

	t.Run("a new code replaces the machine when it is used", func(t *testing.T) {
		old := client(t, "moved", 0)
		next := p11clienttest.NewClient(t)
		first, _ := d.NewCode(t.Context(), nodetest.Console, "moved")
		second, err := d.NewCode(t.Context(), nodetest.Console, "moved")
		answered(t, "a new code", err, "", "")
		answered(t, "the old machine before", signs(old), "", "")
		_, err = d.enroll(t, next, first.EnrollmentCode)
		answered(t, "the replaced code", err, p11client.UnknownClient, "")
		_, err = d.enroll(t, client(t, "bystander", 0), second.EnrollmentCode)
		answered(t, "the certificate of another client", err, p11client.Invalid, "another client")
		_, err = d.enroll(t, next, second.EnrollmentCode)
		answered(t, "the newest code", err, "", "")
		answered(t, "the old machine after", signs(old), p11client.UnknownClient, "")
		answered(t, "the new machine", signs(next), "", "")
		answered(t, "revoking", d.Revoke(t.Context(), nodetest.Console, "moved"), "", "")
		answered(t, "revoked", signs(next), p11client.UnknownClient, "revoked")
	})

	t.Run("renewal", func(t *testing.T) {
		first := client(t, "renewing", 0)
		before := d.h.State().Clients["renewing"]
		renew := func(from, to *p11clienttest.Client) error {
			to.Proof = from.Proof
			_, err := p11client.OpRenew.Call(from.Conn(t, &d.mux), nil, p11client.Renew{Certificate: to.Certificate.Certificate[0]})
			return err
		}

		second := p11clienttest.NewClient(t)
		third := p11clienttest.NewClient(t)
		answered(t, "too long", renew(first, lasting(t, d.now.Add(-time.Hour), d.now.AddDate(1, 0, 0))), p11client.Invalid, "90 days")
		answered(t, "renewing", renew(first, second), "", "")
		answered(t, "again after a lost reply", renew(first, second), "", "")
		answered(t, "the previous certificate", signs(first), "", "")
		answered(t, "renewing again", renew(second, third), "", "")
		answered(t, "the one before the previous", signs(first), p11client.UnknownClient, "")
		answered(t, "the current one", signs(third), "", "")
		for range 4 {
			answered(t, "from the previous one", renew(second, p11clienttest.NewClient(t)), "", "")
		}

		answered(t, "too often", renew(second, p11clienttest.NewClient(t)), p11client.Throttled, "too often")
		after := d.h.State().Clients["renewing"]
		if n := len(d.entries("signing.renew", "renewing")); n != 6 || !after.Until.Equal(before.Until) || after.Version != before.Version {
			t.Errorf("%d entries, and %+v", n, after)
		}

		d.later(t, p11client.CertificateLife)
		answered(t, "expired", signs(second), p11client.Expired, "new enrollment code")
		answered(t, "renewing when expired", renew(second, p11clienttest.NewClient(t)), p11client.Expired, "")
	})

	t.Run("wrong PINs and queries leave the limit alone", func(t *testing.T) {
		c := client(t, "small", 2)
		wrong := &p11clienttest.Client{Certificate: c.Certificate}
		for range freeGuesses {
			answered(t, "wrong", signs(wrong), p11client.WrongPIN, "")
			_, err := hello(t, c)
			answered(t, "hello", err, "", "")
		}

		start := time.Now()
		answered(t, "one too many", signs(wrong), p11client.WrongPIN, "")
		if time.Since(start) < guessDelay {
			t.Error("it was not delayed")
		}

		_, err := d.Admit(c.Caller(), p11client.RightDecrypt)
		answered(t, "another right", err, p11client.RightDenied, "decrypt")
		answered(t, "first", signs(c), "", "")
		answered(t, "second", signs(c), "", "")
		answered(t, "third", signs(c), p11client.Throttled, "2 requests")

		d.reportContacts(t.Context(), false)
		got := d.h.State().Clients["small"].Contacts["node1"]
		entries := d.entries("signing.contacts", "small")
		if got.WrongPINs != 11 || got.Used.IsZero() || len(entries) != 1 || entries[0].Detail != "11 wrong PINs" {
			t.Errorf("%+v, %+v", got, entries)
		}

		before := d.h.State().Index
		signs(wrong)
		d.reportContacts(t.Context(), false)
		if d.h.State().Index != before {
			t.Error("it was reported again at once")
		}

		d.later(t, wrongEvery)
		d.reportContacts(t.Context(), false)
		if d.h.State().Clients["small"].Contact().WrongPINs != 12 {
			t.Error("the last wrong PIN was never reported")
		}
	})

	t.Run("the certificate is for nothing else", func(t *testing.T) {
		c := client(t, "apart", 0)
		if _, err := d.Public(t.Context(), Credential{Certificate: c.Caller().Certificate}, "p256"); err == nil || clientError(err).Code != "unknown_client" {
			t.Errorf("on the HTTPS API: %v", err)
		}
		if issuers := d.Issuers(); len(issuers) > 0 {
			t.Errorf("the console asks for %q", issuers)
		}
	})

	t.Run("a closed slot", func(t *testing.T) {
		c := client(t, "closed", 0)
		d.closed = true
		defer func() { d.closed = false }()
		if w, err := hello(t, c); err != nil || !strings.Contains(w.Problem, "closed") {
			t.Errorf("%+v, %v", w, err)
		}
	})

	t.Run("the cluster and the protocol have the same rights", func(t *testing.T) {
		want := []p11client.Right{p11client.RightSign, p11client.RightDecrypt, p11client.RightDerive, p11client.RightAES, p11client.RightWrap,
			p11client.RightHMAC, p11client.RightCreate,
			p11client.RightSingleCopies, p11client.RightCertificates, p11client.RightRename, p11client.RightDelete}
		if !slices.EqualFunc(model.ClientRights(), want, func(a string, b p11client.Right) bool { return a == string(b) }) {
			t.Error(model.ClientRights())
		}
	})
}
