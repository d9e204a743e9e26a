package webconf

import (
	"crypto/sha256"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/timeline"
)

// TestSignedCertificatesAreListed finds and revokes a certificate that is no longer among the last ones of its CA.
func TestSignedCertificatesAreListed(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	b := a.loggedIn(t)
	sign := func(name string, s issuing.Signing) {
		s.Request = requestNamed(t, name)
		if _, err := a.Issuing.SignRequest(t.Context(), root, "CA", ca, s); err != nil {
			t.Fatal(err)
		}
	}

	sign("mail.example.com", issuing.Signing{Use: issuing.ForTLS, Hosts: []string{"mail.example.com", "imap.example.com"}, Days: 20})
	for i := range 20 {
		sign(fmt.Sprint("Issuing CA ", i), issuing.Signing{Use: issuing.ForCA, Days: 1000, Terms: withoutCRL})
	}

	eventually(t, "the root is in the tree", func() bool { return strings.Contains(b.get("/certificates").body, "level-1") })
	b.get("/certificates").wants(t, http.StatusOK, "Issuing CA 19", "issued by Example Root CA", "22 in total", "Next: Certificate mail.example.com")
	b.get("/").wants(t, http.StatusOK, "What expires", "mail.example.com", "Node identities")
	b.get("/search?q=imap.example").wants(t, http.StatusOK, "Valid · Signed in slot CA")
	b.get("/certificates?days=soon").wants(t, http.StatusBadRequest, "is not a number of days")

	found := b.get("/certificates?text=imap&days=30")
	link := regexp.MustCompile(`href="([^"]+/revoke\?[^"]+)"`).FindStringSubmatch(found.body)
	if link == nil {
		t.Fatalf("nothing can be revoked: %s", found.text())
	}

	form := b.get(html.UnescapeString(link[1]))
	b.confirmReview(b.send(paths.CRL("CA", ca)+"/revoke", append(hiddenIn(form), "reason", "superseded")...))
	b.get("/certificates?show=revoked").wants(t, http.StatusOK, "mail.example.com", "1 found")
	b.get("/").wants(t, http.StatusOK, "Next: CRL Example Root CA")
}

// manyCertificates returns a cluster in which each key has a certificate, and the first one has signed four times as many.
func manyCertificates(keys int) *situation.Situation {
	v := pagetest.PlainSituation(1, 1, 0)
	v.State = statetest.New(1, 1, 0, v.Now)
	until := func(i int) time.Time { return v.Now.Add(time.Duration(i*7919%20000-2000) * time.Hour) }
	ca := statetest.Key("Slot01", 0, v.Now).Fingerprint

	for i := range keys {
		h := statetest.Key("Slot01", i, v.Now)
		summary := model.CertificateSummary{SHA256: h.Fingerprint, Subject: "CN=" + h.Label, Name: h.Label, Serial: h.ID, Issuer: "ca",
			Authority: "id", Until: until(i)}
		if i == 0 {
			summary.CA = true
			summary.CAName = "ca"
			summary.KeyID = "id"
		}
		h.Summaries = model.ListOf(summary)
		v.State.Keys["Slot01"]["node1"] = v.State.Keys["Slot01"]["node1"].WithKey(h.Fingerprint, h)
	}

	for i := range 4 * keys {
		v.State.Issued = append(v.State.Issued, model.IssuedCertificate{Slot: "Slot01", Key: ca, Issuer: "ca", Until: until(i), Time: v.Now.AddDate(-1, 0, 0),
			Serial: fmt.Sprintf("%.20x", sha256.Sum256(fmt.Append(nil, i))), Subject: fmt.Sprintf("CN=host%d.example.com,O=Example", i)})
	}
	return new(situation.Source).Complete(func() *situation.Situation { return v })
}

// registerPages build the pages whose work grows with the number of certificates.
var registerPages = map[string]func(*situation.Situation) base.Page{
	"list": func(v *situation.Situation) base.Page {
		return certpages.NewCertificatesPage(v, certpages.CertificatesRequest{List: asking(situation.KeyFilter{}, "expires", 1).List})
	},
	"overview": func(v *situation.Situation) base.Page {
		o := alertpages.NewOverviewView(v, nil)
		o.Timeline = timeline.For(v, register.Of(v), root.Actor)
		return base.Page{Name: "overview", Nav: "/", Data: o}
	},
}

// TestRegisterGrowsLinearly counts allocations, which do not depend on the machine. BenchmarkRegister measures the time.
func TestRegisterGrowsLinearly(t *testing.T) {
	small := manyCertificates(500)
	large := manyCertificates(5000)
	for name, build := range registerPages {
		few := testing.AllocsPerRun(2, func() { build(small) })
		many := testing.AllocsPerRun(2, func() { build(large) })
		t.Logf("%s: %.0f and %.0f allocations", name, few, many)
		if many > 12*few {
			t.Errorf("%s: ten times as many certificates take %.1f times as many allocations", name, many/few)
		}
	}
}

func BenchmarkRegister(b *testing.B) {
	files, err := base.NewStatic()
	if err != nil {
		b.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		b.Fatal(err)
	}

	for _, keys := range []int{500, 5000} {
		v := manyCertificates(keys)
		for name, build := range registerPages {
			b.Run(fmt.Sprint(name, "/", keys), func(b *testing.B) {
				for b.Loop() {
					p := build(v)
					p.Permits = pagetest.MayAll
					if _, err := draw(views, p); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
