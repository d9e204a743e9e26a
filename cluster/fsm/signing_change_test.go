package fsm

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// register puts a client into a State as an earlier release did: without a version.
func register(s *State, name, slot string) {
	c := testClient(name)
	c.Slot = slot
	s.SigningClients = with(s.SigningClients, name, c)
}

// changeOf changes a client that register has put into the slot payments.
func changeOf(name string, change func(*ChangeSigningClient)) *ChangeSigningClient {
	p := testClient(name)
	c := &ChangeSigningClient{Name: name, Slot: p.Slot, Keys: p.Keys, Uses: p.Uses, Until: p.Until, PerMinute: p.PerMinute}
	change(c)
	return c
}

func TestChangeSigningClient(t *testing.T) {
	officer := func(name string, slots ...string) step {
		return person(name, RoleGrant{Role: CryptoOfficer, Slots: slots})
	}
	base := play(t, new(State), append(founding(), step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node1", anna, &PutSeat{Slot: "tls", Seat: testSeat("101")}},
		officer("paul", "payments"), officer("tina", "tls"), officer("bert", "payments", "tls"), person("vera", RoleGrant{Role: Auditor}))...)
	register(base, "build", "payments")
	move := changeOf("build", func(c *ChangeSigningClient) { c.Slot = "tls" })

	t.Run("a role for both slots", func(t *testing.T) {
		for _, name := range []string{"paul", "tina"} {
			if _, err := try(t, base, step{"node1", as(name), move}); !isCode(err, Denied) {
				t.Errorf("%s moves the client: %v", name, err)
			}
		}

		s := play(t, base, step{"node1", as("bert"), move})
		want := testClient("build")
		want.Slot = "tls"
		want.Version = s.Index
		if got := s.SigningClients["build"]; !reflect.DeepEqual(got, want) {
			t.Errorf("the client is %+v", got)
		}
		if e := s.Audit[len(s.Audit)-1]; e.Act != signingChange || e.Object != "signing-client/build" || !strings.Contains(e.Detail, "1 key (ca-2026) of slot tls") {
			t.Errorf("%+v", e)
		}
		if _, err := try(t, s, step{"node1", anna, move}); !isCode(err, Changed) || !strings.Contains(err.Error(), "bert") {
			t.Errorf("a form from before the change: %v", err)
		}
	})

	t.Run("refused", func(t *testing.T) {
		s := *base
		nightly := testClient("nightly")
		nightly.Token, nightly.Certificate = "", nightly.Token
		s.SigningClients = with(s.SigningClients, "nightly", nightly)
		suspend(&s, "old", "payments", UseOther)

		for want, cmd := range map[string]Command{
			"no-signing-client other":           changeOf("other", func(*ChangeSigningClient) {}),
			"signing-suspended old":             changeOf("old", func(*ChangeSigningClient) {}),
			"no-slot none":                      changeOf("build", func(c *ChangeSigningClient) { c.Slot = "none" }),
			"signing-long 5":                    changeOf("build", func(c *ChangeSigningClient) { c.Until = epoch.AddDate(5, 0, 1) }),
			"signing-past 2026-03-01T12:00:00Z": changeOf("build", func(c *ChangeSigningClient) { c.Until = epoch }),
			"signing-extended nightly":          changeOf("nightly", func(c *ChangeSigningClient) { c.Until = c.Until.Add(time.Hour) }),
		} {
			if _, err := try(t, &s, step{"node1", anna, cmd}); reasonOf(err) != want {
				t.Errorf("%s: %v", want, reasonOf(err))
			}
		}
	})

	t.Run("only more needs approval", func(t *testing.T) {
		s := play(t, base, step{"node1", anna, &SetPolicy{Act: signingAdd, Needs: 1, Role: Auditor}})
		for what, c := range map[string]struct {
			change func(*ChangeSigningClient)
			more   bool
		}{
			"another slot":    {func(c *ChangeSigningClient) { c.Slot = "tls" }, true},
			"another key":     {func(c *ChangeSigningClient) { c.Keys = []string{"root"} }, true},
			"all keys":        {func(c *ChangeSigningClient) { c.Keys = nil }, true},
			"another purpose": {func(c *ChangeSigningClient) { c.Uses = []string{UseOCSP} }, true},
			"longer":          {func(c *ChangeSigningClient) { c.Until = c.Until.Add(time.Second) }, true},
			"faster":          {func(c *ChangeSigningClient) { c.PerMinute++ }, true},
			"fewer purposes":  {func(c *ChangeSigningClient) { c.Uses = []string{UseOther} }, false},
			"shorter":         {func(c *ChangeSigningClient) { c.Until = c.Until.Add(-time.Hour) }, false},
			"slower":          {func(c *ChangeSigningClient) { c.PerMinute-- }, false},
		} {
			cmd := changeOf("build", c.change)
			if _, err := try(t, s, step{"node1", anna, cmd}); isCode(err, NeedsApproval) != c.more || (!c.more && err != nil) {
				t.Errorf("%s: %v", what, err)
			}
			if !c.more {
				continue
			}

			asked := play(t, s, asks("approval-1", "node1", anna, cmd))
			a := asked.Approvals["approval-1"]
			if !slices.ContainsFunc(asked.AccessChanges(a), func(g access.Change) bool { return g.Way == access.Client && g.Slot == cmd.Slot }) {
				t.Errorf("%s: approvers do not see the client", what)
			}

			approved := play(t, asked, step{"node1", as("vera"), &Approve{ID: a.ID, Hash: a.Hash}})
			if got := approved.SigningClients["build"]; got.Version == 0 || !reflect.DeepEqual(got, cmd.appliedTo(got)) {
				t.Errorf("%s: after the approval, the client is %+v", what, got)
			}
		}
	})
}
