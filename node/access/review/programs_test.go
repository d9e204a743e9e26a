package review

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// withApp adds the application "ca", which uses the slot on some nodes, or else on all.
func withApp(s *state.State, delivery model.Delivery, nodes ...string) *state.State {
	app := model.App{Name: "ca", Slots: []string{slot}, Nodes: nodes, Delivery: delivery}
	return changed(s, func(s *state.State) { s.Apps = map[string]model.App{app.Name: app} })
}

// withClient adds the client "web", which may sign with all keys of the slot unless change limits it.
func withClient(s *state.State, change func(*model.Client)) *state.State {
	client := model.Client{Name: "web", Slot: slot, Uses: []string{model.UseOther}, Until: time.Now().AddDate(1, 0, 0)}
	if change != nil {
		change(&client)
	}
	return changed(s, func(s *state.State) { s.Clients = map[string]model.Client{client.Name: client} })
}

func TestApplicationsThatLoseTheirCode(t *testing.T) {
	var (
		none      = model.Delivery{}
		generated = model.Delivery{Kind: model.DeliverFile}
		entered   = model.Delivery{Kind: model.DeliverFile, Manual: true}
	)

	for _, c := range []struct {
		name     string
		mode     string
		delivery model.Delivery
		cmd      commands.Command
		stops    string
		follows  string
	}{
		{"it gets only generated codes", model.Generated, generated, setMode(model.Manual), "Loses the authentication code of slot Slot01 on node1,", ""},
		{"it also gets entered codes", model.Generated, entered, setMode(model.Manual), "", "Gets the new authentication code"},
		{"its code is rotated", model.Generated, generated, act("slot.rotate"), "", "Gets the new authentication code"},
		{"it has its own copy of the code", model.Manual, none, act("slot.change-code"), "its attempts could lock the token", ""},
		{"its copy is replaced by a generated code", model.Manual, none, setMode(model.Generated), "nobody will know the new one", ""},
		{"it never had the code", model.Generated, none, setMode(model.Manual), "", ""},
		{"the slot is closed", model.Manual, entered, act("slot.deactivate"), "No longer gets the authentication code", ""},
		{"the token leaves", model.Generated, generated, act("seat.remove"), "No longer gets the authentication code of slot Slot01 on node1,", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := dryRun(t, withApp(withMode(healthy(2), c.mode), c.delivery), c.cmd)
			checkSays(t, r, Programs, "Application ca", c.stops)
			checkSays(t, r, Next, "Application ca", c.follows)
		})
	}
}

func TestApplicationOnAnotherNodeIsNotListed(t *testing.T) {
	s := withApp(healthy(2), model.Delivery{Kind: model.DeliverFile}, "node2")
	checkSays(t, dryRun(t, s, setMode(model.Manual)), Programs, "Application ca", "")
}

func TestApplicationsThatMayNotFindAKey(t *testing.T) {
	s := withApp(healthy(2), model.Delivery{}, "node1")
	otherID := firstKey
	otherID.ID = "01"

	for _, c := range []struct {
		name  string
		after *state.State
		want  string
	}{
		{"removed", withoutKey(s, "node1", firstKey), "may no longer find 1 key (key-0001)"},
		{"another label", statetest.WithKey(s, slot, "node1", statetest.Named(firstKey, "old", 1)), "may no longer find 1 key (key-0001)"},
		{"another ID", statetest.WithKey(s, slot, "node1", otherID), "may no longer find 1 key (key-0001)"},
		{"removed from a token that it does not use", withoutKey(s, "node2", firstKey), ""},
		{"a key is added", statetest.WithKey(s, slot, "node1", statetest.Key(slot, 2, longAgo)), ""},
	} {
		t.Run(c.name, func(t *testing.T) { checkSays(t, compare(s, c.after), Programs, "Application ca", c.want) })
	}
}

func TestClientsThatLoseAKey(t *testing.T) {
	for _, c := range []struct {
		name   string
		client func(*model.Client)
		want   string
	}{
		{"it has all keys", nil, "Can no longer use 1 key (key-0001)."},
		{"it has another key", func(c *model.Client) { c.Keys = []string{secondKey.Label} }, ""},
		{"it has expired", func(c *model.Client) { c.Until = longAgo }, ""},
		{"it is suspended", func(c *model.Client) { c.Closed = true }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := dryRun(t, withClient(healthy(2), c.client), destroy(firstKey))
			checkSays(t, r, Programs, "Client web", c.want)
		})
	}
}

// A request for several nodes is reviewed once for all of them, or only the last one would notice that a client stops.
func TestClientStopsWithTheLastActiveToken(t *testing.T) {
	s := withClient(withMode(healthy(2), model.Manual), nil)
	for _, c := range []struct {
		name            string
		others, offline []string
		want            string
	}{
		{"another node serves it", nil, nil, ""},
		{"both nodes close the slot", []string{"node2"}, nil, "Can no longer use 2 keys"},
		{"the other node is offline", nil, []string{"node2"}, "Can no longer use 2 keys"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gateOf(s)
			g.Others = c.others
			g.Peers = fakePeers{offline: c.offline}
			checkSays(t, dryRunAt(t, g, act("slot.deactivate"), console), Programs, "Client web", c.want)
		})
	}
}

func TestRevokedClientStopsForGood(t *testing.T) {
	r := dryRun(t, withClient(healthy(1), nil), &commands.RevokeClient{Name: "web", Slot: slot})
	checkSays(t, r, Programs, "Client web", "Can no longer use 2 keys")
	checkSays(t, r, Final, "Client web", "Its credential ends")
}

func TestClientThatLosesARight(t *testing.T) {
	signs := withClient(healthy(1), nil)
	decrypts := withClient(signs, func(c *model.Client) { c.Rights = []string{model.RightSign, model.RightDecrypt} })
	checkSays(t, compare(decrypts, signs), Programs, "Client web", "Loses these rights: decrypt.")
	checkSays(t, compare(signs, decrypts), Programs, "Client web", "")
}

func TestOnlyValidAPITokensAreListed(t *testing.T) {
	for _, c := range []struct {
		name    string
		expires time.Time
		want    string
	}{
		{"valid", time.Now().AddDate(1, 0, 0), "Scripts can no longer use them"},
		{"expired", longAgo, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			account := model.Account{Name: "ci", APITokens: []model.APIToken{{Expires: c.expires}}}
			before := &state.State{Accounts: map[string]model.Account{"ci": account}}
			account.Disabled = true
			disabled := &state.State{Accounts: map[string]model.Account{"ci": account}}

			checkSays(t, compare(before, disabled), Programs, "API tokens of ci", c.want)
			checkSays(t, compare(before, new(state.State)), Programs, "API tokens of ci", c.want)
			checkSays(t, compare(before, before), Programs, "API tokens of ci", "")
		})
	}
}
