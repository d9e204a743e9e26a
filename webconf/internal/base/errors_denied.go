package base

import (
	"errors"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// nameMissingRole names the missing role in a refusal from within a handler, since the slot of a form is known only after it is read. The
// refusal itself comes from applying the command, which also records it.
func (c *Call) nameMissingRole(err error) error {
	if e, ok := errors.AsType[*fsm.Error](err); !ok || e.Code != fsm.Denied || c.Form == nil {
		return err
	}
	for _, field := range []string{"slot", "label"} {
		if label := c.Form.Value(field); label != "" {
			if better := c.Authorize(c.needs, label); better != nil {
				return better
			}
		}
	}
	return err
}
