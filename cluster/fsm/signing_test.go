package fsm

import (
	"strings"
	"testing"
)

// TestSigningClients registers programs that must not be, and ends them with their slot.
func TestSigningClients(t *testing.T) {
	s := play(t, new(State), append(founding(), step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}})...)
	add := func(name string, change func(*SigningClient)) *AddSigningClient {
		c := testClient(name)
		change(&c)
		return &AddSigningClient{Client: c}
	}

	for what, change := range map[string]func(*SigningClient){
		"no credential":   func(c *SigningClient) { c.Token = "" },
		"two credentials": func(c *SigningClient) { c.Certificate = c.Token },
		"no issuer": func(c *SigningClient) {
			c.Certificate = c.Token
			c.Token = ""
		},
		"no hash":       func(c *SigningClient) { c.Token = "secret" },
		"no use":        func(c *SigningClient) { c.Uses = nil },
		"unknown use":   func(c *SigningClient) { c.Uses = []string{"all"} },
		"a use twice":   func(c *SigningClient) { c.Uses = []string{UseCA, UseCA} },
		"no slot":       func(c *SigningClient) { c.Slot = "" },
		"an empty key":  func(c *SigningClient) { c.Keys = []string{""} },
		"too many keys": func(c *SigningClient) { c.Keys = strings.Split(strings.Repeat("k ", maxClientKeys), " ") },
		"no limit":      func(c *SigningClient) { c.PerMinute = 0 },
		"a bad name":    func(c *SigningClient) { c.Name = "Build Server" },
	} {
		if err := add("build", change).validate(); !isCode(err, Invalid) {
			t.Errorf("%s: %v", what, err)
		}
	}

	s = play(t, s, step{"node1", anna, add("build", func(*SigningClient) {})})
	for want, cmd := range map[string]Command{
		"signing-name build":                     add("build", func(c *SigningClient) { c.Token = testInvite(1) }),
		"signing-credential build":               add("other", func(c *SigningClient) { c.Token = testClient("build").Token }),
		"no-slot tls":                            add("other", func(c *SigningClient) { c.Slot = "tls" }),
		"signing-long 5":                         add("other", func(c *SigningClient) { c.Until = epoch.AddDate(5, 0, 1) }),
		"signing-past " + "2026-03-01T12:00:00Z": add("other", func(c *SigningClient) { c.Until = epoch }),
		"no-signing-client other":                &RevokeSigningClient{Name: "other", Slot: "payments"},
		"no-signing-client build":                &RevokeSigningClient{Name: "build", Slot: "tls"}, // by a role for another slot
	} {
		if _, err := try(t, s, step{"node1", anna, cmd}); reasonOf(err) != want {
			t.Errorf("%s: %v", want, reasonOf(err))
		}
	}

	report := step{"node1", daemon1, &ReportSigned{Client: "build", Since: epoch, Keys: []SignedKey{{"key-1", "ca-2026", 2}, {"", "", 1}}}}
	s = play(t, s, report, report)
	if all := s.SigningClients["build"].Total(); all.Count != 6 || all.Last.IsZero() {
		t.Errorf("%+v", all)
	}
	if e := s.Audit[len(s.Audit)-2]; e.Act != "signing.report" || e.Object != "signing-client/build" ||
		e.Detail != "2 signatures with key ca-2026 (key-1) since 2026-03-01T12:00:00Z" {
		t.Errorf("%+v", e)
	}
	if _, there := s.ClientWith(testClient("build").Token); !there {
		t.Error("the token is not found")
	}

	gone := play(t, s, step{"node1", anna, &RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}}, report) // signed before, told after
	revoked := play(t, s, step{"node1", anna, &RevokeSigningClient{Name: "build", Slot: "payments"}})
	for what, s := range map[string]*State{"removed with its slot": gone, "revoked": revoked} {
		if _, there := s.ClientWith(testClient("build").Token); there || s.SigningClients != nil {
			t.Errorf("a client that was %s is still there", what)
		}
	}
}
