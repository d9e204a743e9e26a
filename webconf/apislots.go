package webconf

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/node/slots"
)

func apiHSM(c *call) ([]modules.View, error) {
	return whole(c.m.Overview(c.Request().Context())), nil
}

// apiHSMs is the HSMs of all nodes. With the query "refresh" these ask their modules first.
func apiHSMs(c *call) (hsms.Overview, error) {
	return c.m.HSMs.List(c.Request().Context(), c.QueryParams().Has("refresh")), nil
}

type createdSlot struct {
	slots.View
	Resumed string `json:"resumed,omitempty"` // see slots.Resumed
}

func apiNewSlot(c *call, n slots.NewSlot) (createdSlot, error) {
	n.Label = strings.TrimSpace(n.Label)
	if n.Serial == "" && !c.m.Slots.Return(c.Request().Context(), n).KeepsCode { // else it depends on what is on the token
		n.Sync = cmp.Or(n.Sync, slots.UsualSync(c.m.State(), n.Label))
	}
	if err := c.m.Slots.Create(c.Request().Context(), c.actor, n); err != nil {
		return createdSlot{}, err
	}
	v, err := c.m.Slots.One(n.Label)
	return createdSlot{v, slots.Resumed(c.m.State(), n.Label, c.m.Name())}, err
}

// slotNow is the slot of this node that the address names, after something was done with it.
func (c *call) slotNow(err error) (slots.View, error) {
	if err != nil {
		return slots.View{}, err
	}
	return c.m.Slots.One(c.Param("label"))
}

func apiRemoveSlot(c *call, q struct {
	Confirm bool `json:"confirm"` // what is lost with it is known
}) (slots.Leaving, error) {
	return c.m.Slots.Remove(c.Request().Context(), c.actor, c.Param("label"), q.Confirm)
}

func apiActivate(c *call, q struct {
	Code []byte `json:"code"`
}) (slots.View, error) {
	return c.slotNow(c.m.Slots.Activate(c.Request().Context(), c.actor, c.Param("label"), q.Code))
}

func apiChangeCode(c *call, q struct {
	Old []byte `json:"old"`
	New []byte `json:"new"`
}) (slots.View, error) {
	return c.slotNow(c.m.Slots.ChangeCode(c.Request().Context(), c.actor, c.Param("label"), q.Old, q.New))
}

func apiSetMode(c *call, q struct {
	Mode string `json:"mode"`
	Old  []byte `json:"old"`
	New  []byte `json:"new"`
}) (slots.View, error) {
	return c.slotNow(c.m.Slots.SetMode(c.Request().Context(), c.actor, c.Param("label"), q.Mode, q.Old, q.New))
}
