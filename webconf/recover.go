package webconf

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/recovery"
)

type recoverView struct {
	recovery.Remains
	Me    string // who looks
	Shown []recovery.LostKey
}

// mostLost bounds the keys that the page lists.
const mostLost = 100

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

func newRecoverView(r recovery.Remains, me string) recoverView {
	return recoverView{r, me, r.Lost[:min(len(r.Lost), mostLost)]}
}

// recoverPage shows what is left of a cluster that has lost its majority, and the way out.
func recoverPage(c *call) error { return showRecover(c, newForm("force", nil)) }

func showRecover(c *call, f *form) error {
	r, err := c.m.Recovery.Remains(c.actor)
	if err != nil {
		return err
	}
	return c.show(page{Name: "recover", Title: "Recover from a lost majority", Nav: "/cluster", Form: f, Data: newRecoverView(r, c.actor.Name)})
}

// forceRule wants a sentence typed that names all nodes: nobody writes that by mistake, or on the wrong one.
func forceRule(c *call) error {
	f := c.readForm("force")
	made, err := c.m.Recovery.Force(c.actor, f.text("sentence"), f.text("behind") != "")
	if errors.Is(err, recovery.ErrSentence) {
		f.fail("sentence", "Type the sentence exactly as shown, in capital letters.")
		return showRecover(c, f)
	}
	if err != nil {
		return c.again(f, "sentence", err, showRecover)
	}
	return c.done("/cluster", fmt.Sprintf("%s now continues alone. %s left behind. Invite new nodes soon, so that it does not stay the only one.", made.Node, sentencePart(made)))
}

// sentencePart says how many nodes were left.
func sentencePart(f cluster.Forced) string {
	switch len(f.Left) {
	case 0:
		return "No node is"
	case 1:
		return f.Left[0].Node + " is"
	}
	return words.Plural(len(f.Left), "node") + " are"
}

func agreeToForce(c *call) error {
	c.readForm("agree")
	if err := c.m.Recovery.Agree(c.actor); err != nil {
		return err
	}
	return c.done("/cluster/recover", "Your agreement has been recorded. It is valid for an hour, on this node.")
}
