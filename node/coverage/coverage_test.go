package coverage

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// TestOneKey: the coverage of one key is the one that it has among all.
func TestOneKey(t *testing.T) {
	s := heldBy(map[string][]string{
		"node1": {"ca 01 f1", "both 02 f2", "both 03 f3", "twin 05 f5", "alone 06 f9", "seal 07 fa"},
		"node2": {"ca 01 f1", "twin 04 f6", "x 05 f7", "seal 08 fb"},
		"node3": {"both 03 f3"},
	})
	s.Trust["node3"] = nil
	secret := s.Keys["ca"]["node1"].List().Get("fa")
	secret.Class = model.SecretKey
	s.Keys["ca"]["node1"] = s.Keys["ca"]["node1"].WithKey("fa", secret)
	want := map[string]string{
		"f1": "present present missing", "f2": "present missing missing", "f3": "present missing present", "f5": "present differs missing",
		"f9": "present missing missing",
		"f6": "missing present missing", "f7": "differs present missing", "fa": "present differs missing", "fb": "differs present missing",
	}
	others := map[string]string{"f5": "f7", "f7": "f5", "fa": "fb", "fb": "fa"}
	list := Of(s, allAnswer, time.Now())
	if len(list) != len(want) {
		t.Errorf("%d keys", len(list))
	}
	for _, k := range list {
		fp := k.Key.Fingerprint
		if got := fmt.Sprint(k.Nodes["node1"], " ", k.Nodes["node2"], " ", k.Nodes["node3"]); got != want[fp] {
			t.Errorf("%s: %s", fp, got)
		}
		for _, other := range k.Others {
			if other != others[fp] {
				t.Errorf("%s stands against %s", fp, other)
			}
		}
		for node, p := range k.Nodes {
			if p != Present && (k.Reasons[node] == "" || k.Lacking[node] != k.Since) {
				t.Errorf("%s on %s: reason %q, since %v", fp, node, k.Reasons[node], k.Lacking[node])
			}
		}
		if one := OneKey(s, s.Slots["ca"], fp, allAnswer, time.Now()); fmt.Sprintf("%+v", one) != fmt.Sprintf("%+v", k) {
			t.Errorf("alone it is\n%+v, among all\n%+v", one, k)
		}
	}
}

