package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestAcceptKeys: keys that were created not extractable are a warning until somebody accepts them, by form, for several at once
// or by the API, and then no problem, no gap and no metric says anything of them.
func TestAcceptKeys(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	alice := a.loggedIn(t)
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	for _, n := range nodes {
		n.slot(t, "ca", model.Manual)
	}

	var specs []hsm.KeySpec
	for _, name := range []string{"stays-1", "stays-2", "stays-3"} {
		k := ecKey(name)
		k.Extractable = false
		specs = append(specs, k)
	}

	generate(t, a.application(t, "ca"), specs...)
	one := func(label string) (found coverage.KeyCoverage) {
		for _, k := range a.Keys.Coverage() {
			if k.Key.Label == label {
				found = k
			}
		}
		return found
	}

	summary := func() coverage.Summary { return coverage.Summarize(a.Keys.Coverage()) }
	eventually(t, "node1 has listed the keys, and node2 that it lacks them", func() bool {
		return summary().Stuck == 3 && one("stays-1").Nodes["node2"] == coverage.NotExtractable
	})
	if s := summary(); s.Gaps != 3 || s.Open() != 0 || s.Accepted != 0 {
		t.Errorf("before: %+v", s)
	}

	problems := func() (all string) {
		for _, p := range a.web.console.Situations.Current(a.Member).Problems() {
			all += p.Severity + ": " + p.Text + " " + p.Remedy + "\n"
		}
		return all
	}

	if p := problems(); !strings.Contains(p, "warn: 3 keys cannot be copied to other nodes: stays-1, stays-2 and stays-3.") ||
		strings.Contains(p, "missing on some nodes") || strings.Contains(p, "Create a package") || strings.Contains(p, "Copy them") {
		t.Errorf("the problems are\n%s", p)
	}

	first := one("stays-1")
	second := one("stays-2")
	path := paths.Key("ca", first.Key.Fingerprint)
	shown := alice.get(path)
	shown.wants(t, http.StatusOK, "Keyferry cannot copy this key from node1", "Adopt a clone", "Or accept it")
	if strings.Contains(shown.body, "Create package") {
		t.Error("the page offers a package with a key that cannot travel")
	}
	vera.get(path).wants(t, http.StatusOK, "A crypto officer of the slot can accept this")
	vera.post(path+"/accept", "reason", "x").wants(t, http.StatusForbidden)
	alice.post(path+"/accept", "reason", " ").wants(t, http.StatusUnprocessableEntity, "others can later see why the key stays")
	alice.follow(alice.post(path+"/accept", "reason", "made for node1")).
		wants(t, http.StatusOK, "Accepted: this key stays on node1", "alice", "made for node1", "Report missing copies and backups again")
	alice.post(path+"/accept", "reason", "again").wants(t, http.StatusUnprocessableEntity, "already accepted")

	for _, list := range []string{"/keys", "/keys?view=nodes"} {
		alice.get(list).has(t, `name="key" value="`+second.Key.Fingerprint+` ca"`, "Accept selected keys")
		if strings.Contains(vera.get(list).body, "Accept selected keys") {
			t.Errorf("%s offers an auditor to accept keys", list)
		}
	}
	shown.wants(t, http.StatusOK, "Not extractable: the token does not let")
	alice.post("/coverage/accept", "reason", "x").wants(t, http.StatusUnprocessableEntity, "Select at least one key")
	alice.post("/coverage/accept", "reason", "", "key", second.Key.Fingerprint+" ca").
		wants(t, http.StatusUnprocessableEntity, "others can later see why the keys stay")
	alice.post("/coverage/accept", "reason", "made for node1", "key", second.Key.Fingerprint+" ca").wants(t, http.StatusSeeOther)
	alice.get(paths.KeysByNode).wants(t, http.StatusOK, "1 key cannot be copied.")

	c := newSocket(t, a.web)
	var k coverage.KeyCoverage
	c.refused(c.send(post, "/slots/ca/key/stays-3/accept", "application/json", strings.NewReader(`{}`)), http.StatusBadRequest, "invalid")
	c.ask(post, "/slots/ca/key/stays-3/accept", map[string]string{"reason": "made for node1"}, http.StatusOK, &k)
	if k.Accepted == nil || k.Accepted.Reason != "made for node1" || k.Nodes["node2"] != coverage.NotExtractable {
		t.Errorf("the API answers %+v", k)
	}
	if s := summary(); s.Gaps != 0 || s.Stuck != 0 || s.Accepted != 3 {
		t.Errorf("after: %+v", s)
	}
	if p := problems(); strings.Contains(p, "stays-") || strings.Contains(p, "cannot be copied") || strings.Contains(p, "only on node1") {
		t.Errorf("what was accepted is a problem still:\n%s", p)
	}

	series := scrape(t, metricsOf(a.web.console.Situations.Current(a.Member)))
	sum := func(accepted string) float64 {
		return series["keyferry_keys_staying{accepted="+accepted+" slot=ca}"] + series["keyferry_slot_keys{ready="+accepted+" slot=ca}"]
	}
	if sum("true") != 3 || sum("false") != 0 || series["keyferry_keys_alone{node=node1 slot=ca}"] != 0 {
		t.Errorf("metrics: %v", series)
	}
	alice.get(paths.KeysByNode).wants(t, http.StatusOK, "3 keys accepted with gaps")

	alice.follow(alice.post(path+"/report-again")).wants(t, http.StatusOK, "Keyferry cannot copy this key from node1")
	var again coverage.KeyCoverage
	c.ask(post, "/slots/ca/key/stays-3/report-again", nil, http.StatusOK, &again)
	if s := summary(); again.Accepted != nil || s.Stuck != 2 || s.Accepted != 1 {
		t.Errorf("reported again: %+v, %+v", s, again.Accepted)
	}
}
