package nodepages

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

type recoverView struct {
	recovery.Remains
	Me    string // who looks
	Shown []recovery.LostKey
}

// MostLost bounds the keys that the page lists.
const MostLost = 100

// Unlisted is how many more there are.
func (v recoverView) Unlisted() int { return len(v.Lost) - len(v.Shown) }

// Surviving are the nodes that would be left behind although they answer.
func (v recoverView) Surviving() []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Answers && n.Name != v.Node {
			names = append(names, n.Name)
		}
	}
	return names
}

// NewRecoverView returns the data of the page that recovers a cluster without a majority.
func NewRecoverView(r recovery.Remains, me string) recoverView {
	return recoverView{r, me, r.Lost[:min(len(r.Lost), MostLost)]}
}

// recoverPage shows what is left of a cluster that has lost its majority, and the way out.
func recoverPage(c *base.Call) error { return showRecover(c, base.NewForm("force", nil)) }

func showRecover(c *base.Call, f *base.Form) error {
	r, err := c.Member.Recovery.Remains(c.Actor)
	if err != nil {
		return err
	}
	return c.Show(base.Page{Name: "recover", Title: "Recover from a lost majority", Nav: "/cluster", Form: f, Data: NewRecoverView(r, c.Actor.Name)})
}

// forceRule wants a sentence typed that names all nodes: nobody writes that by mistake, or on the wrong one.
func forceRule(c *base.Call) error {
	f := c.ReadForm("force")
	made, err := c.Member.Recovery.Force(c.Actor, f.Text("sentence"), f.Text("behind") != "")
	if errors.Is(err, recovery.ErrSentence) {
		f.Fail("sentence", "Type the sentence exactly as shown, in capital letters.")
		return showRecover(c, f)
	}
	if err != nil {
		return c.ShowAgain(f, "sentence", err, showRecover)
	}
	return c.Done("/cluster", fmt.Sprintf("%s now continues alone. %s left behind. Invite new nodes soon, "+
		"and shut out any that was stolen with “keyferry nodes remove NODE --stolen”.", made.Node, sentencePart(made)))
}

// sentencePart says how many nodes were left.
func sentencePart(f model.Forced) string {
	switch len(f.Left) {
	case 0:
		return "No node is"
	case 1:
		return f.Left[0].Node + " is"
	}
	return words.Plural(len(f.Left), "node") + " are"
}

func agreeToForce(c *base.Call) error {
	c.ReadForm("agree")
	if err := c.Member.Recovery.Agree(c.Actor); err != nil {
		return err
	}
	return c.Done("/cluster/recover", "Your agreement has been recorded. It is valid for an hour, on this node.")
}
