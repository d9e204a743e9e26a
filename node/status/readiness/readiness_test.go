package readiness

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
)

type sit = *situation.Situation

// hardened returns three nodes with a CA in the slot "ca", and none of the weaknesses.
func hardened() sit {
	now := time.Now()
	v := &situation.Situation{Now: now, Node: "node1", Seen: map[string]acts.Seen{}, CAs: []issuing.CA{{Slot: "ca", Ends: now.AddDate(9, 0, 0)}},
		Status: cluster.Status{Node: "node1", Leader: "node1", Quorum: true},
		State: &state.State{Nodes: map[string]model.Node{}, Policies: map[string]model.Policy{}, Risks: map[string]model.AcceptedRisk{},
			Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{}}}}}
	v.State.Backup.Cards.Need = 2
	v.Slots = []slots.View{{Label: "ca", Node: "node1", Mode: model.Generated, State: model.Active}}

	for _, name := range []string{"node1", "node2", "node3"} {
		addNode(v, name, model.ByTPM)
		v.State.Slots["ca"].Seats[name] = model.Seat{Node: name, Serial: name, Mode: model.Generated, State: model.Active}
	}
	for _, act := range model.KeyActs {
		v.State.Policies[act] = model.Policy{Act: act, Needs: 1, Signed: true}
	}
	return v
}

func addNode(v sit, name, protector string) {
	v.State.Nodes[name] = model.Node{Name: name, Status: model.Connected, Protocol: model.Protocol, Protector: protector, Joined: v.Now}
	v.Seen[name] = acts.Seen{Answers: true, Last: v.Now}
	v.Status.Voters = append(v.Status.Voters, name)
}

func protect(v sit, name, by string) {
	n := v.State.Nodes[name]
	n.Protector = by
	v.State.Nodes[name] = n
}

func changeSlot(v sit, change func(*model.Slot)) {
	slot := v.State.Slots["ca"]
	change(&slot)
	v.State.Slots["ca"] = slot
}

func changeSeats(v sit, change func(*model.Seat)) {
	for name, seat := range v.State.Slots["ca"].Seats {
		change(&seat)
		v.State.Slots["ca"].Seats[name] = seat
	}
}

func manual(v sit) { changeSeats(v, func(s *model.Seat) { s.Mode = model.Manual }) }

func outsider(v sit) {
	addNode(v, "node4", model.ByTPM)
	v.State.Trust = map[string][]model.Edge{"node1": {{Node: "node4", Since: v.Now}}}
}

func openItems(v sit) (ids []string) {
	for _, item := range ReportOf(v).In(Open) {
		ids = append(ids, item.ID)
	}
	return ids
}

func stateOf(v sit, id string) State {
	item, _ := ReportOf(v).Find(id)
	return item.State
}

// accept stores what the state machine would.
func accept(t *testing.T, v sit, d Decision) {
	t.Helper()
	d.Reason = "on purpose"
	list, err := acceptCommands(v, d)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range list {
		if err := c.Validate(); err != nil {
			t.Fatal(err)
		}
		v.State.Risks[c.Risk.Name()] = model.AcceptedRisk{Item: c.Risk.Item, Slot: c.Risk.Slot, Facts: c.Facts, By: "account/anna", Reason: c.Reason}
	}
}

