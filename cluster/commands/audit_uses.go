package commands

import (
	"cmp"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A UseItem is one thing that a node has to deliver. Exactly one field is set besides ID.
type UseItem struct {
	ID     string          `json:"id"` // NewID
	Use    *model.KeyUse   `json:"use,omitempty"`
	Counts *ReportSigned   `json:"counts,omitempty"`
	Limit  *model.UseLimit `json:"limit,omitempty"`
	Gap    time.Time       `json:"gap,omitzero"` // when the node last stored its counts before a crash
}

func (i UseItem) Validate() error {
	var parts []error
	if i.Use != nil {
		parts = append(parts, i.Use.Validate())
	}
	if i.Counts != nil {
		parts = append(parts, i.Counts.Validate())
	}
	if i.Limit != nil {
		parts = append(parts, model.Optional(i.Limit.Client, model.CheckName("name of the client", i.Limit.Client)))
	}
	if !i.Gap.IsZero() {
		parts = append(parts, nil)
	}

	if len(parts) != 1 {
		return model.Errorf(model.Invalid, "an item has a use, counts, a limit or a gap: one of them")
	}
	return cmp.Or(model.CheckToken("item id", i.ID), parts[0])
}

// ReportUses delivers a node's next items. It applies only if After is the last item that the cluster has from that node, so a node can
// repeat it after a crash or a lost answer. The IDs are random, because a disk that returns to a snapshot would use numbers again.
type ReportUses struct {
	After string    `json:"after,omitempty"` // see State.Delivered
	Items []UseItem `json:"items"`
}

func (c *ReportUses) Kind() string               { return model.ActUse }
func (c *ReportUses) Describe() (string, string) { return "signing-clients", "" }

func (c *ReportUses) Validate() error {
	return model.Check(
		model.CheckRange("the number of items", len(c.Items), 1, model.MaxUseItems),
		model.CheckEach(c.Items, UseItem.Validate),
		model.Optional(c.After, model.CheckToken("item id", c.After)),
	)
}
