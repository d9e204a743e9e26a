package send

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/status/notify"
	"golang.org/x/crypto/bcrypt"
)

// TestAlertmanager follows a problem through a real Alertmanager that asks for a password.
func TestAlertmanager(t *testing.T) {
	t.Parallel()
	address := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
	hash, err := bcrypt.GenerateFromPassword([]byte(secret), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "prometheus-alertmanager"), "--cluster.listen-address=", "--web.listen-address="+address,
		"--storage.path="+t.TempDir(), "--config.file="+write(t, "{route: {receiver: nobody}, receivers: [{name: nobody}]}"),
		"--web.config.file="+write(t, fmt.Sprintf("basic_auth_users: {keyferry: %q}", hash)))
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	get := func(path string) ([]byte, bool) {
		resp, err := http.Get("http://keyferry:" + secret + "@" + address + path)
		if err != nil {
			return nil, false
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		return b, err == nil && resp.StatusCode == http.StatusOK
	}
	await.Until(t, time.Minute, "Alertmanager starts", func() bool { _, ok := get("/-/ready"); return ok })
	type listed struct {
		Labels, Annotations map[string]string
		StartsAt, EndsAt    time.Time
		GeneratorURL        string
	}
	firing := func(n int) []listed {
		t.Helper()
		b, _ := get("/api/v2/alerts")
		list := decode[[]listed](t, b)
		if len(list) != n {
			t.Fatalf("want %d alerts: %s", n, b)
		}
		return list
	}

	target := Target{Format: "alertmanager", URL: "http://" + address}
	expect(t, recipient(t, target).Send(t.Context(), []notify.Message{closedSlot}), "401 Unauthorized")
	target.User, target.PasswordFile = "keyferry", write(t, secret)
	r := recipient(t, target)
	m := closedSlot
	m.Severity, m.Began = "warn", time.Now().Add(-time.Hour).Truncate(time.Second)
	deliver(t, r, m)
	a := firing(1)[0]
	labels := map[string]string{"alertname": "Keyferry", "id": m.ID, "kind": m.Kind, "cluster": m.Cluster, "node": m.Node, "recipient": "on-call"}
	if !maps.Equal(a.Labels, labels) || !a.StartsAt.Equal(m.Began) || a.GeneratorURL != m.URL || a.Annotations["description"] != m.Remedy {
		t.Errorf("the alert is %+v", a)
	}
	if r.Repeat == 0 || time.Until(a.EndsAt) < 23*time.Hour {
		t.Errorf("it is repeated every %v, and ends at %v", r.Repeat, a.EndsAt)
	}

	m.Severity, m.Text, m.Sender = "bad", marked+"\xff", "node3"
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

	// A test ends without a second message. The URL may name the API.
	for _, path := range []string{"/", "/api/v2/alerts"} {
		target.URL = "http://" + address + path
		deliver(t, recipient(t, target), notify.Message{ID: "test", Test: true, Text: "A test.", Began: time.Now()})
		if a := firing(1)[0]; time.Until(a.EndsAt) > 5*time.Minute {
			t.Errorf("the test ends at %v", a.EndsAt)
		}
	}
}
