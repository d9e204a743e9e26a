package webconf

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access"
	"github.com/keyferry/keyferry/internal/status/notify"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/node/people"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/paths"
)

// classified lists what pages take from the parts of a node. TestResponseFields in internal/access reads it, and checks each text field.
type classified interface {
	[]acts.Job | []backup.LeftOut | cluster.App | []cluster.Destruction | []coverage.PackageView | []coverage.Staged | hsms.Report |
		[]modules.View | notify.Overview | people.Person | []people.Person | []slots.Removed | slots.Return | syncpkg.Drill
}

// shown returns a result of a part of the node without the slots that are hidden from the user. Every page is filtered when it is
// rendered; a handler calls this earlier if it counts, pages or words the result.
func shown[T classified](c *call, v T) T { return access.Shown(httpserve.Hidden(c), v) }

// checkForm refuses a form that names a hidden slot.
func (c *call) checkForm() error {
	sent := c.Request().PostForm
	if c.Path() == "/new-slot" {
		return httpserve.CheckNewLabel(c, sent.Get("label"))
	}
	return httpserve.CheckSlots(c, sent["slot"]...)
}

// conceal removes hidden slots from a page.
func (c *call) conceal(p *page) (err error) {
	if h := httpserve.Hidden(c); p.Failed() && h.Any() {
		for i, e := range p.Form.Errors {
			p.Form.Errors[i].Text = h.Redact(e.Text)
		}
	}
	p.Data, err = httpserve.Filter(c, p.Data)
	return err
}

func isolationPage(c *call) error { return showIsolation(c, newForm("isolation", nil)) }

func showIsolation(c *call, f *form) error {
	s := c.m.State()
	slot, there := s.Slots[c.Param("label")]
	if !there {
		return httperr.NotFound("there is no slot %q in this cluster", c.Param("label"))
	}
	return c.show(isolationDialog(slot, s.AudienceOf(slot.Label)).page(f))
}

// isolationDialog asks whether to isolate a slot or, if it is isolated, to end that.
func isolationDialog(slot cluster.Slot, a cluster.Audience) dialog {
	path := paths.Slot(slot.Label)
	d := dialog{Nav: "/slots", Crumbs: []crumb{{slot.Label, path}}, Guide: "restrict-a-slot#isolate-a-slot", Action: path + "/isolation", Back: path}
	if slot.Isolated {
		d.Title, d.Button, d.Danger, d.Hidden = "End isolation of "+slot.Label, "End isolation", true, []given{{"isolated", "no"}}
		d.Text = []string{"Everybody with a role will see this slot with its keys, certificates, clients, requests and jobs, and all its past audit entries."}
		if len(a.Excluded) > 0 {
			d.Warning = "Roles for all slots will include it. These accounts gain access: " + words.And(a.Excluded) + "."
		}
		return d
	}
	d.Title, d.Button, d.Hidden = "Isolate slot "+slot.Label, "Isolate slot", []given{{"isolated", "yes"}}
	d.Text = []string{"Only security officers, auditors and people whose role names this slot will see it, with its keys, certificates, " +
		"clients, requests, jobs and audit entries. Applications and clients keep working."}
	if len(a.Members) > 0 {
		d.Text = append(d.Text, "These accounts have a role that names it: "+words.And(a.Members)+".")
	} else {
		d.Warning = "No role names this slot yet, so nobody can activate it or work with its keys in WebConf until you give somebody one. "
	}
	if len(a.Excluded) > 0 {
		d.Text = append(d.Text, "A role for all slots will no longer include it. These accounts and their API tokens can then no longer work with it: "+
			words.And(a.Excluded)+".")
	}
	split, _ := slot.Newest()
	if outside := slices.DeleteFunc(split.Holders(), func(name string) bool { return slices.Contains(a.Members, name) }); len(outside) > 0 {
		d.Warning += "These custodians need a role that names the slot, or they cannot help to activate it: " + words.And(outside) + "."
	}
	return d
}

func setIsolation(c *call) error {
	label, f := c.Param("label"), c.readForm("isolation")
	if !f.Has("isolated", "yes") && !f.Has("isolated", "no") {
		return httperr.Invalid("the form does not say whether to isolate the slot")
	}
	cmd, done := &cluster.SetIsolation{Slot: label, Isolated: f.Has("isolated", "yes")}, "Slot %s is now isolated."
	if _, err := c.m.Cluster.Apply(c.Request().Context(), cmd, c.actor); err != nil {
		return c.again(f, "", err, showIsolation)
	}
	if !cmd.Isolated {
		done = "Slot %s is no longer isolated."
	}
	return c.done(paths.Slot(label), fmt.Sprintf(done, label))
}

// IsIsolated reports whether a slot is isolated, for lists.
func (f frame) IsIsolated(label string) bool { return f.state != nil && f.state.Slots[label].Isolated }
