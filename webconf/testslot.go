package webconf

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/webconf/situation"
)

// testSlot tests again what the HSM lets the keys of a slot do.
func testSlot(c *call) error {
	return slotForm(c, "test", nil, func(ctx context.Context, label string, _ *form) (string, error) {
		t, err := c.m.Modules.TestSlot(ctx, c.actor, label)
		if err != nil {
			return "", err
		}
		return testWords(t), nil
	}, always(""))
}

// testWords are the result of a test in one sentence or two.
func testWords(t modules.SlotTest) string {
	if len(t.Limits) == 0 {
		return fmt.Sprintf("Private keys of slot %s can be copied to %s and from it.", t.Slot, t.Node)
	}
	text, _ := situation.LimitWords(t.Node, t.Slot, t.Limits)
	return text
}

// TestResult is what the last test of the HSM has found.
func (v slotView) TestResult() string { return testWords(v.Test) }

// TestRemedy is what can be done about it; empty where nothing has to be.
func (v slotView) TestRemedy() string {
	if len(v.Test.Limits) == 0 {
		return ""
	}
	_, remedy := situation.LimitWords(v.Node, v.Label, v.Test.Limits)
	return remedy
}
