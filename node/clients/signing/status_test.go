package signing

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestClientStatus(t *testing.T) {
	now := time.Now()
	s := &state.State{Nodes: map[string]model.Node{"one": {}, "two": {}, "spare": {}},
		Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"one": {}, "two": {}}}}}
	for what, c := range map[string]struct {
		change func(*model.Client)
		want   ClientState
	}{
		"both nodes with the slot": {func(*model.Client) {}, InContact},
		"one is silent":            {func(c *model.Client) { c.Contacts["two"] = model.Contact{Seen: now.Add(-time.Hour)} }, PartContact},
		"only a removed node":      {func(c *model.Client) { c.Contacts = map[string]model.Contact{"gone": {Seen: now}} }, NoContact},
		"not renewed":              {func(c *model.Client) { c.Machine.Certificate.Until = now }, CertificateExpired},
		"not renewed, new code": {func(c *model.Client) {
			c.Machine.Certificate.Until = now
			c.Code.Used = false
		}, AwaitsEnrollment},
		"working, with a new code": {func(c *model.Client) { c.Code.Used = false }, InContact},
		"new": {func(c *model.Client) {
			c.Machine = model.Machine{}
			c.Code.Used = false
		}, AwaitsEnrollment},
		"never enrolled": {func(c *model.Client) {
			c.Machine = model.Machine{}
			c.Code = model.EnrollmentCode{Until: now}
		}, CodeExpired},
		"suspended": {func(c *model.Client) { c.Closed = true }, ClientClosed},
		"expired":   {func(c *model.Client) { c.Until = now }, ClientExpired},
		"HTTPS":     {func(c *model.Client) { c.PKCS11 = false }, ClientValid},
	} {
		soon := now.Add(time.Hour)
		client := model.Client{Slot: "ca", Until: soon, PKCS11: true, Code: model.EnrollmentCode{Until: soon, Used: true},
			Machine:  model.Machine{Certificate: model.MachineCertificate{Hash: "01", Until: soon}},
			Contacts: map[string]model.Contact{"one": {Seen: now}, "two": {Seen: now}}}
		c.change(&client)
		if got := StatusOf(s, client, now).State; got != c.want {
			t.Errorf("%s: %s", what, got)
		}
	}

	c := model.Client{Slot: "ca", Uses: model.KeyKinds(), Rights: []string{model.RightCreate, model.RightDelete}}
	s.Policies = map[string]model.Policy{"key.destroy": {}}
	if got := RightWarnings(s, c); len(got) != 2 || !strings.Contains(got[0], "single copies") || !strings.Contains(got[1], "requires approval") {
		t.Errorf("%q", got)
	}
}

func TestNodesOfAClient(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{
		"a": {WebURL: "https://[2001:db8::1]", Key: "new", Changing: true, Past: []model.PastIdentity{{Key: "first"}, {Key: "old"}}},
		"b": {WebURL: "https://proxy.example", ClientAddress: "b.example:8443", Key: "b", Past: []model.PastIdentity{{Key: "retired"}}},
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
	for want, by := range map[string]model.ClientSwitch{
		"has not been opened since it was created": {Time: created, By: "account/anna"},
		"a person closed it":                       {Time: created.Add(time.Second), By: "account/anna"},
		"its period ended":                         {Time: created.Add(time.Hour)},
	} {
		c := model.Client{Created: created, Closed: true, ClosedByEvent: model.OnPurpose, OpenUntil: by.Time, Switched: by}
		if got := WhyClosed(c); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}
