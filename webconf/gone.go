package webconf

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backedup"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// A departure is one way to take a node out of the cluster for good. All have the same page: it shows what the node holds, and asks
// for its name.
type departure struct {
	name  string // of its form, and in its path
	title string
	ask   string // for the name of the node
	guide func(*situation.Situation, *goneView)
	act   func(c *call, node string, giveUp bool) error
}

var (
	// replacing does the first two steps in one: the broken node goes, and there is an invitation for its name.
	replacing = &departure{name: "replace", title: "Replace %s", ask: "To remove the node and invite its replacement, type its name: %s.", guide: guideReplacing,
		act: func(c *call, node string, giveUp bool) error {
			return c.showInvited(c.m.Replace(c.Request().Context(), c.actor, node, giveUp, api.ReplacementTime))
		}}
	stealing = &departure{name: "stolen", title: "Declare %s stolen", ask: "To declare the node stolen, type its name: %s.", guide: guideStolen,
		act: func(c *call, node string, _ bool) error {
			if err := c.m.DeclareStolen(c.Request().Context(), c.actor, node); err != nil {
				return err
			}
			return c.done("/cluster/stolen", fmt.Sprintf("%s has been removed from the cluster and can never join again. Now replace or revoke the keys that it held.", node))
		}}
)

func gonePath(departure, node string) string {
	return "/cluster/" + departure + "/" + url.PathEscape(node)
}

// goneView is the page. What differs between departures is in its texts.
type goneView struct {
	coverage.Theft
	Mark  words.Mark // of the node, if it is a member
	Title string
	Form  string // its name
	Path  string // of the form

	Fallbacks []string // what brings back the keys that only the node has

	About   string
	Instead *alternative // the other departure
	Still   string       // what may help before keys are lost that only the node has
	Happens []string     // when the button is pressed
	Button  string       // empty: not now, see Cannot
	Cannot  string
	GiveUp  bool // custodians share the code of one of its tokens, and somebody has to say that its keys are lost
	Steps   []step
}

// An alternative is a link after "If …".
type alternative struct{ If, Do, Path string }

// A step is something that somebody has to do.
type step struct {
	Do, Text   string
	Done       bool
	Link, Path string
}

// page shows what would happen.
func (d *departure) page(c *call) error { return d.show(c, newForm(d.name, nil)) }

func (d *departure) show(c *call, f *form) error {
	t, err := c.m.Theft(c.Param("node"))
	if err != nil {
		return err
	}
	if !t.Member && d == stealing {
		return &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("there is no node %q in this cluster", t.Node)}
	}
	return c.show(d.pageOf(c.look(), t, f))
}

func (d *departure) pageOf(s *situation.Situation, t coverage.Theft, f *form) page {
	v := &goneView{Theft: t, Title: fmt.Sprintf(d.title, t.Node), Form: d.name, Path: gonePath(d.name, t.Node)}
	if n, ok := s.State.Nodes[t.Node]; ok {
		v.Mark = words.MemberMark(n, s.Seen[t.Node])
	}
	v.Fallbacks = backedup.Sentences(backedup.OnlyOn(s.State, t.Node))
	d.guide(s, v)
	return page{Name: "gone", Title: v.Title, Nav: "/cluster", Form: f, Data: v}
}

// take wants the name typed: it cannot be taken back.
func (d *departure) take(c *call) error {
	name := c.Param("node")
	return c.typed(d.name, name, d.ask, d.show, func(f *form) error { return d.act(c, name, f.text("giveup") != "") })
}

func guideReplacing(s *situation.Situation, v *goneView) {
	v.About = "Replace a permanently broken node with a new machine under the same name."
	v.Still = "If the HSM still works, start the node again and synchronize its keys first."
	v.Held = slices.DeleteFunc(slices.Clone(v.Held), func(k coverage.TheftKey) bool { return len(k.Others) > 0 })
	if v.Member {
		v.Instead = &alternative{"If the node has been compromised,", "declare it stolen", gonePath("stolen", v.Node)}
	}
	if v.Member && !v.Answers {
		v.Button = "Remove node and create invitation"
		v.GiveUp = slices.ContainsFunc(v.Slots, func(s coverage.LossesSlot) bool { return s.Shared })
		v.Happens = []string{v.Node + " is removed from the cluster. The other nodes refuse its connections, even if it comes back.", "Its vote and its tokens in slots are removed from the cluster.",
			"You get an invitation for a new machine under the same name, valid for one day."}
	}
	v.Steps = replacingSteps(s, v)
}

