package slotpages

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
)

func isolationPage(c *base.Call) error { return showIsolation(c, base.NewForm("isolation", nil)) }

func showIsolation(c *base.Call, f *base.Form) error {
	s := c.Member.State()
	slot, there := s.Slots[c.Param("label")]
	if !there {
		return httperr.NotFound("there is no slot %q in this cluster", c.Param("label"))
	}
	return c.Show(isolationDialog(slot, s.AudienceOf(slot.Label)).Page(f))
}

// isolationDialog asks whether to isolate a slot or, if it is isolated, to end that.
func isolationDialog(slot fsm.Slot, a fsm.Audience) base.Dialog {
	path := paths.Slot(slot.Label)
	d := base.Dialog{Nav: "/slots", Crumbs: []base.Crumb{{Text: slot.Label, Path: path}}, Guide: "restrict-a-slot#isolate-a-slot",
		Action: path + "/isolation", Back: path}
	if slot.Isolated {
		d.Title = "End isolation of " + slot.Label
		d.Button = "End isolation"
		d.Danger = true
		d.Hidden = []base.Given{{Name: "isolated", Value: "no"}}
		d.Text = []string{"Everybody with a role will see this slot with its keys, certificates, clients, requests and jobs, and all its past audit entries."}
		if len(a.Excluded) > 0 {
			d.Warning = "Roles for all slots will include it. These accounts gain access: " + words.And(a.Excluded) + "."
		}
		return d
	}

	d.Title = "Isolate slot " + slot.Label
	d.Button = "Isolate slot"
	d.Hidden = []base.Given{{Name: "isolated", Value: "yes"}}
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

func setIsolation(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("isolation")
	if !f.Has("isolated", "yes") && !f.Has("isolated", "no") {
		return httperr.Invalid("the form does not say whether to isolate the slot")
	}

	cmd := &fsm.SetIsolation{Slot: label, Isolated: f.Has("isolated", "yes")}
	done := "Slot %s is now isolated."
	if _, err := c.Member.Cluster.Apply(c.Request().Context(), cmd, c.Actor); err != nil {
		return c.ShowAgain(f, "", err, showIsolation)
	}
	if !cmd.Isolated {
		done = "Slot %s is no longer isolated."
	}
	return c.Done(paths.Slot(label), fmt.Sprintf(done, label))
}
