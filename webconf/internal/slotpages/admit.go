package slotpages

import (
	"context"
	"fmt"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Anyone who has the authentication code of a token can use its keys. So a new token may have to wait, for example if people guard the slot's
// code on other nodes: it gets no keys until a security officer "admits" it. Until then it is a slots.PendingToken.

func admitSlot(c *base.Call) error {
	return slotForm{name: "admit", show: showSlot}.run(c, func(ctx context.Context, label string, f *base.Form) (string, error) {
		name := f.Text("node")
		_, err := c.Member.Slots.Admit(ctx, c.Caller(), label, name)
		return fmt.Sprintf("%s has been admitted to slot %s. Its keys are now synchronized with this node as set for the slot.", name, label), err
	})
}

// waitReason explains why a token waits for admission.
func waitReason(g slots.PendingToken) string {
	code := "people enter its authentication code there"
	if g.Mode == model.Generated {
		code = g.Node + " activates it without people"
	}
	if g.Custodians {
		return fmt.Sprintf("%s created it. It joins the slot automatically once the custodians have taken part. "+
			"Admit it only to use it without them.", words.ByWord(g.By))
	}
	if g.Lost.Mode != "" {
		return fmt.Sprintf("%s created it, and %s; its security level is %s. %s", words.ByWord(g.By), code, levelNumber(g.Level), describeLostToken(g.Lost))
	}
	if len(g.Guards) == 0 {
		return fmt.Sprintf("%s created it, and %s.", words.ByWord(g.By), code)
	}
	return fmt.Sprintf("%s created it, and %s; on %s, only people have the code.", words.ByWord(g.By), code, words.And(g.Guards))
}

// describeLostToken describes the mode and security level of the lost token that a new one replaces after a restore.
func describeLostToken(v model.Vacancy) string {
	was := fmt.Sprintf("Before the restore, the token of %s was in %s mode", v.Node, slots.ModeName(slots.ModeOf(v.Mode, model.CodeFacts{Kept: v.Kept})))
	if v.Level > model.LevelSoftware {
		was += fmt.Sprintf(", with security level %d in module %s", v.Level, v.Module)
	}
	return was + "."
}

func levelNumber(level int) string {
	if level == 0 {
		return "not set"
	}
	return strconv.Itoa(level)
}
