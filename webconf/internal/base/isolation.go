package base

import (
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
)

// An isolated slot is hidden from users whose roles do not include it. This file keeps such slots out of forms and pages.

// classified lists the result types that pages get from the packages of node. TestResponseFields in cluster/access reads this list, and
// checks that each text field of these types is classified, so that the filter knows whether it can name a slot.
type classified interface {
	[]acts.Job | []backup.LeftOut | []catalog.Key | model.App | []model.Destruction | []coverage.PackageView | []coverage.Staged |
		hsms.Report | []modules.View | notify.Overview | people.Person | []people.Person | []slots.Removed | slots.Return | syncpkg.Drill
}

// Shown returns v without the slots that are hidden from the user. Every page is filtered when it is rendered, so a handler needs Shown only
// if it counts v, splits it into pages, or puts it into words before that.
func Shown[T classified](c *Call, v T) T { return access.Shown(httpserve.Hidden(c), v) }

// checkForm refuses a form that names a hidden slot.
func (c *Call) checkForm() error {
	sent := c.Request().PostForm
	if c.Path() == "/new-slot" {
		return httpserve.CheckNewLabel(c, sent.Get("label"))
	}
	return httpserve.CheckSlots(c, sent["slot"]...)
}

// conceal removes hidden slots from a page.
func (c *Call) conceal(p *Page) (err error) {
	if h := httpserve.Hidden(c); p.Failed() && h.Any() {
		for i, e := range p.Form.Errors {
			p.Form.Errors[i].Text = h.Redact(e.Text)
		}
	}
	p.Data, err = httpserve.Filter(c, p.Data)
	return err
}

// IsIsolated reports whether a slot is isolated, for lists.
func (f Frame) IsIsolated(label string) bool { return f.state != nil && f.state.Slots[label].Isolated }
