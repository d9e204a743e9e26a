package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// A Risk names an item of the cluster's readiness, or its part for one slot.
type Risk struct {
	Item string `json:"item"`
	Slot string `json:"slot,omitempty"`
}

// Name returns its name in State.Risks.
func (r Risk) Name() string { return model.RiskName(r.Item, r.Slot) }

func (r Risk) describe(detail string) (string, string) {
	if r.Slot == "" {
		return "readiness/" + r.Item, model.ClipTo(detail, model.MaxText-10)
	}
	return "slot/" + r.Slot, model.ClipTo("item "+r.Item+": "+detail, model.MaxText-10)
}

func (r Risk) check() error {
	return model.Check(model.CheckName("item", r.Item), model.Optional(r.Slot, model.CheckLabel(r.Slot)))
}

// checkFacts allows one fact for each account, which is the longest list that an item is about.
func checkFacts(facts []string) error {
	return model.Check(
		model.CheckRange("the number of facts", len(facts), 1, model.MaxAccounts),
		model.CheckEach(facts, func(fact string) error { return model.CheckLine("a fact", fact, model.MaxText) }),
	)
}

// AcceptRisk accepts some facts of an open item. It replaces an earlier acceptance.
type AcceptRisk struct {
	Risk    Risk     `json:"risk"`
	Facts   []string `json:"facts"`
	Finding string   `json:"finding"` // the facts in words, for the audit log
	Reason  string   `json:"reason"`
}

func (c *AcceptRisk) Kind() string { return "risk.accept" }

func (c *AcceptRisk) Describe() (string, string) {
	return c.Risk.describe(c.Reason + " (" + c.Finding + ")")
}

func (c *AcceptRisk) Validate() error {
	if strings.TrimSpace(c.Reason) == "" {
		return model.About("reason", model.Errorf(model.Invalid, "a reason is needed, so that others know why the item stays as it is"))
	}
	return model.Check(
		c.Risk.check(),
		checkFacts(c.Facts),
		model.CheckText("finding", c.Finding, model.MaxText),
		model.About("reason", model.CheckLine("the reason", c.Reason, model.MaxReason)),
	)
}

// WithdrawRisk undoes an AcceptRisk.
type WithdrawRisk struct {
	Risk Risk `json:"risk"`
}

func (c *WithdrawRisk) Kind() string               { return "risk.withdraw" }
func (c *WithdrawRisk) Describe() (string, string) { return c.Risk.describe("no longer accepted") }
func (c *WithdrawRisk) Validate() error            { return c.Risk.check() }

// LapseRisk takes the facts that are no longer true out of an acceptance, so that it does not cover them if they return.
type LapseRisk struct {
	Risk  Risk     `json:"risk"`
	Facts []string `json:"facts"`
}

func (c *LapseRisk) Kind() string { return "risk.lapse" }

func (c *LapseRisk) Describe() (string, string) {
	return c.Risk.describe("no longer true: " + strings.Join(c.Facts, "; "))
}

func (c *LapseRisk) Validate() error { return model.Check(c.Risk.check(), checkFacts(c.Facts)) }
