package slotpages

import (
	"fmt"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func isolationPage(c *base.Call) error { return showIsolation(c, base.NewForm("isolation", nil)) }

func showIsolation(c *base.Call, f *base.Form) error {
	s := c.Member.State()
	slot, there := s.Slots[c.Param("label")]
	if !there {
		return httperr.NotFound("there is no slot %q in this cluster", c.Param("label"))
	}
	return c.Show(isolationDialog(slot, s.AudienceOf(slot.Label).Members).Page(f))
}

// isolationDialog asks whether to isolate a slot or, if it is isolated, to end that. members have a role that names it.
func isolationDialog(slot model.Slot, members []string) base.Dialog {
	path := paths.Slot(slot.Label)
	d := base.Dialog{Nav: "/slots", Crumbs: []base.Crumb{{Text: slot.Label, Path: path}}, Guide: "restrict-a-slot#isolate-a-slot",
		Action: path + "/isolation", Back: path}
	if slot.Isolated {
		d.Title = "End isolation of " + slot.Label
		d.Button = "End isolation"
		d.Danger = true
		d.Hidden = []base.Given{{Name: "isolated", Value: "no"}}
		d.Text = []string{"Roles for all slots will include this slot again."}
		return d
	}

	d.Title = "Isolate slot " + slot.Label
	d.Button = "Isolate slot"
	d.Hidden = []base.Given{{Name: "isolated", Value: "yes"}}
	d.Text = []string{"Only security officers, auditors and people whose role names this slot will see it, with its keys, certificates, " +
		"clients, requests, jobs and audit entries. Applications and clients keep working."}

	if len(members) > 0 {
		d.Text = append(d.Text, "These accounts have a role that names it: "+words.And(members)+".")
	}
	return d
}

func setIsolation(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("isolation")
	if !f.Has("isolated", "yes") && !f.Has("isolated", "no") {
		return httperr.Invalid("the form does not say whether to isolate the slot")
	}

	cmd := &commands.SetIsolation{Slot: label, Isolated: f.Has("isolated", "yes")}
	done := "Slot %s is now isolated."
	if _, err := c.Member.Cluster.Apply(c.Request().Context(), cmd, c.Caller()); err != nil {
		return c.ShowAgain(f, "", err, showIsolation)
	}
	if !cmd.Isolated {
		done = "Slot %s is no longer isolated."
	}
	return c.Done(paths.Slot(label), fmt.Sprintf(done, label))
}
