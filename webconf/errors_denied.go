package webconf

import (
	"errors"

	"github.com/keyferry/keyferry/cluster"
)

// inRoles names the missing role for a refusal that came after the handler began: which slot a form is about is known only once it was read. The
// refusal itself is left to where commands are applied, which also records it.
func (c *call) inRoles(err error) error {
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
