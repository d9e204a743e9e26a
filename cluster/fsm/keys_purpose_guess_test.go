package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestUnstatedPurposeIsTheStrictest(t *testing.T) {
	report := func(fp string, certified bool) model.Held {
		h := testHeld(fp)
		h.Use = ""
		h.Guessed = !certified
		return h
	}

	unstated := report("new", false)
	base := clientsBase(t)
	guessed := play(t, base, listsInPayments(unstated))

	known := play(t, base, listsInPayments(report("old", true)), listsInPayments(report("old", false)))
	forServers := step{"node1", anna, &commands.SetSlotSettings{Slot: "payments", Uses: []string{model.NewKeyUse(model.UseOther)}, Accounts: model.AllAccounts}}

	for name, c := range map[string]struct {
		state     *state.State
		key, want string
	}{
		"a new key":                     {guessed, "new", model.UseCA},
		"reported again":                {play(t, guessed, listsInPayments(unstated)), "new", model.UseCA},
		"with a server's certificate":   {play(t, guessed, listsInPayments(report("new", true))), "new", model.UseOther},
		"in a slot without CA keys":     {play(t, base, forServers, listsInPayments(unstated)), "new", model.UseOther},
		"a key from before the upgrade": {known, "old", model.UseOther},
	} {
		if got := c.state.KeyKind("payments", c.key); got != c.want {
			t.Errorf("%s has the purpose %q, want %q", name, got, c.want)
		}
	}
}