// TestGapsByPolicy: what becomes of a key that is missing, and which node is meant to have none.
func TestGapsByPolicy(t *testing.T) {
	now := time.Date(2026, 5, 2, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		name   string
		policy model.SyncPolicy
		change func(*state.State)
		want   Presence
		way    WayState
		says   string
	}{
		{"by hand", model.SyncPolicy{}, nil, Missing, "", "create a package for node3"},
		{"by itself", model.SyncPolicy{Mode: model.Automatic}, nil, Missing, WayDue, "node1 sends it"},
		{"to be released", model.SyncPolicy{Mode: model.OnApproval}, nil, Missing, WayReleases, "must be released for node3"},
		{"another kind", model.SyncPolicy{Mode: model.Automatic, Types: []string{"RSA"}}, nil, Missing, WayBlocked, "is not set to copy EC P-256 keys"},
		{"left out", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}}, nil, LeftOut, "", "is left out"},
		{"an HSM that wraps keys in another way", model.SyncPolicy{Mode: model.Automatic}, func(s *state.State) {
			seat := s.Slots["ca"].Seats["node3"]
			seat.Sends, seat.Opens, seat.ReceiverRSA = hsm.SchemeRSA, hsm.SchemeRSA, "jws"
			s.Slots["ca"].Seats["node3"] = seat
		}, Missing, WayBlocked,
			"the HSM of node2 wraps keys by ECDH only, and that of node3 unwraps them by RSA-OAEP with SHA-256 only. Allow the same mechanism on both, or add a node"},
		{"under way", model.SyncPolicy{Mode: model.Automatic}, func(s *state.State) {
			s.Packages = map[string]model.Package{"p1": {ID: "p1", Slot: "ca", Source: "node1", Receivers: []string{"node3"}, Keys: []string{"f1"}, Auto: true,
				Expires: now.Add(time.Hour)}}
		}, Missing, WayGoing, "in package p1"},
		{"refused once", model.SyncPolicy{Mode: model.Automatic}, func(s *state.State) {
			s.Packages = map[string]model.Package{"p1": {ID: "p1", Slot: "ca", Source: "node1", Receivers: []string{"node3"}, Keys: []string{"f1"}, Auto: true,
				Expires:  now.Add(time.Hour),
				Refusals: map[string]model.Refusal{"node3": {Node: "node3", Time: now.Add(-time.Second), Reason: "the disk is full"}}}}
		}, Missing, WayDue, "1 package did not bring it to node3 (the disk is full); it is tried again at 12:00:04 UTC"},
		{"at a lower level", model.SyncPolicy{Mode: model.Automatic}, levels(2, 3, 1), Missing, WayBlocked, "(security level 1): keys never go to a lower level"},
		{"at a lower level, by hand", model.SyncPolicy{}, levels(2, 3, 1), Missing, "", "(security level 1): keys never go to a lower level"},
		{"without a level", model.SyncPolicy{Mode: model.Automatic}, levels(2, 2, 0), Missing, WayBlocked, "whose token has no security level yet"},
		{"from the one whose level is no higher", model.SyncPolicy{Mode: model.Automatic}, levels(3, 2, 2), Missing, WayDue, "node2 sends it"},
		{"removed there", model.SyncPolicy{Mode: model.Automatic}, func(s *state.State) {
			inv := s.Keys["ca"]["node3"]
			inv.Gone = map[string]model.Gone{"f1": {At: now.Add(-time.Hour)}}
			s.Keys["ca"]["node3"] = inv
		}, Removed, "", "it was removed on node3 at 2026-05-02 11:00:00 UTC"},
	} {
		s := heldBy(map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}})
		slot := s.Slots["ca"]
		slot.Sync = c.policy
		seat := slot.Seats["node3"]
		seat.Receiver = "statement"
		slot.Seats["node3"] = seat
		s.Slots["ca"] = slot
		if c.change != nil {
			c.change(s)
		}
		k := Of(s, allAnswer, now)[0]
		if k.Nodes["node3"] != c.want || k.Ways["node3"] != c.way || !strings.Contains(k.Reasons["node3"], c.says) {
			t.Errorf("%s: %s, %s: %s", c.name, k.Nodes["node3"], k.Ways["node3"], k.Reasons["node3"])
		}
		if c.want == LeftOut && !k.Complete() {
			t.Errorf("%s: a key that is where it is meant to be counts as a gap", c.name)
		}
		if c.want == Removed && !k.Lacking["node3"].Equal(now.Add(-time.Hour)) {
			t.Errorf("%s: since %v", c.name, k.Lacking["node3"])
		}
		if one := OneKey(s, s.Slots["ca"], "f1", allAnswer, now); fmt.Sprintf("%+v", one) != fmt.Sprintf("%+v", k) {
			t.Errorf("%s: alone it is\n%+v, among all\n%+v", c.name, one, k)
		}
	}
}

// TestAgeOfGaps: since when a node lacks a key, or says nothing of it.
func TestAgeOfGaps(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"ca 01 f1"}})
	made := s.Keys["ca"]["node1"].List().Get("f1").Since
	late := made.Add(24 * time.Hour)
	n := s.Nodes["node2"]
	n.Joined = late
	s.Nodes["node2"] = n
	age := func(node string, seen func(string) acts.Seen) time.Time {
		return Of(s, seen, time.Now())[0].Lacking[node]
	}
	if got := age("node3", allAnswer); !got.Equal(made) {
		t.Errorf("a node that was there when the key was made lacks it since %v", got)
	}
	if got := age("node2", allAnswer); !got.Equal(late) {
		t.Errorf("a node that joined later lacks it since %v", got)
	}
	quiet := func(node string) acts.Seen { return acts.Seen{Answers: node != "node3", Last: late.Add(time.Hour)} }
	if got := age("node3", quiet); !got.Equal(late.Add(time.Hour)) {
		t.Errorf("of a silent node it is unknown since %v", got)
	}
	seat := s.Slots["ca"].Seats["node3"]
	seat.State, seat.Since = model.Down, late.Add(2*time.Hour)
	s.Slots["ca"].Seats["node3"] = seat
	if got := age("node3", allAnswer); !got.Equal(seat.Since) {
		t.Errorf("of a closed slot it is unknown since %v", got)
	}
}

