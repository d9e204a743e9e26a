package webconf

import (
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
)

// A lossView asks whether to send a form again although it loses something.
type lossView struct {
	Message, ID, Path string
	Values            url.Values
	Secrets           []string // the fields to enter again, because no page may contain them
}

// confirmLoss answers any form that the cluster has refused for a loss.
func (c *call) confirmLoss(err error) error {
	f := c.form
	if f == nil {
		f = c.readForm("loss")
	}
	f.Values.Del(api.LossParam)
	v := lossView{c.settle(err).Message, cluster.LossID(err), c.Request().URL.RequestURI(), f.Values, slices.Sorted(maps.Keys(f.secrets))}
	return c.render(http.StatusConflict, page{Name: "loss", Title: "Confirm the loss", Data: v})
}
