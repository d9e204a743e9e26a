package base

import (
	"errors"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/errs"
)

// nameMissingRole replaces a handler's "denied" error with one that names the role that the user lacks. The route's guard cannot do that for a
// slot that is named in the form, because the form is read later. The original refusal stays its cause, because that says whether the audit
// log has it already.
func (c *Call) nameMissingRole(err error) error {
	if e, ok := errors.AsType[*model.Error](err); !ok || e.Code != model.Denied || c.Form == nil {
		return err
	}
	for _, field := range []string{"slot", "label"} {
		if label := c.Form.Value(field); label != "" {
			if better := c.Authorize(c.needs, label); better != nil {
				return errs.Explain(err, "%v", better)
			}
		}
	}
	return err
}
