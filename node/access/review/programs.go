package review

import (
	"maps"
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// An appEffect is what happens to an application on a node. Its text takes the slot and the nodes.
type appEffect struct {
	kind Kind
	text string
}

var (
	codeWithheld = appEffect{Programs, "Loses the authentication code of slot %s on %s, and cannot log in after its next restart. " +
		"To avoid that, first let the application get codes that people enter."}
	codeRemoved   = appEffect{Programs, "No longer gets the authentication code of slot %s on %s, so it cannot log in again."}
	codeOutdated  = appEffect{Programs, "Keeps the old authentication code of slot %s on %s. Give it the new one: its attempts could lock the token."}
	codeSecret    = appEffect{Programs, "Keeps the old authentication code of slot %s on %s, and nobody will know the new one. First let Keyferry deliver it."}
	codeDelivered = appEffect{Next, "Gets the new authentication code of slot %s on %s, and may need a restart."}
)

func (c *comparison) compareApplications(label string) {
	for _, name := range sorted(c.Before.Apps) {
		app := c.Before.Apps[name]
		nodes := map[appEffect][]string{}
		for _, node := range sorted(c.Before.Slots[label].Seats) {
			if uses(app, label, node) {
				effect := c.effectOn(app, label, node)
				nodes[effect] = append(nodes[effect], node)
			}
		}
		for _, e := range []appEffect{codeWithheld, codeRemoved, codeOutdated, codeSecret, codeDelivered} {
			if len(nodes[e]) > 0 {
				c.add(e.kind, "Application "+name, e.text, label, text.Some(nodes[e], maxNames))
			}
		}
	}
}

// compareKnownCodes lists the applications that still know an authentication code which Keyferry no longer gives them.
func (c *comparison) compareKnownCodes() {
	for _, name := range sorted(c.Before.Apps) {
		if known := explain.KeepsCodes(c.Before.Apps[name], c.After.Apps[name]); known != "" {
			c.add(Next, "Application "+name, "%s", known)
		}
	}
}

// listNewCodes names all tokens that get another authentication code, if people have the current one of any of them.
func (c *comparison) listNewCodes(label string) {
	seats := c.Before.Slots[label].Seats
	changed := slices.DeleteFunc(sorted(seats), func(node string) bool {
		_, newCode := c.seatAfter(label, node)
		return !newCode
	})

	if slices.ContainsFunc(changed, func(node string) bool { return seats[node].Mode == model.Manual }) {
		c.add(Next, "Authentication code of slot "+label, "It is replaced on %s. Programs can no longer log in with the current one.", text.Some(changed, maxNames))
	}
}

// listCodesToEnter names the tokens that a slot's custodians cannot give their next code, until somebody has entered the current one.
func (c *comparison) listCodesToEnter(label string) {
	before := c.Before.Slots[label]
	was, shared := before.Newest()
	is, _ := c.After.Slots[label].Newest()
	if !shared || is.Generation <= was.Generation {
		return
	}

	manual := slices.DeleteFunc(slices.Clone(is.Nodes), func(node string) bool {
		return before.Seats[node].Mode != model.Manual || before.Seats[node].Kept
	})
	if len(manual) > 0 {
		c.add(Next, "Custodians of slot "+label, "They can replace the code on %s only after you have entered the current one, "+
			"with “Save code for custodians” or \"keyferry slots prepare\".", text.Some(manual, maxNames))
	}
}

// compareSharedTokens lists the nodes on which a slot closes, because they see a token whose code another node changes.
func (c *comparison) compareSharedTokens(label string) {
	var closed []string
	for node, same := range c.Before.Slots[label].SameTokens() {
		if _, newCode := c.seatAfter(label, node); newCode && slices.Contains(c.Nodes, node) {
			closed = append(closed, same...)
		}
	}

	closed = slices.DeleteFunc(closed, func(node string) bool { return node == c.Nodes[0] })
	slices.Sort(closed)
	if closed = slices.Compact(closed); len(closed) > 0 {
		c.add(Programs, "Slot "+label, "The same token is seen by %s. The slot closes there, until somebody enters the new authentication code.",
			text.Some(closed, maxNames))
	}
}

// compareApplicationKeys lists the applications whose token loses a key, or its name. Keyferry does not know which keys they use.
func (c *comparison) compareApplicationKeys(label string) {
	if c.sameKeys(label) {
		return
	}

	for _, name := range sorted(c.Before.Apps) {
		gone := map[string]string{}
		for node := range c.After.Slots[label].Seats {
			if !uses(c.Before.Apps[name], label, node) {
				continue
			}
			stays := maps.Collect(keysOn(c.After, label, node))
			for fp, key := range keysOn(c.Before, label, node) {
				if stays[fp] != key || c.After.Keys[label][node].List().Get(fp).ID != c.Before.Keys[label][node].List().Get(fp).ID {
					gone[fp] = key
				}
			}
		}

		if len(gone) > 0 {
			c.add(Programs, "Application "+name, "Uses slot %s, and may no longer find %s.", label, fleeting(someKeys(gone)))
		}
	}
}

func uses(app model.App, label, node string) bool {
	return slices.Contains(app.Slots, label) && app.On(node)
}

func getsCode(app model.App, seat model.Seat) bool {
	return app.Delivery.Delivers() && (seat.Mode == model.Generated || app.Delivery.Manual)
}

// effectOn returns how the action affects an application's access to the authentication code of a slot on one node. The zero appEffect means
// that it has no effect.
func (c *comparison) effectOn(app model.App, label, node string) appEffect {
	was := c.Before.Slots[label].Seats[node]
	then := c.After.Apps[app.Name]
	is, newCode := c.seatAfter(label, node)
	ends := is.Mode == "" || !uses(then, label, node) || !then.Delivery.Delivers() || (was.State == model.Active && is.State != model.Active)
	switch {
	case getsCode(app, was) && ends:
		return codeRemoved
	case getsCode(app, was) && !getsCode(then, is):
		return codeWithheld
	case !newCode:
		return appEffect{}
	case getsCode(then, is):
		return codeDelivered
	case was.Mode != model.Manual: // it has no code now
		return appEffect{}
	case is.Mode == model.Manual:
		return codeOutdated
	}

	return codeSecret
}

// seatAfter returns the record of a node's token as it will be after the action, and whether the token gets another authentication code. If
// the action begins to share the code among custodians, the result is the state after they have taken part.
func (c *comparison) seatAfter(label, node string) (seat model.Seat, newCode bool) {
	before := c.Before.Slots[label]
	after := c.After.Slots[label]
	seat, seated := after.Seats[node]
	was, _ := before.Newest()
	if is, _ := after.Newest(); seated && is.Generation > was.Generation && slices.Contains(is.Nodes, node) {
		seat.Mode = model.Shared
		seat.Kept = false
		return seat, true
	}
	changes := (c.Act == "slot.change-code" || c.Act == "slot.rotate") && c.Slot == label && slices.Contains(c.Nodes, node)
	return seat, seated && (changes || seat.Mode != before.Seats[node].Mode)
}

// compareClients lists the signing clients of a slot that lose their credential, keys or rights.
func (c *comparison) compareClients(label string) {
	sameSlot := c.sameKeys(label) && cow.Same(c.Before.Whole().Slots, c.After.Slots) && c.Act != "key.purpose"
	var was, is map[string]string
	for _, name := range sorted(c.Before.Clients) {
		client := c.Before.Clients[name]
		then := c.After.Clients[name]
		if client.Slot == label && then.Name == "" {
			c.add(Final, "Client "+name, "Its credential ends. A new client has to be set up again on its machine.")
		}
		if client.Slot == label && then.OnNodes && client.Owner != "" && then.Owner != client.Owner {
			c.add(Next, "Client "+name, "The user %s may have read its PIN, and keeps access until the client gets a new one.", client.Owner)
		}
		if client.Slot != label || !c.now.Before(client.Until) || (sameSlot && reflect.DeepEqual(client, then)) {
			continue
		}

		if was == nil {
			was = c.activeKeys(c.Before, label)
			is = c.activeKeys(c.After, label)
		}

		lost := maps.Clone(was)
		maps.DeleteFunc(lost, func(fp, _ string) bool {
			_, stays := is[fp]
			return (stays && c.After.Serves(then, fp)) || !c.Before.Serves(client, fp)
		})

		rights := slices.DeleteFunc(slices.Clone(client.Granted()), func(r string) bool { return slices.Contains(then.Granted(), r) })
		switch {
		case len(lost) > 0:
			c.add(Programs, "Client "+name, "Can no longer use %s.", fleeting(someKeys(lost)))
		case then.Name != "" && len(rights) > 0:
			c.add(Programs, "Client "+name, "Loses these rights: %s.", text.And(rights))
		}
	}
}

// activeKeys returns the names of the keys that online nodes serve in a slot, by fingerprint.
func (c *comparison) activeKeys(s *state.State, label string) map[string]string {
	keys := map[string]string{}
	for node, seat := range s.Slots[label].Seats {
		if seat.State == model.Active && !slices.Contains(c.offline, node) {
			maps.Insert(keys, keysOn(s, label, node))
		}
	}
	return keys
}

func (c *comparison) compareAPITokens() {
	for _, name := range sorted(c.Before.Accounts) {
		was := c.Before.Accounts[name]
		is := c.After.Accounts[name]
		valid := slices.ContainsFunc(was.APITokens, func(t model.APIToken) bool { return c.now.Before(t.Expires) })
		if valid && !was.Disabled && (is.Name == "" || is.Disabled) {
			c.add(Programs, "API tokens of "+name, "Scripts can no longer use them.")
		}
	}
}