// computed is the time that this thread has had a core: what others do meanwhile does not count.
func computed(t *testing.T) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_THREAD, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// TestCoverageIsLinear compares what a key costs among few and among many: keys that are missing, that have one
// label in common, and that conflict. If it were quadratic, the many would cost ten times as much.
func TestCoverageIsLinear(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cost := func(keys int) float64 {
		one, two := []string{}, []string{}
		for i := range keys / 3 {
			one = append(one, fmt.Sprintf("label-%d %06x a%d", i, i, i), fmt.Sprintf("same %06x b%d", keys+i, i))
			two = append(two, fmt.Sprintf("same %06x b%d", keys+i, i), fmt.Sprintf("same %06x c%d", 2*keys+i, i))
		}
		s := heldBy(map[string][]string{"node1": one, "node2": two})
		slot := s.Slots["ca"]
		slot.Sync.Mode = model.Automatic
		s.Slots["ca"] = slot
		best := time.Duration(math.MaxInt64)
		for range 3 { // the least disturbed one counts
			began := computed(t)
			Of(s, allAnswer, time.Now())
			best = min(best, computed(t)-began)
		}
		return float64(best) / float64(keys)
	}
	few, many := cost(500), cost(5000)
	t.Logf("a key among 500 costs %.1f us, one among 5,000 %.1f us", few/1e3, many/1e3)
	if many > 6*few {
		t.Error("the cost for each key grows with their number")
	}
}

// TestFindKey: which key a name means, and what it says when that is none or several.
func TestFindKey(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"ca 01 f1f1f1f1a", "two 02 f2f2f2f2a", "two 03 f2f2f2f2b"}, "node2": {"renamed 01 f1f1f1f1a"}})
	for name, want := range map[string]string{"ca": "f1f1f1f1a", "renamed": "f1f1f1f1a", "01": "f1f1f1f1a", "F1F1F1F1": "f1f1f1f1a",
		"f2f2f2f2a": "f2f2f2f2a", "03": "f2f2f2f2b",
		"two": "2 keys", "f2f2f2f2": "2 keys", "f1": "no node holds", "": "no node holds", "CA": "no node holds"} {
		got, err := FindKey(s, "ca", name)
		if got != want && (err == nil || !acts.IsRefusal(err) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %s, %v", name, got, err)
		}
	}
	if _, err := FindKey(s, "ca", strings.Repeat("x", 100_000)); err == nil || len(err.Error()) > 200 {
		t.Errorf("a very long name is refused with %.300v", err)
	}
	if _, err := FindKey(s, "nowhere", "ca"); err == nil || !strings.Contains(err.Error(), "no slot") {
		t.Error(err)
	}
}

// TestCertificatesDiffer: keys beside which not all holders have the same certificates.
func TestCertificatesDiffer(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"ca 01 f1", "b 02 f2"}, "node2": {"ca 01 f1", "b 02 f2"}, "node3": {"ca 01 f1"}})
	h := s.Keys["ca"]["node3"].List().Get("f1")
	h.Certificates, h.Certs = 1, model.NewCerts([]string{strings.Repeat("ab", 32)})
	s.Keys["ca"]["node3"] = s.Keys["ca"]["node3"].WithKey("f1", h)
	for _, k := range Of(s, allAnswer, time.Now()) {
		if k.Differ != (k.Key.Label == "ca") {
			t.Errorf("%s: %v", k.Key.Label, k.Differ)
		}
	}
	one, two := strings.Repeat("ab", 32), strings.Repeat("cd", 32)
	d := KeyDetails{Beside: []KeyCert{{SHA256: one, Here: true}},
		Copies: []KeyCopy{{"node1", h}, {"node2", h}, {"node3", model.Held{Certs: model.NewCerts([]string{two})}}}}
	d.Spread("node1")
	if len(d.Beside) != 2 || fmt.Sprint(d.Beside[0].Nodes, d.Beside[1].Nodes) != "[node1 node2] [node3]" || !strings.HasPrefix(two, d.Beside[1].SHA256) {
		t.Errorf("%+v", d.Beside)
	}

	paired := h // only there does the certificate have the key's ID
	paired.Summaries = model.ListOf(model.CertificateSummary{SHA256: one, Foreign: true})
	d = KeyDetails{Beside: []KeyCert{{SHA256: one, Here: true}}, Copies: []KeyCopy{{"node1", h}, {"node2", paired}}}
	if d.Spread("node1"); !d.Beside[0].Foreign || fmt.Sprint(d.Beside[0].ForeignOn) != "[node2]" {
		t.Errorf("no warning for node2: %+v", d.Beside)
	}

	d = KeyDetails{Copies: []KeyCopy{{"node1", h}, {"node2", h}}} // node1 cannot read its token now
	if d.Spread("node1"); len(d.Beside) != 1 || len(d.Beside[0].Nodes) != 2 || d.Beside[0].Here {
		t.Errorf("%+v", d.Beside)
	}
}

// levels gives the tokens of node1, node2 and node3 a security level.
func levels(of ...int) func(*state.State) {
	return func(s *state.State) {
		for i, level := range of {
			name := fmt.Sprintf("node%d", i+1)
			seat := s.Slots["ca"].Seats[name]
			seat.Level = level
			s.Slots["ca"].Seats[name] = seat
		}
	}
}
