package signing

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

func TestStanding(t *testing.T) {
	now := time.Now()
	s := &cluster.State{Nodes: map[string]cluster.Node{"one": {}, "two": {}, "spare": {}},
		Slots: map[string]cluster.Slot{"ca": {Seats: map[string]cluster.Seat{"one": {}, "two": {}}}}}
	for what, c := range map[string]struct {
		change func(*cluster.SigningClient)
		want   ClientState
	}{
		"both nodes with the slot": {func(*cluster.SigningClient) {}, InContact},
		"one is silent":            {func(c *cluster.SigningClient) { c.Contacts["two"] = fsm.Contact{Seen: now.Add(-time.Hour)} }, PartContact},
		"only a removed node":      {func(c *cluster.SigningClient) { c.Contacts = map[string]fsm.Contact{"gone": {Seen: now}} }, NoContact},
		"not renewed":              {func(c *cluster.SigningClient) { c.Machine.Certificate.Until = now }, CertificateExpired},
		"not renewed, new code": {func(c *cluster.SigningClient) {
			c.Machine.Certificate.Until = now
			c.Code.Used = false
		}, AwaitsEnrollment},
		"working, with a new code": {func(c *cluster.SigningClient) { c.Code.Used = false }, InContact},
		"new": {func(c *cluster.SigningClient) {
			c.Machine = cluster.Machine{}
			c.Code.Used = false
		}, AwaitsEnrollment},
		"never enrolled": {func(c *cluster.SigningClient) {
			c.Machine = cluster.Machine{}
			c.Code = fsm.EnrollmentCode{Until: now}
		}, CodeExpired},
		"suspended": {func(c *cluster.SigningClient) { c.Suspended = true }, ClientSuspended},
		"expired":   {func(c *cluster.SigningClient) { c.Until = now }, ClientExpired},
		"HTTPS":     {func(c *cluster.SigningClient) { c.PKCS11 = false }, ClientValid},
	} {
		soon := now.Add(time.Hour)
		client := cluster.SigningClient{Slot: "ca", Until: soon, PKCS11: true, Code: fsm.EnrollmentCode{Until: soon, Used: true},
			Machine: cluster.Machine{Certificate: cluster.MachineCertificate{Hash: "01", Until: soon}}, Contacts: map[string]fsm.Contact{"one": {Seen: now}, "two": {Seen: now}}}
		c.change(&client)
		if got := StandingOf(s, client, now).State; got != c.want {
			t.Errorf("%s: %s", what, got)
		}
	}

	c := cluster.SigningClient{Slot: "ca", Uses: fsm.KeyKinds(), Rights: []string{fsm.RightCreate, fsm.RightDelete}}
	s.Policies = map[string]cluster.Policy{"key.destroy": {}}
	if got := RightWarnings(s, c); len(got) != 2 || !strings.Contains(got[0], "single copies") || !strings.Contains(got[1], "requires approval") {
		t.Errorf("%q", got)
	}
}

func TestNodesOfAClient(t *testing.T) {
	s := &cluster.State{Nodes: map[string]cluster.Node{
		"a": {WebURL: "https://[2001:db8::1]", Key: "new", Changing: true, Past: []cluster.PastIdentity{{Key: "first"}, {Key: "old"}}},
		"b": {WebURL: "https://proxy.example", ClientAddress: "b.example:8443", Key: "b", Past: []cluster.PastIdentity{{Key: "retired"}}},
		"c": {},
	}}
	var got []string
	for _, n := range nodesFor(s, "ca") {
		got = append(append(got, n.Address), n.Keys...)
	}
	if got := strings.Join(got, " "); got != "[2001:db8::1]:443 new old b.example:8443 b" {
		t.Error(got)
	}
}
