package signing

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestStanding(t *testing.T) {
	now := time.Now()
	s := &fsm.State{Nodes: map[string]fsm.Node{"one": {}, "two": {}, "spare": {}},
		Slots: map[string]fsm.Slot{"ca": {Seats: map[string]fsm.Seat{"one": {}, "two": {}}}}}
	for what, c := range map[string]struct {
		change func(*fsm.SigningClient)
		want   ClientState
	}{
		"both nodes with the slot": {func(*fsm.SigningClient) {}, InContact},
		"one is silent":            {func(c *fsm.SigningClient) { c.Contacts["two"] = fsm.Contact{Seen: now.Add(-time.Hour)} }, PartContact},
		"only a removed node":      {func(c *fsm.SigningClient) { c.Contacts = map[string]fsm.Contact{"gone": {Seen: now}} }, NoContact},
		"not renewed":              {func(c *fsm.SigningClient) { c.Machine.Certificate.Until = now }, CertificateExpired},
		"not renewed, new code": {func(c *fsm.SigningClient) {
			c.Machine.Certificate.Until = now
			c.Code.Used = false
		}, AwaitsEnrollment},
		"working, with a new code": {func(c *fsm.SigningClient) { c.Code.Used = false }, InContact},
		"new": {func(c *fsm.SigningClient) {
			c.Machine = fsm.Machine{}
			c.Code.Used = false
		}, AwaitsEnrollment},
		"never enrolled": {func(c *fsm.SigningClient) {
			c.Machine = fsm.Machine{}
			c.Code = fsm.EnrollmentCode{Until: now}
		}, CodeExpired},
		"suspended": {func(c *fsm.SigningClient) { c.Suspended = true }, ClientSuspended},
		"expired":   {func(c *fsm.SigningClient) { c.Until = now }, ClientExpired},
		"HTTPS":     {func(c *fsm.SigningClient) { c.PKCS11 = false }, ClientValid},
	} {
		soon := now.Add(time.Hour)
		client := fsm.SigningClient{Slot: "ca", Until: soon, PKCS11: true, Code: fsm.EnrollmentCode{Until: soon, Used: true},
			Machine: fsm.Machine{Certificate: fsm.MachineCertificate{Hash: "01", Until: soon}}, Contacts: map[string]fsm.Contact{"one": {Seen: now}, "two": {Seen: now}}}
		c.change(&client)
		if got := StandingOf(s, client, now).State; got != c.want {
			t.Errorf("%s: %s", what, got)
		}
	}

	c := fsm.SigningClient{Slot: "ca", Uses: fsm.KeyKinds(), Rights: []string{fsm.RightCreate, fsm.RightDelete}}
	s.Policies = map[string]fsm.Policy{"key.destroy": {}}
	if got := RightWarnings(s, c); len(got) != 2 || !strings.Contains(got[0], "single copies") || !strings.Contains(got[1], "requires approval") {
		t.Errorf("%q", got)
	}
}

func TestNodesOfAClient(t *testing.T) {
	s := &fsm.State{Nodes: map[string]fsm.Node{
		"a": {WebURL: "https://[2001:db8::1]", Key: "new", Changing: true, Past: []fsm.PastIdentity{{Key: "first"}, {Key: "old"}}},
		"b": {WebURL: "https://proxy.example", ClientAddress: "b.example:8443", Key: "b", Past: []fsm.PastIdentity{{Key: "retired"}}},
		"c": {},
	}}
	var got []string
	for _, n := range NodesFor(s, "ca") {
		got = append(append(got, n.Address), n.Keys...)
	}
	if got := strings.Join(got, " "); got != "[2001:db8::1]:443 new old b.example:8443 b" {
		t.Error(got)
	}
}

func TestSuspensionSaysWhyAClientIsClosed(t *testing.T) {
	created := time.Now()
	for want, by := range map[string]fsm.ClientSwitch{
		"has not been opened since it was created": {Time: created, By: "account/anna"},
		"a person closed it":                       {Time: created.Add(time.Second), By: "account/anna"},
		"its period ended":                         {Time: created.Add(time.Hour)},
	} {
		c := fsm.SigningClient{Created: created, Suspended: true, SuspendedBy: fsm.OnPurpose, OpenUntil: by.Time, Switched: by}
		if got := Suspension(c); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}
