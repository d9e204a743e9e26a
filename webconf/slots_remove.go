package webconf

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/slots"
)

func offerRemove(_ situation.Token, all situation.Tokens) nodeOffer {
	return nodeOffer{Selected: len(all) == 1}
}

// Leaving returns the selected nodes.
func (v slotActionView) Leaving() situation.SomeNodes { return v.selected() }

// Ends reports whether no node has the slot afterwards.
func (v slotActionView) Ends() bool { return len(v.Leavings) == len(v.Tokens) }

// Losses returns what is lost when all selected nodes have removed the slot, and how to restore it.
func (v slotActionView) Losses() []string { return slots.Losses(v.Leavings) }

// removeSlot removes a slot from this node. If anything is lost with it, the user must have confirmed that.
func removeSlot(c *call) error {
	label := c.Param("label")
	f := c.readForm("remove")
	l, err := c.m.Slots.Remove(c.Request().Context(), c.actor, label, f.text("confirm") != "")
	switch {
	case f.markUnconfirmed(err):
		return showSlotAction("remove")(c, f)
	case err != nil:
		return c.again(f, "", err, showSlotAction("remove"))
	}
	return c.done("/slots", fmt.Sprintf("Slot %s was removed from %s. Its token with serial number %s stays in the HSM. %s",
		label, l.Node, l.Serial, strings.TrimSpace(l.Memory()+" "+l.WayBack())))
}

// A removedSlot is a row in the list of removed slots and tokens that the cluster remembers.
type removedSlot struct {
	slots.Removed
	Guards []string // of the slot, if that was removed
	Again  []crumb  // for each node that can take its token back, the form
}

func removedSlots(s *situation.Situation, list []slots.Removed) (rows []removedSlot) {
	for _, r := range list {
		row := removedSlot{Removed: r}
		if !r.Current {
			row.Guards = append(partitionWords(r.Partition), words.TravelWords(r.Sync))
		}
		for _, t := range r.Tokens {
			_, member := s.State.Nodes[t.Node]
			_, seated := s.State.Slots[r.Slot].Seats[t.Node]
			hasCode := t.KeepsCode || t.Mode == cluster.Manual || t.Mode == cluster.Generated && t.Node != s.Node // which only that node knows for sure
			if member && !seated && hasCode && t.Serial != "" && t.NowIn == "" {
				row.Again = append(row.Again, crumb{t.Node, s.PageOn(t.Node, takePath(t.Module, t.Serial, r.Slot))})
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// partitionWords names the uses and accounts of a slot, if they are set.
func partitionWords(p cluster.Partition) []string {
	if p.Version == 0 {
		return nil
	}
	uses, accounts := "none", p.Accounts
	if len(p.Uses) > 0 {
		var list []string
		for _, use := range p.Uses {
			list = append(list, strings.ToLower(useWords[use][:1])+useWords[use][1:])
		}
		uses = strings.Join(list, ", ")
	}
	if p.Accounts == cluster.SelectedAccounts {
		if accounts = words.And(p.Selected); accounts == "" {
			accounts = cluster.NoAccounts
		}
	}
	return []string{"Purposes: " + uses, "Accounts: " + accounts}
}

// TokenGuards names the mode and the security level of a removed token.
func (removedSlot) TokenGuards(t slots.RemovedToken) string {
	return strings.Join(slots.TokenGuards(t.FormerToken), ", ")
}

type forgetView struct {
	Label   string
	Removed []removedSlot
	Keys    []string // that only the removed tokens have
	Copies  []string // of the keys, which remain
}

func forgetPage(c *call) error { return showForget(c, newForm("forget", nil)) }

func showForget(c *call, f *form) error {
	label := c.Param("label")
	list := c.m.Slots.Removed(label)
	v := forgetView{label, removedSlots(c.glance(), list), slots.KeysAlone(list), slots.Copies(list)}
	if len(v.Removed) == 0 {
		return &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("no removed slot or token with the label %q is remembered", label)}
	}
	return c.show(page{Name: "forget", Title: "Forget the removed tokens of " + label, Nav: "/slots", Form: f, Data: v})
}

func forgetSlot(c *call) error {
	label := c.Param("label")
	return c.typed("forget", label, "To forget the protections, type the label of the slot: %s.", showForget, func(*form) error {
		if _, err := c.m.Slots.Forget(c.Request().Context(), c.actor, label, true); err != nil {
			return err
		}
		return c.done("/slots", fmt.Sprintf("The protections of the removed tokens of slot %s are forgotten.", label))
	})
}

// askBeforeRemoval asks about what several nodes lose with a slot. Otherwise only the last one would.
func askBeforeRemoval(c *call, nodes []string) (asked bool, err error) {
	f := c.readForm("remove")
	if f.text("confirm") != "" || !f.markUnconfirmed(slots.Unconfirmed(c.m.Slots.Preview(c.Request().Context(), c.Param("label"), nodes)...)) {
		return false, nil
	}
	return true, showSlotAction("remove")(c, f)
}