func TestWeaknesses(t *testing.T) {
	inDomain := func(v sit) {
		manual(v)
		changeSlot(v, func(s *model.Slot) { s.Domain.ID = "d1" })
		changeSeats(v, func(s *model.Seat) { s.Domain = "d1" })
	}

	for name, c := range map[string]struct {
		change func(sit)
		opens  string
	}{
		"a node key in a file":      {func(v sit) { protect(v, "node2", model.ByFile) }, "stored-codes"},
		"a passphrase in a file":    {func(v sit) { protect(v, "node2", model.ByCredential) }, "stored-codes"},
		"a passphrase":              {func(v sit) { protect(v, "node2", model.ByPassphrase) }, ""},
		"a node has gone offline":   {func(v sit) { v.Seen["node2"] = acts.Seen{Last: v.Now} }, ""},
		"a node has never answered": {func(v sit) { v.Seen["node2"] = acts.Seen{} }, "owner-key"},
		"the owner key on a node": {func(v sit) {
			v.Seen["node2"] = acts.Seen{Answers: true, Last: v.Now, Health: acts.Health{HoldsOwner: true}}
		}, "owner-key"},
		"its node is offline": {func(v sit) {
			v.Seen["node2"] = acts.Seen{Last: v.Now}
			v.OwnerKeyNode = "node2"
		}, "owner-key"},

		"software":         {func(v sit) { changeSeats(v, func(s *model.Seat) { s.Software = true }) }, "hardware"},
		"a known code":     {manual, "key-domain"},
		"an adopted token": {func(v sit) { changeSeats(v, func(s *model.Seat) { s.Adopted = true }) }, "key-domain"},
		"a domain":         {inDomain, "spare-code"},
		"tokens outside their domain": {func(v sit) {
			inDomain(v)
			changeSeats(v, func(s *model.Seat) { s.Domain = "" })
		}, "key-domain spare-code"},
		"keys that become non-extractable": {func(v sit) {
			manual(v)
			changeSlot(v, func(s *model.Slot) { s.Sync.Seal = true })
		}, ""},

		"no cards":           {func(v sit) { v.State.Backup.Cards.Need = 0 }, "backup-cards"},
		"a missing policy":   {func(v sit) { delete(v.State.Policies, model.ActKeyDestroy) }, "two-person passkeys"},
		"an unsigned policy": {func(v sit) { v.State.Policies[model.ActKeyDestroy] = model.Policy{Needs: 1} }, "passkeys"},

		"a node without the CA": {outsider, "slot forwarding"},
		"and a policy on certificates": {func(v sit) {
			outsider(v)
			v.State.Policies[model.ActCertificateIssue] = model.Policy{Needs: 1}
		}, "slot"},
		"whose requests are refused": {func(v sit) {
			outsider(v)
			v.Seen["node1"] = acts.Seen{Answers: true, Last: v.Now, Health: acts.Health{RefusesForwarded: true}}
		}, "slot"},
	} {
		v := hardened()
		before := openItems(v)
		c.change(v)

		opened := slices.DeleteFunc(openItems(v), func(id string) bool { return slices.Contains(before, id) })
		if got := strings.Join(opened, " "); got != c.opens {
			t.Errorf("%s opens %q, want %q", name, got, c.opens)
		}
	}
}

func TestAdvice(t *testing.T) {
	plain := func(v sit) { protect(v, "node2", model.ByFile) }
	for name, c := range map[string]struct {
		change     func(sit)
		item, want string
	}{
		"a TPM":                {plain, "stored-codes", "protect tpm --node all"},
		"no TPM":               {func(v sit) { plain(v); v.NoTPM = true }, "stored-codes", "protect passphrase"},
		"others' passphrases":  {func(v sit) { plain(v); protect(v, "node1", model.ByPassphrase) }, "stored-codes", "protect passphrase"},
		"no allowed address":   {func(v sit) { v.AllowsNoAddress = true }, "recipient", "configure --allow"},
		"a node without slots": {outsider, "slot", "slots create --all"},
	} {
		v := hardened()
		c.change(v)
		if item, _ := ReportOf(v).Find(c.item); !strings.Contains(item.Detail+item.Command, c.want) {
			t.Errorf("%s: %+v, want %q", name, item.Advice, c.want)
		}
	}
}

func TestAcceptanceCoversOnlyWhatWasTrue(t *testing.T) {
	for name, c := range map[string]struct {
		change func(sit)
		want   State
	}{
		"nothing":            {func(sit) {}, Accepted},
		"it goes offline":    {func(v sit) { v.Seen["node2"] = acts.Seen{} }, Accepted},
		"a protected node":   {func(v sit) { addNode(v, "node4", model.ByTPM) }, Accepted},
		"a further node":     {func(v sit) { addNode(v, "node4", model.ByFile) }, Open},
		"another protection": {func(v sit) { protect(v, "node2", model.ByCredential) }, Open},
		"it gets a TPM":      {func(v sit) { protect(v, "node2", model.ByTPM) }, Closed},
		"a new node with its name": {func(v sit) {
			v.Now = v.Now.Add(time.Hour)
			addNode(v, "node2", model.ByFile)
		}, Open},
	} {
		v := hardened()
		protect(v, "node2", model.ByFile)
		accept(t, v, Decision{Item: "stored-codes"})

		c.change(v)
		if got := stateOf(v, "stored-codes"); got != c.want {
			t.Errorf("after %s, the item is %s, want %s", name, got, c.want)
		}
	}
}

