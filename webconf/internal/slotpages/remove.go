package slotpages

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func offerRemove(_ situation.Token, all situation.Tokens) base.NodeOffer {
	return base.NodeOffer{Selected: len(all) == 1}
}

// OnlyOn names the keys of a token that no other node has.
func (SlotActionView) OnlyOn(l slots.RemovalPreview) string {
	var names []string
	for _, k := range l.Alone {
		names = append(names, cmp.Or(k.Label, "ID "+k.ID))
	}
	return text.Some(names, mostKeyNames)
}

const mostKeyNames = 20

// Leaving returns the selected nodes.
func (v SlotActionView) Leaving() situation.SomeNodes { return v.selected() }

// removeSlot removes a slot from this node. The field "confirm" covers no key: only the ID of the loss in the review does.
func removeSlot(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("remove")
	caller := c.Caller()
	if f.Text("confirm") != "" {
		caller = caller.AcceptNoLoss()
	}

	l, err := c.Member.Slots.Remove(c.Request().Context(), caller, label, false)
	if err != nil {
		return c.ShowAgain(f, "", err, showSlotAction("remove"))
	}
	return c.Done("/slots", fmt.Sprintf("Slot %s was removed from %s. Its token with serial number %s was not changed. %s",
		label, l.Node, l.Serial, strings.TrimSpace(l.Memory()+" "+l.WayBack())))
}

// A removedSlot is a row in the list of removed slots and tokens that the cluster remembers.
type removedSlot struct {
	slots.Removed
	Guards []string     // the purposes, accounts and synchronization of the slot, if the whole slot was removed
	Again  []base.Crumb // links to the forms with which nodes take their tokens back
}

// RemovedSlots returns the rows of the list of removed slots.
func RemovedSlots(s *situation.Situation, list []slots.Removed) (rows []removedSlot) {
	for _, r := range list {
		row := removedSlot{Removed: r}
		if !r.Current {
			row.Guards = append(slotSettingsWords(r.Settings), words.SyncWords(r.Sync))
		}
		for _, t := range r.Tokens {
			_, member := s.State.Nodes[t.Node]
			_, seated := s.State.Slots[r.Slot].Seats[t.Node]
			// Somebody still has the token's code if this node has kept it, or if people know it. Another node may have kept its generated
			// code, but only that node can tell.
			hasCode := t.KeepsCode || t.Mode == model.Manual || (t.Mode == model.Generated && t.Node != s.Node)
			if member && !seated && hasCode && t.Serial != "" && t.NowIn == "" {
				row.Again = append(row.Again, base.Crumb{Text: t.Node, Path: s.PageOn(t.Node, base.TakeTokenPath(t.Module, t.Serial, r.Slot))})
			}
		}
		rows = append(rows, row)
	}

	return rows
}

// slotSettingsWords names the uses and accounts of a slot, if they are set.
func slotSettingsWords(p model.SlotSettings) []string {
	if p.Version == 0 {
		return nil
	}

	uses := "none"
	accounts := p.Accounts
	if len(p.Uses) > 0 {
		var list []string
		for _, use := range p.Uses {
			list = append(list, strings.ToLower(base.UseWords[use][:1])+base.UseWords[use][1:])
		}
		uses = strings.Join(list, ", ")
	}

	if p.Accounts == model.SelectedAccounts {
		if accounts = words.And(p.Selected); accounts == "" {
			accounts = model.NoAccounts
		}
	}
	return []string{"Purposes: " + uses, "Accounts: " + accounts}
}

// TokenGuards names the mode and the security level of a removed token.
func (removedSlot) TokenGuards(t slots.RemovedToken) string {
	return strings.Join(slots.TokenGuards(t.RemovedToken), ", ")
}

// A ForgetView is the data of the form that forgets a removed slot.
type ForgetView struct {
	Label   string
	Removed []removedSlot
}

func forgetPage(c *base.Call) error { return showForget(c, base.NewForm("forget", nil)) }

func showForget(c *base.Call, f *base.Form) error {
	label := c.Param("label")
	v := ForgetView{label, RemovedSlots(c.Glance(), c.Member.Slots.Removed(label))}
	if len(v.Removed) == 0 {
		return &model.Error{Code: model.NotFound, Message: fmt.Sprintf("no removed slot or token with the label %q is remembered", label)}
	}
	return c.Show(base.Page{Name: "forget", Title: "Forget the removed tokens of " + label, Nav: "/slots", Form: f, Data: v})
}

func forgetSlot(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("forget")
	if f.Text("name") != label { // a script gets no review
		f.Fail("", "To forget the protections, the form must have the label of the slot: %s.", label)
		return showForget(c, f)
	}

	if _, err := c.Member.Slots.Forget(c.Request().Context(), c.Caller(), label, true); err != nil {
		return c.ShowAgain(f, "", err, showForget)
	}
	return c.Done("/slots", fmt.Sprintf("The protections of the removed tokens of slot %s are forgotten.", label))
}
