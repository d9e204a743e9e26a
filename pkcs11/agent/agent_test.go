package agent

import (
	"bufio"
	"crypto/ed25519"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func connect(t *testing.T, config Config, wantToken string) net.Conn {
	t.Helper()
	conn, err := unixsock.Dial(t.Context(), config.Socket)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	if got, err := bufio.NewReader(conn).ReadString('\n'); got != wantToken+"\n" {
		t.Fatalf("the token is %q (%v), want %q", got, err, wantToken)
	}
	return conn
}

func TestLifeOfAnAgent(t *testing.T) {
	f := newFake(t)
	config := f.config(t)
	stop := run(t, config)
	wantError(t, Run(t.Context(), config), "is using the socket")
	early := connect(t, config, "")
	_, err := f.enroll(Enrollment{Dir: config.Dir})
	must(t, err)
	conn := connect(t, config, "issuing")
	_, err = io.ReadAll(early) // it ends, so that its program connects again
	must(t, err)

	io.WriteString(conn, "a call")
	stop()
	if got, err := io.ReadAll(conn); string(got) != "a call" {
		t.Errorf("a call in flight got %q: %v", got, err)
	}

	f.set(func() { f.down = true })
	run(t, config)
	connect(t, config, "issuing")
}

func codes(findings []Finding) string {
	var all []string
	for _, f := range findings {
		all = append(all, f.Code)
	}
	return strings.Join(all, " ")
}

func TestStatus(t *testing.T) {
	f := newFake(t)
	config := f.config(t)
	want := func(check Check, problems string, works bool) Report {
		t.Helper()
		r := Status(t.Context(), config.Dir, config.Socket, check)
		if codes(r.Problems) != problems || r.Works != works {
			t.Errorf("%+v, want the problems %q", r, problems)
		}
		return r
	}

	want(Check{}, "not_enrolled no_agent", false)
	stop := run(t, config)
	want(Check{}, "not_enrolled", false)
	must(t, os.WriteFile(store(config.Dir).path(enrollmentFile), []byte("{}"), 0o600))
	want(Check{}, "damaged", false)
	e, err := f.enroll(Enrollment{Dir: config.Dir, Replace: true})
	must(t, err)
	pin := []byte(e.PIN)
	if r := want(Check{}, "", false); len(r.Warnings) > 0 || !slices.Equal(r.Keys, []string{"ca"}) || r.PINAccepted || !r.Serves.All {
		t.Errorf("%+v", r)
	}

	want(Check{PIN: pin, Sign: "ca"}, "", true)
	want(Check{PIN: pin, Sign: "other"}, "no_such_key", false)
	f.set(func() { _, f.key, _ = ed25519.GenerateKey(nil) })
	want(Check{PIN: pin, Sign: "ca"}, "no_signature", false)
	want(Check{PIN: []byte("wrong"), Sign: "ca"}, "wrong_pin", false)
	f.set(func() { f.objects = nil })
	if r := want(Check{}, "no_key", false); len(r.Failures) != 1 || r.Failures[0].Code != p11client.WrongPIN || int(r.Failures[0].User) != os.Getuid() {
		t.Errorf("failures: %+v", r.Failures)
	}

	f.set(func() { f.welcome.Problem = "it is closed" })
	want(Check{}, "slot_unavailable slot_unavailable", false)
	f.set(func() { f.refusal = p11client.Errorf(p11client.Suspended, "it is suspended") })
	want(Check{}, "suspended", false)
	f.set(func() { f.down = true })
	f.disconnect()
	want(Check{}, "node_unreachable node_unreachable", false)
	stop()
	want(Check{}, "no_agent", false)
}

func TestJudge(t *testing.T) {
	_, config := enrolled(t)
	e := stored(t, config)
	good := failover.NodeState{Welcome: p11client.Welcome{Current: true}}
	alone := failover.NodeState{}

	unknown := failover.NodeState{Err: p11client.Errorf(p11client.UnknownClient, "no")}
	clock := failover.NodeState{Err: p11client.ErrClock}
	for _, c := range []struct {
		a, b               failover.NodeState
		later              time.Duration
		problems, warnings string
	}{
		{good, unknown, 0, "", "node_behind one_node"},
		{alone, unknown, 0, "revoked", ""},
		{alone, alone, 0, "", "no_majority"},
		{unknown, unknown, p11client.CertificateLife, "certificate_expired", ""},
		{clock, clock, 0, "clock node_unreachable node_unreachable", ""},
		{good, good, -48 * time.Hour, "", "clock"},
	} {
		var r Report
		c.a.Name = "a"
		c.b.Name = "b"
		r.checkNodes(e, []failover.NodeState{c.a, c.b}, time.Now().Add(c.later))
		if codes(r.Problems) != c.problems || codes(r.Warnings) != c.warnings {
			t.Errorf("%v and %v, want %q and %q", r.Problems, r.Warnings, c.problems, c.warnings)
		}
		for _, w := range r.Warnings {
			if w.Code == "one_node" && !strings.Contains(w.Message, "If that node fails") {
				t.Errorf("programs can still sign, but it says %q", w.Message)
			}
		}
	}
}

func TestCallers(t *testing.T) {
	allowed, err := ParseAllowed([]string{"root", "4001"}, []string{"5001"})
	must(t, err)
	for _, c := range []struct {
		caller
		want bool
	}{{caller{4001, nil}, true}, {caller{4002, []uint32{7, 5001}}, true}, {caller{5001, []uint32{4001}}, false}, {caller{0, nil}, true}} {
		if allowed.has(c.caller) != c.want || !(Allowed{}).has(c.caller) {
			t.Errorf("%+v", c)
		}
	}

	if c := allowed.callers(); c.All || !slices.Equal(c.Users, []string{"4001"}) || !slices.Equal(c.Groups, []string{"5001"}) {
		t.Errorf("status shows %+v", c)
	}
	_, err = ParseAllowed(nil, []string{"no such group"})
	wantError(t, err, "has no group")

	config := newFake(t).config(t)
	run(t, config)
	peer, err := callerOf(connect(t, config, "").(*net.UnixConn))
	must(t, err)
	if groups, _ := os.Getgroups(); int(peer.user) != os.Geteuid() || len(peer.groups) != len(groups)+1 {
		t.Errorf("this process is %+v, and has the groups %v", peer, groups)
	}

	var open connCounter
	for open.acquire(1) {
	}
	if !open.acquire(2) || open.byUser[1] != maxPerUser {
		t.Errorf("one user has %d connections", open.byUser[1])
	}
	open.release(1)
	if !open.acquire(1) {
		t.Error("a closed connection still counts")
	}
}