func TestRefusedAcceptances(t *testing.T) {
	v := hardened()
	protect(v, "node2", model.ByFile)
	seen, _ := ReportOf(v).Find("stored-codes")
	protect(v, "node3", model.ByFile)

	for want, d := range map[string]Decision{
		"there is no item":       {Item: "unknown"},
		"is not open, so":        {Item: "owner-key"},
		`not open for slot "ca"`: {Item: "stored-codes", Slot: "ca"},
		"has changed since":      {Item: "stored-codes", Version: seen.Version},
	} {
		if _, err := acceptCommands(v, d); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", d, err, want)
		}
	}
}

func TestOnlyWhatHasEndedLapses(t *testing.T) {
	v := hardened()
	protect(v, "node2", model.ByFile)
	protect(v, "node3", model.ByFile)
	v.OwnerKeyNode = "node2"
	accept(t, v, Decision{Item: "stored-codes"})
	accept(t, v, Decision{Item: "owner-key"})

	v.OwnerKeyNode = ""
	v.Seen["node2"] = acts.Seen{}
	if list := lapseCommands(v); len(list) > 0 {
		t.Errorf("a node that does not answer ends %+v", list[0])
	}

	protect(v, "node3", model.ByTPM)
	if list := lapseCommands(v); len(list) != 1 || len(list[0].Facts) != 1 || !strings.HasPrefix(list[0].Facts[0], "node3 ") {
		t.Errorf("a TPM on node3 ends %+v", list)
	}

	v.Status.Quorum = false
	if list := lapseCommands(v); len(list) > 0 {
		t.Errorf("an outdated state ends %+v", list[0])
	}
}

func TestIsolatedSlotIsNotNamed(t *testing.T) {
	v := hardened()
	changeSeats(v, func(s *model.Seat) { s.Software = true })
	seat := model.Seat{Node: "node1", Mode: model.Manual, Software: true}
	v.State.Slots["treasury"] = model.Slot{Label: "treasury", Isolated: true, Seats: map[string]model.Seat{"node1": seat}}

	accept(t, v, Decision{Item: "hardware", Slot: "ca"})
	if item, _ := ReportOf(v).Find("hardware"); !slices.Equal(item.Slots, []string{"treasury"}) {
		t.Errorf("after one slot was accepted: %+v", item)
	}
	accept(t, v, Decision{Item: "hardware"})

	v.State = views.Hiding(v.State, []string{"treasury"})
	text, err := json.Marshal(ReportOf(v))
	if err != nil || strings.Contains(string(text), "treasury") || stateOf(v, "key-domain") != Closed {
		t.Errorf("another team sees %s (%v)", text, err)
	}
}

func TestItemsOfAnOfflineMachine(t *testing.T) {
	v := hardened()
	v.State.Settings.Offline = true
	manual(v)

	var ids []string
	for _, item := range ReportOf(v).Items {
		ids = append(ids, item.ID)
	}
	if got := strings.Join(ids, " "); got != "recovery-code slot hardware key-domain backup-cards key officers second-factor two-person" {
		t.Errorf("it has %s", got)
	}
}

func TestAcceptedKeysAreCounted(t *testing.T) {
	v := hardened()
	v.Coverage = []coverage.KeyCoverage{{Slot: "ca"}, {Slot: "ca", Accepted: &model.Acceptance{}}}
	r := ReportOf(v)
	if r.AcceptedKeys != 1 || !strings.Contains(r.AcceptedKeysText(), "1 accepted key") {
		t.Errorf("%d accepted keys: %q", r.AcceptedKeys, r.AcceptedKeysText())
	}

	for want, r := range map[string]Report{
		"Ready for production: all items are closed":                     {},
		"Ready for production, with 1 accepted key":                      {AcceptedKeys: 1},
		"Ready for production, with 1 accepted risk and 2 accepted keys": {AcceptedKeys: 2, Items: []Item{{State: Accepted}}},
	} {
		if got := r.Summary(); got != want || !r.Ready() {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
