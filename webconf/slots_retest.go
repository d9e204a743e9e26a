package webconf

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/modules"
)

func offerTest(t situation.Token, _ situation.Tokens) nodeOffer {
	if t.Online && !t.Active() {
		return nodeOffer{Cannot: "closed"}
	}
	return nodeOffer{Selected: t.Online}
}

// testSlot repeats the test of the operations that the HSM allows for the keys of a slot.
func testSlot(c *call) error {
	return slotForm{name: "test"}.run(c, func(ctx context.Context, label string, _ *form) (string, error) {
		t, err := c.m.Modules.TestSlot(ctx, c.actor, label)
		if err != nil {
			return "", err
		}
		return slotTest{t}.Result(), nil
	})
}

type slotTest struct{ modules.SlotTest }

// Result says what the test has found, and what can be done about it.
func (t slotTest) Result() string {
	if len(t.Limits) == 0 {
		return fmt.Sprintf("Private keys of slot %s can be copied to %s and from it.", t.Slot, t.Node)
	}
	text, remedy := situation.LimitWords(t.Node, t.Slot, t.Limits)
	return text + " " + remedy
}
