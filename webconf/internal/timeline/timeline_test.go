package timeline

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
)

var now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

func inDays(n int) time.Time { return now.AddDate(0, 0, n) }

func of(state *state.State, user string) *Timeline {
	s := &situation.Situation{Now: now, Node: "node1", State: state}
	return For(s, register.Of(s), model.Actor{Kind: model.ByAccount, Name: user})
}

func signed(subject string, until time.Time) model.IssuedCertificate {
	return model.IssuedCertificate{Slot: "Slot01", Key: "ca", Subject: "CN=" + subject, Serial: fmt.Sprintf("%x", until.Unix()), Until: until, Time: inDays(-365)}
}

func TestAxis(t *testing.T) {
	lastX := 0.0
	lastBin := 0
	for left := -time.Hour; left < 25*365*day; left += 5 * time.Hour {
		bin, x := place(left)
		if x < lastX || x > laterX || bin < lastBin || bin > lastBin+1 {
			t.Fatalf("%s is in bin %d at %f, after bin %d at %f", left, bin, x, lastBin, lastX)
		}
		lastX = x
		lastBin = bin
	}

	for i, p := range periods {
		at, _ := place(p.end)
		after, _ := place(p.end + time.Second)
		if column(at) != i+1 || column(after) != i+2 {
			t.Errorf("the table counts %s in column %d, and what follows in %d", p.Label, column(at), column(after))
		}
	}
}

func TestCertificates(t *testing.T) {
	state := statetest.New(1, 1, 0, now)
	if of(state, "") != nil {
		t.Error("there is a timeline of nothing")
	}

	state.Issued = []model.IssuedCertificate{
		signed("forgotten", inDays(-31)), signed("lapsed", inDays(-2)), signed("renewed", inDays(-1)), signed("renewed", inDays(300)),
		signed("soon", inDays(5)), signed("distant", inDays(9000)), signed("endless", time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)),
	}
	l := of(state, "").Lanes[0]

	var dots []string
	for _, d := range l.Dots {
		dots = append(dots, d.Class+" "+d.Title)
	}
	want := []string{"info distant: 2051-08-23", "info renewed: 2027-10-28", "warn soon: 2027-01-06", "bad lapsed: 2026-12-30"}
	if !slices.Equal(dots, want) || l.Next.Name != "soon" || fmt.Sprint(l.Counts) != "[1 1 0 0 1 0 0 1]" {
		t.Errorf("the dots are %q, the next is %s, and the counts are %v", dots, l.Next.Name, l.Counts)
	}
}

func TestSizeIsFixed(t *testing.T) {
	state := statetest.New(1, 1, 0, now)
	for i := range model.MaxIssued {
		state.Issued = append(state.Issued, signed(fmt.Sprint(model.MaxIssued-i), now.Add(time.Duration(model.MaxIssued-i)*10*time.Hour)))
	}

	line := of(state, "")
	l := line.Lanes[0]
	if l.Total != model.MaxIssued || len(l.Dots) != laterBin || len(line.Upcoming) != maxUpcoming || line.Upcoming[maxUpcoming-1].Name != "10" {
		t.Errorf("%d items have %d dots, and the next are %+v", l.Total, len(l.Dots), line.Upcoming)
	}
}

func TestAutomaticCRL(t *testing.T) {
	for _, c := range []struct {
		days  int
		state model.SeatState
		class string
	}{{6, model.Active, "info automatic"}, {6, "", "info"}, {1, model.Active, "warn"}, {-100, model.Active, "bad"}} {
		state := statetest.New(1, 1, 1, now)
		state.Slots["Slot01"].Seats["node1"] = model.Seat{State: c.state}
		key := statetest.Key("Slot01", 0, now).Fingerprint
		state.CRLs = map[string]model.CRL{key: {Slot: "Slot01", Key: key, Settings: model.CRLSettings{On: true, Automatic: true},
			Current: model.SignedCRL{DER: []byte{1}, ThisUpdate: inDays(c.days - 7), NextUpdate: inDays(c.days)}}}

		line := of(state, "")
		needsSomebody := c.days > 0 && !line.Automatic
		if got := line.Lanes[0].Dots[0].Class; got != c.class || (len(line.Upcoming) > 0) != needsSomebody {
			t.Errorf("%+v: the dot is %q, and the next are %+v", c, got, line.Upcoming)
		}
	}
}

