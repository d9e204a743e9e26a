package fsm

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// register puts a client into a State as an earlier release did: without a version.
func register(s *state.State, name, slot string) {
	c := testClient(name)
	c.Slot = slot
	s.Clients = cow.With(s.Clients, name, c)
}

// changeOf changes a client that register has put into the slot payments.
func changeOf(name string, change func(*commands.ChangeClient)) *commands.ChangeClient {
	p := testClient(name)
	c := &commands.ChangeClient{Name: name, Slot: p.Slot, Keys: p.Keys, Uses: p.Uses, Until: p.Until, PerMinute: p.PerMinute}
	change(c)
	return c
}

func TestChangeSigningClient(t *testing.T) {
	officer := func(name string, slots ...string) step {
		return person(name, model.RoleGrant{Role: model.CryptoOfficer, Slots: slots})
	}
	base := play(t, new(state.State), append(founding(), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node1", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("101")}},
		officer("paul", "payments"), officer("tina", "tls"), officer("bert", "payments", "tls"), person("vera", model.RoleGrant{Role: model.Auditor}))...)
	register(base, "build", "payments")
	move := changeOf("build", func(c *commands.ChangeClient) { c.Slot = "tls" })

	t.Run("a role for both slots", func(t *testing.T) {
		for _, name := range []string{"paul", "tina"} {
			if _, err := try(t, base, step{"node1", as(name), move}); !isCode(err, model.Denied) {
				t.Errorf("%s moves the client: %v", name, err)
			}
		}

		s := play(t, base, step{"node1", as("bert"), move})
		want := testClient("build")
		want.Slot = "tls"
		want.Version = s.Index
		if got := s.Clients["build"]; !reflect.DeepEqual(got, want) {
			t.Errorf("the client is %+v", got)
		}
		if e := s.Audit[len(s.Audit)-1]; e.Act != model.ActSigningChange || e.Object != "signing-client/build" ||
			!strings.Contains(e.Detail, "1 key (ca-2026) of slot tls") {
			t.Errorf("%+v", e)
		}
		if _, err := try(t, s, step{"node1", anna, move}); !isCode(err, model.Changed) || !strings.Contains(err.Error(), "bert") {
			t.Errorf("a form from before the change: %v", err)
		}
	})

	t.Run("refused", func(t *testing.T) {
		s := *base
		nightly := testClient("nightly")
		nightly.Token, nightly.Certificate = "", nightly.Token
		s.Clients = cow.With(s.Clients, "nightly", nightly)
		suspend(&s, "old", "payments", model.UseOther)

		for want, cmd := range map[string]commands.Command{
			"no-signing-client other":           changeOf("other", func(*commands.ChangeClient) {}),
			"signing-suspended old":             changeOf("old", func(*commands.ChangeClient) {}),
			"no-slot none":                      changeOf("build", func(c *commands.ChangeClient) { c.Slot = "none" }),
			"signing-long 5":                    changeOf("build", func(c *commands.ChangeClient) { c.Until = epoch.AddDate(5, 0, 1) }),
			"signing-past 2026-03-01T12:00:00Z": changeOf("build", func(c *commands.ChangeClient) { c.Until = epoch }),
			"signing-extended nightly":          changeOf("nightly", func(c *commands.ChangeClient) { c.Until = c.Until.Add(time.Hour) }),
		} {
			if _, err := try(t, &s, step{"node1", anna, cmd}); reasonOf(err) != want {
				t.Errorf("%s: %v", want, reasonOf(err))
			}
		}
	})

	t.Run("only more needs approval", func(t *testing.T) {
		s := play(t, base, step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
		for what, c := range map[string]struct {
			change func(*commands.ChangeClient)
			more   bool
		}{
			"another slot":    {func(c *commands.ChangeClient) { c.Slot = "tls" }, true},
			"another key":     {func(c *commands.ChangeClient) { c.Keys = []string{"root"} }, true},
			"all keys":        {func(c *commands.ChangeClient) { c.Keys = nil }, true},
			"another purpose": {func(c *commands.ChangeClient) { c.Uses = []string{model.UseOCSP} }, true},
			"longer":          {func(c *commands.ChangeClient) { c.Until = c.Until.Add(time.Second) }, true},
			"faster":          {func(c *commands.ChangeClient) { c.PerMinute++ }, true},
			"fewer purposes":  {func(c *commands.ChangeClient) { c.Uses = []string{model.UseOther} }, false},
			"shorter":         {func(c *commands.ChangeClient) { c.Until = c.Until.Add(-time.Hour) }, false},
			"slower":          {func(c *commands.ChangeClient) { c.PerMinute-- }, false},
		} {
			cmd := changeOf("build", c.change)
			if _, err := try(t, s, step{"node1", anna, cmd}); isCode(err, model.NeedsApproval) != c.more || (!c.more && err != nil) {
				t.Errorf("%s: %v", what, err)
			}
			if !c.more {
				continue
			}

			asked := play(t, s, asks("approval-1", "node1", anna, cmd))
			a := asked.Approvals["approval-1"]
			if !slices.ContainsFunc(AccessChanges(asked, a), func(g access.Change) bool { return g.Way == access.Client && g.Slot == cmd.Slot }) {
				t.Errorf("%s: approvers do not see the client", what)
			}

			approved := play(t, asked, step{"node1", as("vera"), &commands.Approve{ID: a.ID, Hash: a.Hash}})
			if got := approved.Clients["build"]; got.Version == 0 || !reflect.DeepEqual(got, cmd.AppliedTo(got)) {
				t.Errorf("%s: after the approval, the client is %+v", what, got)
			}
		}
	})
}
