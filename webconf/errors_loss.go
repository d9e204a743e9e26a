package webconf

import (
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/node/slots"
)

// A lossView asks whether to send a form again although it loses something.
type lossView struct {
	forward.Loss
	Path    string
	Values  url.Values
	Results string // the page that says what other selected nodes have done
}

// confirmLoss answers any form that the cluster has refused for a loss.
func (c *call) confirmLoss(err error) error {
	f := c.form
	if f == nil {
		f = c.readForm("loss")
	}
	loss := &forward.Loss{ID: cluster.LossID(err), Message: c.settle(err).Message, Secrets: slices.Sorted(maps.Keys(f.secrets))}
	if c.answer != nil {
		c.answer.Loss = loss
	}
	return c.showLoss(lossView{Loss: *loss, Values: f.Values})
}

// codeFields stay out of a page, whichever fields another node calls secret.
var codeFields = []string{"code", "old", "new", "again", "present"}

// confirmLossOn asks about the first loss of a run. The form then goes only to the nodes that have refused it for a loss.
func (c *call) confirmLossOn(run forward.Run, refused []forward.Result) error {
	first := refused[0]
	v := lossView{Loss: *first.Loss, Values: c.readForm("loss", slices.Concat(codeFields, first.Loss.Secrets)...).Values}
	v.Message, v.Values[onField] = "On "+first.Node+", "+v.Message, nil
	for _, r := range refused {
		v.Values.Add(onField, r.Node)
	}
	if len(refused) < len(run.Results) {
		v.Results = "/results/" + c.srv.runs.Add(run).ID
	}
	return c.showLoss(v)
}

func (c *call) showLoss(v lossView) error {
	v.Path = c.Request().URL.RequestURI()
	v.Values.Del(api.LossParam)
	return c.render(http.StatusConflict, page{Name: "loss", Title: "Confirm the loss", Data: v})
}

// askBeforeRemoval asks about what several nodes lose with a slot. Otherwise only the last one would.
func askBeforeRemoval(c *call, nodes []string) (asked bool, err error) {
	f := c.readForm("remove")
	if f.text("confirm") != "" || !f.markUnconfirmed(slots.Unconfirmed(c.m.Slots.Preview(c.Request().Context(), c.Param("label"), nodes)...)) {
		return false, nil
	}
	return true, showSlotAction("remove")(c, f)
}
