package send

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/notify"
	"golang.org/x/crypto/bcrypt"
)

// A realAlertmanager runs until the test ends.
type realAlertmanager struct {
	t       *testing.T
	address string
}

func startAlertmanager(t *testing.T, flags ...string) realAlertmanager {
	a := realAlertmanager{t, fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))}
	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "prometheus-alertmanager"), append(flags, "--web.listen-address="+a.address,
		"--storage.path="+t.TempDir(), "--config.file="+write(t, "{route: {receiver: nobody}, receivers: [{name: nobody}]}"))...)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	await.Until(t, time.Minute, "Alertmanager starts", func() bool { _, ok := a.get("/-/ready"); return ok })
	return a
}

func (a realAlertmanager) get(path string) ([]byte, bool) {
	resp, err := http.Get("http://keyferry:" + secret + "@" + a.address + path)
	if err != nil {
		return nil, false
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return b, err == nil && resp.StatusCode == http.StatusOK
}

type listed struct {
	Labels, Annotations map[string]string
	StartsAt, EndsAt    time.Time
	GeneratorURL        string
}

// firing returns the n alerts that fire.
func (a realAlertmanager) firing(n int) []listed {
	a.t.Helper()
	b, _ := a.get("/api/v2/alerts")
	list := decode[[]listed](a.t, b)
	if len(list) != n {
		a.t.Fatalf("want %d alerts: %s", n, b)
	}
	return list
}

// TestAlertmanager follows a problem through a real Alertmanager that asks for a password.
func TestAlertmanager(t *testing.T) {
	t.Parallel()
	hash, err := bcrypt.GenerateFromPassword([]byte(secret), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	server := startAlertmanager(t, "--cluster.listen-address=", "--web.config.file="+write(t, fmt.Sprintf("basic_auth_users: {keyferry: %q}", hash)))
	address := server.address
	firing := server.firing

	target := Target{Format: "alertmanager", URL: "http://" + address}
	expect(t, recipient(t, target).Send(t.Context(), []notify.Message{closedSlot}), "401 Unauthorized")
	target.User = "keyferry"
	target.PasswordFile = write(t, secret)
	r := recipient(t, target)
	m := closedSlot
	m.Severity = "warn"
	m.Began = time.Now().Add(-time.Hour).Truncate(time.Second)
	deliver(t, r, m)
	a := firing(1)[0]
	labels := map[string]string{"alertname": "Keyferry", "id": m.ID, "kind": m.Kind, "cluster": m.Cluster, "node": m.Node, "recipient": "on-call"}
	if !maps.Equal(a.Labels, labels) || !a.StartsAt.Equal(m.Began) || a.GeneratorURL != m.URL || a.Annotations["description"] != m.Remedy {
		t.Errorf("the alert is %+v", a)
	}

	if r.Repeat == 0 || time.Until(a.EndsAt) < 23*time.Hour {
		t.Errorf("it is repeated every %v, and ends at %v", r.Repeat, a.EndsAt)
	}

	m.Severity = "bad"
	m.Text = marked + "\xff"
	m.Sender = "node3"
	deliver(t, r, m)
	if a := firing(1)[0]; a.Annotations["severity"] != "bad" || a.Annotations["summary"] != marked+"\ufffd" {
		t.Errorf("the changed alert is %+v", a)
	}
	deliver(t, r, ended(m))
	firing(0)

	// It begins again, and its end comes from a node whose clock is behind.
	m.Began = m.Began.Add(30 * time.Minute)
	deliver(t, r, m)
	firing(1)
	m.Ended = m.Began.Add(-time.Second)
	deliver(t, r, m)
	firing(0)

	// Its end comes from a node whose clock is ahead.
	m.Ended = time.Time{}
	deliver(t, r, m)
	firing(1)
	m.Ended = time.Now().Add(time.Hour)
	deliver(t, r, m)
	firing(0)

	// A test ends without a second message. The URL may name the API.
	for _, path := range []string{"/", "/api/v2/alerts"} {
		target.URL = "http://" + address + path
		deliver(t, recipient(t, target), notify.Message{ID: "test", Test: true, Text: "A test.", Began: time.Now()})
		if a := firing(1)[0]; time.Until(a.EndsAt) > 5*time.Minute {
			t.Errorf("the test ends at %v", a.EndsAt)
		}
	}
}

// TestAlertmanagerCluster has a section for each member of a real cluster.
func TestAlertmanagerCluster(t *testing.T) {
	t.Parallel()
	member := func(more ...string) (realAlertmanager, string) {
		gossip := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
		return startAlertmanager(t, append(more, "--cluster.listen-address="+gossip, "--cluster.advertise-address="+gossip)...), gossip
	}

	first, gossip := member()
	second, _ := member("--cluster.peer=" + gossip)
	a := Target{Name: "a", Format: "alertmanager", URL: "http://" + first.address}
	b := Target{Name: "b", Format: "alertmanager", URL: "http://" + second.address}
	await.Until(t, time.Minute, "they know each other", func() bool { return len(memberships(t.Context(), []Target{b})["b"].Peers) == 2 })
	down := a
	labeled := b
	severe := a
	down.URL = a.URL + "/absent"
	labeled.RecipientLabel = "pager"
	severe.Severity = "bad"

	for _, step := range []struct {
		what       string
		own, other Target
		message    notify.Message
		want       []string
	}{
		{"the other section gets other messages", b, severe, closedSlot, []string{"b"}},
		{"both are alike", b, a, closedSlot, []string{"a"}},
		{"the first member is down", b, down, closedSlot, []string{"a", "b"}},
		{"it is back", b, a, closedSlot, []string{"a"}},
		{"the problem ends while it is down", b, down, ended(closedSlot), nil},
		{"it begins again", b, down, closedSlot, []string{"b"}},
		{"a label is set", labeled, a, closedSlot, []string{"pager"}},
		{"it ends", labeled, a, ended(closedSlot), nil},
	} {
		r, err := step.own.Recipient(step.own, step.other)
		if err != nil {
			t.Fatal(err)
		}
		t.Log(step.what)
		deliver(t, r, step.message)
		for _, alert := range second.firing(len(step.want)) {
			if !slices.Contains(step.want, alert.Labels["recipient"]) {
				t.Fatalf("the labels are %v, want the recipients %v", alert.Labels, step.want)
			}
		}
	}
}

func TestSameCluster(t *testing.T) {
	of := func(name string, peers ...string) membership {
		m := membership{Name: name}
		for _, p := range append(peers, name) {
			m.Peers = append(m.Peers, peer{p})
		}
		return m
	}

	for what, c := range map[string]struct {
		sections map[string]membership
		want     []string
	}{
		"one cluster":            {map[string]membership{"a": of("1", "2", "3"), "b": of("2", "1", "3"), "c": of("3", "1", "2")}, []string{"a", "b", "c"}},
		"two clusters":           {map[string]membership{"a": of("1"), "b": of("2", "3"), "c": of("3", "2")}, []string{"b", "c"}},
		"no clusters":            {map[string]membership{"a": {}, "b": {}}, []string{"b"}},
		"two sections for one":   {map[string]membership{"a": of("1"), "b": of("1")}, []string{"b"}},
		"two for another member": {map[string]membership{"a": of("1", "2"), "b": of("2", "1"), "c": of("1", "2")}, []string{"b"}},
	} {
		if got := sameCluster("b", c.sections); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", what, got, c.want)
		}
	}
}

// Whatever Alertmanager's clock says, it finds an end in its past and the end of an open alert in its future.
func TestAlertmanagerClock(t *testing.T) {
	t.Parallel()
	over := closedSlot
	over.Began = time.Now().Add(-time.Second)
	over.Ended = time.Now()
	for _, offset := range []time.Duration{0, -20 * time.Second, -time.Hour, 48 * time.Hour} {
		posts := make(chan []alert, 2)
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var list []alert
			if err := json.NewDecoder(r.Body).Decode(&list); err != nil {
				t.Error(err)
			}
			posts <- list
			w.Header().Set("Date", time.Now().Add(offset).UTC().Format(http.TimeFormat))
		}))

		deliver(t, recipient(t, Target{Format: "alertmanager", URL: s.URL}), over, closedSlot)
		s.Close()
		var last []alert
		for len(posts) > 0 {
			last = <-posts
		}

		if now := time.Now().Add(offset); !last[0].EndsAt.Before(now) || last[0].EndsAt.Before(last[0].StartsAt) || !last[1].EndsAt.After(now) {
			t.Errorf("at %v it gets %+v", now, last)
		}
	}
}