// A person has to sign the next CRL if the imported one may be incomplete.
func TestIncompleteCRLIsNotAutomatic(t *testing.T) {
	state := statetest.New(1, 1, 1, now)
	key := statetest.Key("Slot01", 0, now).Fingerprint
	state.CRLs = map[string]model.CRL{key: {Slot: "Slot01", Key: key, Settings: model.CRLSettings{On: true, Automatic: true},
		Current: model.SignedCRL{DER: []byte{1}, ThisUpdate: inDays(-1), NextUpdate: inDays(6), Scoped: true}}}

	if line := of(state, ""); line.Automatic || len(line.Upcoming) == 0 {
		t.Errorf("automatic: %v; the next are %+v", line.Automatic, line.Upcoming)
	}
}

func TestTokensOfOthers(t *testing.T) {
	state := statetest.New(1, 0, 0, now)
	state.Accounts = map[string]model.Account{}
	for name, role := range map[string]string{"alice": model.SecurityOfficer, "bob": model.Auditor} {
		state.Accounts[name] = model.Account{Name: name, Roles: []model.RoleGrant{{Role: role}},
			APITokens: []model.APIToken{{ID: "ci.1", Created: now, Expires: inDays(9)}}}
	}

	for user, want := range map[string]int{"alice": 2, "bob": 1} {
		if got := of(state, user).Lanes[0].Total; got != want {
			t.Errorf("%s sees %d API tokens, want %d", user, got, want)
		}
	}
}

func TestCache(t *testing.T) {
	var cache Cache
	at := func(state *state.State, later time.Duration) *situation.Situation {
		return &situation.Situation{Now: now.Add(later), Node: "node1", State: state}
	}

	state := statetest.New(1, 2, 0, now)
	state.Issued = []model.IssuedCertificate{signed("secret", now.Add(30*time.Second))}
	first := cache.certificatesIn(at(state, 0))

	next := *state
	next.Index++
	if cache.certificatesIn(at(&next, time.Second)) != first {
		t.Error("a change that concerns no certificate builds the register again")
	}
	for range 2 {
		if dots := cache.For(at(state, 0), model.Actor{}).Lanes[0].Dots; len(dots) != 1 {
			t.Errorf("the dots are %+v", dots)
		}
	}

	view := views.Hiding(state, []string{"Slot01"})
	if line := cache.For(at(view, 0), model.Actor{}); line != nil {
		t.Errorf("a view without the slot has %+v", line.Upcoming)
	}

	if l := cache.For(at(state, 31*time.Second), model.Actor{}).Lanes[0]; l.Expired() != 1 {
		t.Errorf("after the expiry, the counts are %v", l.Counts)
	}

	next.Issued = append(slices.Clone(state.Issued), signed("new", inDays(90)))
	if l := cache.For(at(&next, 31*time.Second), model.Actor{}).Lanes[0]; l.Total != 2 {
		t.Errorf("after a signature, the lane has %d certificates", l.Total)
	}
}

func TestEachCertificateCountsOnce(t *testing.T) {
	s := &situation.Situation{Now: now, Node: "node1", State: statetest.New(1, 1, 0, now)}
	r := register.Of(s)
	r.All = []*register.Certificate{
		{Name: "root", SHA256: "01", Kind: register.Keyless, Slot: "a", CA: true, State: register.Valid, Until: inDays(900)},
		{Name: "root", SHA256: "01", Kind: register.OfKey, Slot: "b", CA: true, State: register.Valid, Until: inDays(900)},
		{Name: "partner", SHA256: "02", Kind: register.Keyless, CA: true, State: register.Valid, Until: inDays(800)},
		{Name: "renewed", SHA256: "03", Kind: register.Signed, Signed: now, CA: true, HasLater: true, State: register.Valid, Until: inDays(10)},
		{Name: "web", SHA256: "04", Kind: register.OfKey, Slot: "a", State: register.Valid, Until: inDays(90)},
		{Name: "web", SHA256: "04", Kind: register.OfKey, Slot: "b", State: register.Valid, Until: inDays(90)},
	}
	line := For(s, r, model.Actor{})

	var next []string
	for _, item := range line.Upcoming {
		next = append(next, item.Name)
	}
	if want := []string{"web", "partner", "root"}; !slices.Equal(next, want) {
		t.Errorf("the next are %q, want %q", next, want)
	}
	if cas := line.Lanes[0]; cas.Total != 1 || cas.Next.Name != "root" {
		t.Errorf("the lane of the CAs has %d, and the next is %s", cas.Total, cas.Next.Name)
	}
}
