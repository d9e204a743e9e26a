package keypages

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A package is a file that carries keys of a slot from this node's HSM to the HSMs of other nodes, its receivers. Its plan lists the keys that
// those nodes lack.

// NewPackageForm selects the receivers and keys of a package.
type NewPackageForm struct {
	Slot      string
	Text      string // the search text that filters the keys of the plan
	Plan      *coverage.Plan
	Keys      []plannedRow   // the first PlannedRows keys that match Text
	Matches   int            // the number of all keys that match Text
	Auto      bool           // keys of the slot are synchronized automatically
	Problem   string         // why there is no plan
	Stuck     int            // keys of the plan that cannot be copied
	Later     *coverage.Plan // certificates that were added after their keys were copied; nil if there are none
	Elsewhere []string       // other nodes that could create a package of the slot
}

// A plannedRow is a key that can be chosen, or the reason why it cannot.
type plannedRow struct {
	coverage.PlannedKey
	Stays string // why the key cannot be copied; empty if it can
}

// All reports whether all matching keys are shown, so that the checkboxes are the whole selection.
func (v NewPackageForm) All() bool { return len(v.Keys) == v.Matches }

// Ready reports whether a package can be created now.
func (v NewPackageForm) Ready() bool {
	if v.Plan == nil || v.Stuck == len(v.Plan.Keys) {
		return false
	}
	return slices.ContainsFunc(v.Plan.Receivers, func(r coverage.Receiver) bool { return r.Problem == "" && r.Lacks > 0 })
}

func showNewPackage(c *base.Call, slot, text string, f *base.Form) error {
	s := c.LoadSituation()
	v := NewPackageForm{Slot: slot, Auto: s.State.Slots[slot].Sync.ByItself()}
	for _, name := range s.Names() {
		if name != s.Node && base.Reaches(s, name) && s.State.Slots[slot].Seats[name].State == model.Active {
			v.Elsewhere = append(v.Elsewhere, name)
		}
	}

	var p *coverage.Plan
	if p, v.Problem = planPackage(c, slot); p != nil {
		v.SetPlan(*p, text)
		if later, err := c.Member.Sync.PlanCertificates(slot, nil); err == nil && len(later.Keys) > 0 {
			v.Later = &later
		}
	}
	return c.Show(NewPackagePage(v, f))
}

// NewPackagePage returns the form that creates a package.
func NewPackagePage(v NewPackageForm, f *base.Form) base.Page {
	return base.Page{Name: "newpackage", Title: "Create a package of slot " + v.Slot, Nav: "/sync", Form: f, Data: v}
}

// planPackage returns what the other nodes lack, or why that is unknown. It includes keys that an application has just created.
func planPackage(c *base.Call, slot string) (*coverage.Plan, string) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	err := c.Member.Keys.Look(ctx, slot)
	if err == nil || httperr.Classify(err).Status >= 500 { // without the cluster, plan from the last known state
		var p coverage.Plan
		if p, err = c.Member.Sync.Plan(slot, nil); err == nil {
			return &p, ""
		}
	}
	return nil, words.Sentence(c.Explain(err).Message)
}

// SetPlan sets the plan, and those of its keys that match text.
func (v *NewPackageForm) SetPlan(p coverage.Plan, text string) {
	v.Plan = &p
	v.Text = text
	for _, k := range p.Keys {
		if k.Problem != "" {
			v.Stuck++
		}
		if !situation.KeyMatches(k.Key, text) {
			continue
		}
		v.Matches++
		if v.Matches <= PlannedRows {
			v.Keys = append(v.Keys, plannedRow{k, p.Stays(k)})
		}
	}
}

// LaterKeys returns the first keys whose certificates were added later.
func (v NewPackageForm) LaterKeys() []coverage.PlannedKey {
	return v.Later.Keys[:min(len(v.Later.Keys), PlannedRows)]
}

// LaterReady reports whether a node that lacks certificates can receive them now.
func (v NewPackageForm) LaterReady() bool {
	return slices.ContainsFunc(v.Later.Keys, func(k coverage.PlannedKey) bool { return v.Later.Stays(k) == "" })
}

// createCertificatePackage starts the job that packages later certificates for all nodes that lack them.
func createCertificatePackage(c *base.Call) error {
	f := c.ReadForm("certificates")
	job, err := c.Member.Sync.BuildCertificates(c.Request().Context(), c.Caller(), f.Value("slot"), nil)
	if err == nil {
		return redirectToPackage(c, f, job.ID)
	}
	return c.ShowAgain(f, "slot", err, func(c *base.Call, f *base.Form) error { return showNewPackage(c, f.Value("slot"), "", f) })
}

func createPackage(c *base.Call) error {
	f := c.ReadForm("make")
	slot := f.Value("slot")
	text := f.Text("text")
	if len(f.Values["to"]) == 0 {
		f.Fail("to", "Choose at least one node to receive the package.")
	}

	keys := f.Values["key"]
	switch which := f.Value("which"); {
	case which == "ticked" && len(keys) == 0:
		f.Fail("key", "Choose at least one key.")
	case which != "ticked":
		var err error
		if keys, err = matchingKeys(c, slot, text); err != nil {
			f.Fail("key", "%s", words.Sentence(err.Error()))
		}
	}

	if f.OK() {
		job, err := c.Member.Sync.Build(c.Request().Context(), c.Caller(), slot, f.Values["to"], keys...)
		if err == nil {
			return redirectToPackage(c, f, job.ID)
		}
		if err := f.Blame("to", err); err != nil {
			return err
		}
	}

	return showNewPackage(c, slot, text, f)
}

// redirectToPackage redirects to the file if the form asks for it and the job ends soon, and otherwise to the job's progress.
func redirectToPackage(c *base.Call, f *base.Form, id string) error {
	if f.Text("download") != "" {
		if j, err := c.AwaitJob(id, base.BriefJob); err == nil && j.State == acts.JobDone {
			return c.SeeOther(paths.Package(j.Result) + "/file")
		}
	}
	return c.SeeOther(paths.Job(id))
}

// matchingKeys returns the keys that match text and can be copied. An empty result means all keys.
func matchingKeys(c *base.Call, slot, text string) (keys []string, err error) {
	if text == "" {
		return nil, nil
	}

	p, problem := planPackage(c, slot)
	if p == nil {
		return nil, errors.New(problem)
	}

	for _, k := range p.Keys {
		if situation.KeyMatches(k.Key, text) && p.Stays(k) == "" {
			keys = append(keys, k.Key.Fingerprint)
		}
	}

	if len(keys) == 0 {
		return nil, fmt.Errorf("no key that matches %q can be copied", text)
	}
	return keys, nil
}
