package fsm

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestSigningClients registers programs that must not be, and ends them with their slot.
func TestSigningClients(t *testing.T) {
	s := play(t, new(state.State), append(founding(), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}})...)
	add := func(name string, change func(*model.Client)) *commands.AddClient {
		c := testClient(name)
		change(&c)
		return &commands.AddClient{Client: c}
	}

	for what, change := range map[string]func(*model.Client){
		"no credential":   func(c *model.Client) { c.Token = "" },
		"two credentials": func(c *model.Client) { c.Certificate = c.Token },
		"no issuer": func(c *model.Client) {
			c.Certificate = c.Token
			c.Token = ""
		},
		"no hash":       func(c *model.Client) { c.Token = "secret" },
		"no use":        func(c *model.Client) { c.Uses = nil },
		"unknown use":   func(c *model.Client) { c.Uses = []string{"all"} },
		"a use twice":   func(c *model.Client) { c.Uses = []string{model.UseCA, model.UseCA} },
		"no slot":       func(c *model.Client) { c.Slot = "" },
		"an empty key":  func(c *model.Client) { c.Keys = []string{""} },
		"too many keys": func(c *model.Client) { c.Keys = strings.Split(strings.Repeat("k ", model.MaxClientKeys), " ") },
		"no limit":      func(c *model.Client) { c.PerMinute = 0 },
		"a bad name":    func(c *model.Client) { c.Name = "Build Server" },
	} {
		if err := add("build", change).Validate(); !isCode(err, model.Invalid) {
			t.Errorf("%s: %v", what, err)
		}
	}

	s = play(t, s, step{"node1", anna, add("build", func(*model.Client) {})})
	for want, cmd := range map[string]commands.Command{
		"signing-name build":                     add("build", func(c *model.Client) { c.Token = testInvite(1) }),
		"signing-credential build":               add("other", func(c *model.Client) { c.Token = testClient("build").Token }),
		"no-slot tls":                            add("other", func(c *model.Client) { c.Slot = "tls" }),
		"signing-long 5":                         add("other", func(c *model.Client) { c.Until = epoch.AddDate(5, 0, 1) }),
		"signing-past " + "2026-03-01T12:00:00Z": add("other", func(c *model.Client) { c.Until = epoch }),
		"no-signing-client other":                &commands.RevokeClient{Name: "other", Slot: "payments"},
		"no-signing-client build":                &commands.RevokeClient{Name: "build", Slot: "tls"}, // by a role for another slot
	} {
		if _, err := try(t, s, step{"node1", anna, cmd}); reasonOf(err) != want {
			t.Errorf("%s: %v", want, reasonOf(err))
		}
	}

	report := step{"node1", daemon1, &commands.ReportSigned{Client: "build", Since: epoch,
		Keys: []model.SignedKey{{Key: "key-1", Label: "ca-2026", Count: 2}, {Key: "", Label: "", Count: 1}}}}
	s = play(t, s, report, report)
	if all := s.Clients["build"].Total(); all.Count != 6 || all.Last.IsZero() {
		t.Errorf("%+v", all)
	}
	if e := s.Audit[len(s.Audit)-2]; e.Act != "signing.report" || e.Object != "signing-client/build" ||
		e.Detail != "2 signatures with key ca-2026 (key-1) since 2026-03-01T12:00:00Z" {
		t.Errorf("%+v", e)
	}
	if _, there := s.ClientWith(testClient("build").Token); !there {
		t.Error("the token is not found")
	}

	gone := play(t, s, step{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}}, report) // signed before, told after
	revoked := play(t, s, step{"node1", anna, &commands.RevokeClient{Name: "build", Slot: "payments"}})
	for what, s := range map[string]*state.State{"removed with its slot": gone, "revoked": revoked} {
		if _, there := s.ClientWith(testClient("build").Token); there || s.Clients != nil {
			t.Errorf("a client that was %s is still there", what)
		}
	}
}
