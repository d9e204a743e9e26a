package slotpages

import (
	"errors"
	"fmt"
	"net/url"

	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// A key domain keeps the private keys of a slot inside its HSMs: they are wrapped only for a domain key that the tokens share. The recovery
// code or the smart cards for backups open that key, and so does an optional "spare code" of this one domain. A "ceremony" is a step that
// changes the domain, such as creating or joining it. To "relock" is to wrap the domain key for a new recovery code or new cards.

type domainView struct {
	domains.View
	s    *situation.Situation
	Step string // the ceremony whose form is shown; empty if there is none
	Path string

	NewSpare string // a spare code to write down
	BySpare  bool   // the form relocks with the spare code
	ByMark   bool   // the form asks for no SO PIN, because a person marks the key with the HSM's tool

	Open   *restore.Opened // waits for smart cards
	Prompt *cardprompt.Prompt
}

// domainSteps has the title, the explanation and the result of each ceremony.
var domainSteps = map[string]struct{ Title, Text, done string }{
	domains.Create: {"Create key domain", "The private keys of this slot then stay in tokens that have joined the domain with their SO PINs. " +
		"Keys that exist are protected from now on, and could have been copied before.",
		"Slot %s has a key domain. Let the other tokens join it."},
	domains.Join: {"Join key domain", "The token of this node then gets the private keys of the slot.",
		"The token is in the key domain of slot %s."},
	domains.Relock: {"Relock key domain", "The current recovery code or smart cards then open the domain, and new backups have the keys of its current tokens.",
		"The current recovery code opens the key domain of slot %s."},
	domains.Replace: {"Replace key domain", "A stolen HSM cannot open what is wrapped for the new domain.",
		"Slot %s has a new key domain. Let the other tokens join it."},
	domains.AddSpare: {"Confirm spare code", "Type the new spare code from the paper. It counts only after this step, and replaces any earlier one.",
		"The spare code opens the key domain of slot %s. Write its check value on the paper, too."},
	domains.RemoveSpare: {"Remove spare code",
		"The spare code then no longer relocks the domain.",
		"The key domain of slot %s no longer has a spare code."},
}

// markNext is the result of a ceremony without the SO PIN.
const markNext = "The domain key is stored on the token. Mark it as trusted with the HSM's tool, and then let the token join."

// NewDomainView shows the form for a step, or for the one that is due on this node.
func NewDomainView(s *situation.Situation, d domains.View, step string) domainView {
	v := domainView{View: d, s: s, Path: paths.Domain(d.Slot)}
	due := []string{step, domains.Join, domains.Create} // SO PINs alone are relocked on the page of the change
	if d.Check != "" && !d.Opens {
		due = []string{step, domains.Relock, domains.Join}
	}

	for _, step := range due {
		if _, possible := d.Needs[step]; possible {
			v.Step = step
			break
		}
	}
	return v
}

// Asks returns the secrets that the form asks for.
func (v domainView) Asks() domains.Needs {
	if v.ByMark {
		return v.Needs[v.Step].Marking(v.Step)
	}
	return v.Needs[v.Step]
}

// Offers reports whether the page offers a step. The step must be possible, and no other form may be shown. Beside the form for joining, steps
// that do not change the token are still offered.
func (v domainView) Offers(step string) bool {
	_, possible := v.Needs[step]
	return possible && (v.Step == "" || (v.Step == domains.Join && !domains.ChangesToken(step)))
}

// Title and Text describe the form.
func (v domainView) Title() string { return domainSteps[v.Step].Title }
func (v domainView) Text() string  { return domainSteps[v.Step].Text }

// On returns the address of this page on a node.
func (v domainView) On(node string) string { return v.s.PageOn(node, v.Path) }

// SlotPath returns the page of the slot, or the list if the slot has no token.
func (v domainView) SlotPath() string {
	if len(v.Tokens) == 0 {
		return "/slots"
	}
	return paths.Slot(v.Slot)
}

// Page returns the view as a page, with the values of f.
func (v domainView) Page(f *base.Form) base.Page {
	return cardprompt.ReloadUntilCard(base.Page{Name: "slotdomain", Title: "Key domain", Nav: "/slots",
		Crumbs: []base.Crumb{{Text: v.Slot, Path: v.SlotPath()}}, Form: f, Data: v}, v.Prompt)
}

func domainPage(c *base.Call) error {
	return showDomain(c, base.NewForm("domain", map[string]string{"step": c.QueryParam("step"), "with": c.QueryParam("with")}))
}

func showDomain(c *base.Call, f *base.Form) error {
	d, err := c.Member.Domains.View(c.Member.State(), c.Param("label"))
	if err != nil {
		return err
	}
	// The current recovery code opens the domain, so its spare code can be changed. That is offered also if this node has no token in the
	// slot, because a new code is shown only on the node of the login.
	if d.Opens {
		d.Needs[domains.AddSpare] = domains.Needs{Code: true}
		if d.Spare != nil {
			d.Needs[domains.RemoveSpare] = domains.Needs{Code: true}
		}
	}
	v := NewDomainView(c.Glance(), d, f.Text("step"))
	v.BySpare = v.Asks().Spare && f.Text("with") == "spare"
	v.ByMark = v.Asks().Officer && f.Text("with") == "mark"
	return c.Show(v.Page(f))
}

// newSpareCode shows a new spare code, once. It is typed back on another page, so that it cannot be copied from this one.
func newSpareCode(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("domain")
	code, err := c.Member.Domains.NewSpare(c.Request().Context(), c.Caller(), label)
	if err != nil {
		return err
	}
	defer clear(code)

	page := domainView{View: domains.ViewOf(c.Member.State(), label), Path: paths.Domain(label), NewSpare: string(code)}.Page(f)
	page.Secret = true
	return c.Show(page)
}

func holdCeremony(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("domain", "recovery", "previous", "spare", "officer")
	q := domains.Request{Step: f.Text("step"), Code: f.Code("recovery"), Previous: f.Code("previous"), Officer: f.Code("officer"),
		Spare: f.Code("spare"), Confirm: f.Text("confirm") != "", Mark: f.Text("with") == "mark"}

	v, err := c.Member.Domains.Run(c.Request().Context(), c.Caller(), label, q)
	switch {
	case err != nil:
		return c.ShowAgain(f, CeremonyField(err), err, showDomain)
	case v.Cards != nil:
		return c.SeeOther(domainCardsPath(label, v.Cards.ID, q.Mark))
	case q.Mark:
		return c.Done(paths.Domain(label), markNext)
	}

	return c.Done(paths.Domain(label), fmt.Sprintf(domainSteps[q.Step].done, label))
}

// CeremonyField returns the field that an error is about, or "".
func CeremonyField(err error) string {
	if _, is := errors.AsType[domains.WrongPrevious](err); is {
		return "previous"
	}
	if _, is := errors.AsType[domains.WrongSpare](err); is {
		return "spare"
	}
	if _, is := errors.AsType[restore.WrongCode](err); is {
		return "recovery"
	}
	if _, is := errors.AsType[domains.WrongOfficer](err); is {
		return "officer"
	}
	return ""
}

// domainCardsPath returns the page on which a ceremony waits for cards. mark only chooses the message after the last card.
func domainCardsPath(label, id string, mark bool) string {
	path := paths.Domain(label) + "/cards/" + url.PathEscape(id)
	if mark {
		path += "?with=mark"
	}
	return path
}

func endsWithMark(c *base.Call) bool { return c.QueryParam("with") == "mark" }

func domainCardsPage(c *base.Call) error { return showDomainCards(c, nil) }

func showDomainCards(c *base.Call, f *base.Form) error {
	label := c.Param("label")
	r, err := c.Member.Restores.Opened(c.Actor, c.Param("id"))
	if err != nil {
		return err
	}
	v := domainView{View: domains.ViewOf(c.Member.State(), label), Path: domainCardsPath(label, r.ID, endsWithMark(c)), Open: &r}
	if v.Prompt = cardprompt.ForBackup(c, r, v.Path, f); v.Prompt == nil {
		return c.SeeOther(paths.Domain(label))
	}
	return c.Show(v.Page(f))
}

// submitDomainCard accepts the answer of a card. The last one completes the ceremony.
func submitDomainCard(c *base.Call) error {
	label := c.Param("label")
	result := "The ceremony is complete."
	if endsWithMark(c) {
		result = markNext
	}

	path := domainCardsPath(label, c.Param("id"), endsWithMark(c))
	return cardprompt.GiveToBackup(c, c.Param("id"), path, paths.Domain(label), showDomainCards, func() error {
		return c.Done(paths.Domain(label), result)
	})
}

// DomainTrouble says what keeps the slot's key domain from protecting its keys, or "".
func (d slotData) DomainTrouble() string {
	if d.Slot.Domain.ID == "" {
		return ""
	}

	v := domains.ViewOf(d.s.State, d.Slot.Label)
	for _, t := range v.Tokens {
		if !t.Joined {
			return "The token of " + t.Node + " is not in it."
		}
		if t.Exposed > 0 {
			return "It does not protect all keys on " + t.Node + "."
		}
	}

	if !v.Opens {
		return "It must be relocked."
	}
	return ""
}

// LacksSpare reports whether the slot has a key domain that no spare code opens.
func (d slotData) LacksSpare() bool {
	return d.Slot.Domain.ID != "" && !backups.HasAnySpare(d.Slot.Domain)
}
