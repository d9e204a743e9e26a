package httpserve

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/labstack/echo/v4"
)

// An isolated slot is hidden from people who have no role for it. Pages and the API do that in three steps. View gives the handler a
// State without the hidden slots. CheckVisible refuses a request that names one. Filter removes them from the answer, in case the
// handler has taken data from the node instead of that State.

const viewKey = "keyferry view"

// View returns the member as the actor of a request sees it. Report then keeps hidden slots out of the request's errors.
func View(c echo.Context, m *node.Member, actor model.Actor) *node.Member {
	if m == nil {
		return nil
	}
	m = m.For(actor)
	c.Set(viewKey, m)
	return m
}

// Hidden returns what is hidden from the actor of a request.
func Hidden(c echo.Context) access.Hidden {
	if m, ok := c.Get(viewKey).(*node.Member); ok {
		return m.State().Hidden()
	}
	return access.Hidden{}
}

// The same error is for what is hidden and for what does not exist.
var (
	errNoSlot   = httperr.NotFound("there is no such slot, or it is isolated and you have no role for it")
	errNoObject = httperr.NotFound("this does not exist, or it belongs to an isolated slot for which you have no role")
)

// Filter returns an answer without what is hidden from the actor of a request, or an error if all of it is.
func Filter[T any](c echo.Context, answer T) (T, error) { return filter(Hidden(c), answer) }

// FilterSince is like Filter, for a request that may itself change what is hidden. before is what was hidden when the request began. A
// request that removes a slot also removes the actor's roles for it, and its answer must still be shown.
func FilterSince[T any](c echo.Context, before access.Hidden, answer T) (T, error) {
	if now := Hidden(c); now.Key() == before.Key() {
		return filter(now, answer)
	}
	return filter(before, answer)
}

func filter[T any](h access.Hidden, answer T) (T, error) {
	answer, shown := access.Filter(h, answer)
	if !shown {
		return answer, errNoObject
	}
	return answer, nil
}

// CheckVisible refuses a request whose path or query names something that its actor does not see. m is the result of View.
func CheckVisible(c echo.Context, m *node.Member) error {
	if m == nil {
		return nil
	}

	s := m.State()
	path := strings.TrimPrefix(c.Path(), api.Prefix)
	if !s.Hidden().Any() {
		return nil
	}

	labels := slices.Concat([]string{c.Param("label"), c.Param("slot")}, c.QueryParams()["slot"])
	if err := CheckSlots(c, labels...); err != nil {
		return err
	}
	if slices.ContainsFunc(labels, func(label string) bool { return label != "" && !hasSlot(s, label) }) {
		return errNoSlot
	}

	shown := true
	object := "" // as in the audit log
	switch {
	case path == "/new-slot":
		return CheckNewLabel(c, c.QueryParam("label"))
	case strings.HasPrefix(path, "/signing-clients/:name"):
		_, shown = s.Clients[c.Param("name")]
		object = "signing-client/" + c.Param("name")
	case strings.HasPrefix(path, "/applications/:name"):
		_, shown = s.Apps[c.Param("name")]
		shown = shown || c.Request().Method == echo.PUT // it creates one
		object = "app/" + c.Param("name")
	case strings.HasPrefix(path, "/escrow/keys/:fingerprint"):
		_, shown = s.Escrow.Keys[c.Param("fingerprint")]
		object = "escrow/" + c.Param("fingerprint")
	case c.Param("digest") != "":
		staged, err := m.Sync.Get(c.Param("digest"))
		if err == nil && s.Hidden().Slot(staged.Header.Slot) {
			return hiddenSlotError{errNoObject, staged.Header.Slot}
		}
	}

	switch {
	case shown:
		return nil
	case s.Hidden().Objects[object]:
		return hiddenSlotError{errNoObject, s.Whole().SlotsOfObject(object)[0]}
	}
	return errNoObject
}

func hasSlot(s *state.State, label string) bool {
	_, there := s.Slots[label]
	for _, slot := range s.Removed {
		there = there || slot.Label == label
	}
	return there
}

// CheckSlots refuses a request whose body names a hidden slot.
func CheckSlots(c echo.Context, labels ...string) error {
	if i := slices.IndexFunc(labels, Hidden(c).Slot); i >= 0 {
		return hiddenSlotError{errNoSlot, labels[i]}
	}
	return nil
}

// CheckNewLabel refuses the label of a hidden slot for a new one.
func CheckNewLabel(c echo.Context, label string) error {
	if Hidden(c).Slot(strings.TrimSpace(label)) {
		return &model.Error{Code: model.Conflict, Message: "this label is not available: choose another one"}
	}
	return nil
}