// replacingSteps tells how far the replacement has come.
func replacingSteps(s *situation.Situation, v *goneView) []step {
	entered, invited := v.Member && v.Answers, false
	for _, i := range s.State.Invites {
		invited = invited || i.Node == v.Node && i.Used == "" && s.Now.Before(i.Expires)
	}
	var missing []string                     // slots that it is to get
	for label, slot := range s.State.Slots { // of a dead one, those that it had; nobody remembers them once it is removed
		if _, has := slot.Seats[v.Node]; has == (v.Member && !v.Answers) && len(slot.Seats) > 0 {
			missing = append(missing, label)
		}
	}
	slices.Sort(missing)
	gaps := slices.ContainsFunc(s.Coverage, func(k coverage.KeyCoverage) bool {
		p, ok := k.Nodes[v.Node]
		return ok && p != coverage.Present && p != coverage.Unknown
	})
	remove := step{Do: "Remove " + v.Node + ".", Text: "The button above does this and the next step.", Link: "Remove a node", Path: "/cluster?still=1#remove"}
	switch {
	case !v.Member:
		remove = step{Do: remove.Do, Text: "The cluster has no node with this name.", Done: true}
	case v.Answers:
		remove = step{Do: remove.Do, Text: "The node is online. If this is already the new machine, continue below."}
	}
	invite := step{Do: "Invite " + v.Node + ".", Done: entered || invited}
	switch {
	case !invite.Done:
		invite.Text, invite.Link, invite.Path = "Create an invitation for the same name.", "Add a node", "/cluster?still=1#invite"
	case !entered:
		invite.Text = "There is an open invitation for this name."
	}
	labels := ""
	if len(missing) > 0 {
		labels = ": " + words.And(missing)
	}
	later := []step{
		{Do: "Join the new machine to the cluster.", Done: entered,
			Text: "Install Keyferry, write a configuration with the name " + v.Node + " and the same addresses, and open WebConf on the new machine. It asks for the values from the invitation."},
		{Do: "Create its slots.", Done: entered && len(missing) == 0, Text: "On its console, create each slot with the same label" + labels + ". For slots in shared mode, then set the custodians again."},
		{Do: "Copy the keys.", Done: entered && len(missing) == 0 && !gaps, Link: "Key synchronization", Path: "/sync",
			Text: "Slots that are synchronized automatically need no action. For each other slot, create a package for " + v.Node + " on a node that has the keys, and import it on " + v.Node + "."},
		{Do: "Check the result.", Text: "When no keys are missing, start the applications on the new machine.", Link: "Key coverage", Path: "/coverage?show=gaps"},
	}
	for i, s := range later {
		if s.Done {
			later[i] = step{Do: s.Do, Done: true}
		}
	}
	return append([]step{remove, invite}, later...)
}

// storedCodes says who can open the slots of a machine, by what protects the codes that it has stored.
var storedCodes = map[string]string{
	cluster.ByTPM:        "Its stored codes are sealed to its TPM. Anyone who has the whole machine may be able to open slots in generated mode.",
	cluster.ByPassphrase: "Its stored codes are protected by a passphrase. Anyone who has only the machine cannot open them, unless it was running.",
}

func guideStolen(s *situation.Situation, v *goneView) {
	v.About = "For a node that has been compromised: it was stolen, or an attacker controls it."
	v.Instead = &alternative{"If it is only broken,", "replace it", gonePath("replace", v.Node)}
	if v.Button = v.Title; v.Node == s.Node {
		v.Button, v.Cannot = "", "You are on "+v.Node+". Open this page on another node of the cluster."
	}
	packages, invites := "There are no pending packages.", "There are no open invitations."
	if n := v.Packages; n > 0 {
		packages = fmt.Sprintf("%s from it or for it %s withdrawn.", words.Plural(n, "package"), words.Are(n))
	}
	if n := v.Invites; n > 0 {
		invites = fmt.Sprintf("%s %s withdrawn, because their codes may have been seen on %s.", words.Plural(n, "open invitation"), words.Are(n), v.Node)
	}
	v.Happens = []string{v.Node + " is removed from the cluster. The other nodes refuse its connections, and people who are logged in on it cannot change anything.",
		"No node accepts packages from it, and its receiver keys are removed.", packages, invites,
		"All API tokens are revoked, because their secrets may have been seen on " + v.Node + ".",
		"Its identity keys and tokens are blocked, whatever name they use.", "Codes of its tokens that custodians share can no longer be used.",
		"The list of its keys is kept until each key is marked as resolved."}
	codes, known := storedCodes[v.Protector]
	if !known {
		codes = "Anyone who has the machine or its disk may be able to open slots in generated mode."
	}
	v.Steps = []step{
		{Do: "Can its slots be opened?", Text: codes},
		{Do: "Replace the keys", Text: "in these slots and revoke their certificates."},
		{Do: "Change codes and passwords", Text: "that people entered there: authentication codes of manual slots, passwords of accounts."},
		{Do: "Change the codes of applications:", Text: "applications on that machine may have stored codes that are also used on other nodes."},
		{Do: "If it held the owner key,", Text: "replace the owner of the cluster after this.", Link: "Identity keys", Path: "/identity/keys"},
	}
}
