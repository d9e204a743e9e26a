package webconf

import (
	"errors"

	"github.com/keyferry/keyferry/cluster"
)

// nameMissingRole names the missing role in a refusal from within a handler, since the slot of a form is known only after it is read. The
// refusal itself comes from applying the command, which also records it.
func (c *call) nameMissingRole(err error) error {
	if e, ok := errors.AsType[*cluster.Error](err); !ok || e.Code != cluster.Denied || c.form == nil {
		return err
	}
	for _, field := range []string{"slot", "label"} {
		if label := c.form.Value(field); label != "" {
			if better := c.authorize(c.needs, label); better != nil {
				return better
			}
		}
	}
	return err
}
