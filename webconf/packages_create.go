package webconf

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// newPackageForm selects the receivers and keys of a package.
type newPackageForm struct {
	Slot      string
	Text      string // which keys of the plan are shown: as in coverage
	Plan      *coverage.Plan
	Keys      []plannedRow // of the plan, those that match, as far as a page shows them
	Matches   int
	Auto      bool           // keys of the slot are synchronized automatically
	Problem   string         // why there is no plan
	Stuck     int            // keys of the plan that cannot be copied
	Later     *coverage.Plan // certificates that were added after their keys were copied; nil if there are none
	Elsewhere []string       // other nodes that could create a package of the slot
}

// A plannedRow is a key that can be chosen, or the reason why it cannot.
type plannedRow struct {
	coverage.PlannedKey
	Stays string
}

// All reports whether all matching keys are shown, so that the checkboxes are the whole selection.
func (v newPackageForm) All() bool { return len(v.Keys) == v.Matches }

// Ready reports whether a package can be created now.
func (v newPackageForm) Ready() bool {
	if v.Plan == nil || v.Stuck == len(v.Plan.Keys) {
		return false
	}
	return slices.ContainsFunc(v.Plan.Receivers, func(r coverage.Receiver) bool { return r.Problem == "" && r.Lacks > 0 })
}

func showNewPackage(c *call, slot, text string, f *form) error {
	s := c.look()
	v := newPackageForm{Slot: slot, Auto: s.State.Slots[slot].Sync.ByItself()}
	for _, name := range s.Names() {
		if name != s.Node && reaches(s, name) && s.State.Slots[slot].Seats[name].State == cluster.Active {
			v.Elsewhere = append(v.Elsewhere, name)
		}
	}
	var p *coverage.Plan
	if p, v.Problem = c.plan(slot); p != nil {
		v.setPlan(*p, text)
		if later, err := c.m.Sync.PlanCertificates(slot, nil); err == nil && len(later.Keys) > 0 {
			v.Later = &later
		}
	}
	return c.show(newPackagePage(v, f))
}

func newPackagePage(v newPackageForm, f *form) page {
	return page{Name: "newpackage", Title: "Create a package of slot " + v.Slot, Nav: "/sync", Form: f, Data: v}
}

// plan returns what the other nodes lack, or why that is unknown. It includes keys that an application has just created.
func (c *call) plan(slot string) (*coverage.Plan, string) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	err := c.m.Keys.Look(ctx, slot)
	if err == nil || httperr.Classify(err).Status >= 500 { // without the cluster, plan from the last known state
		var p coverage.Plan
		if p, err = c.m.Sync.Plan(slot, nil); err == nil {
			return &p, ""
		}
	}
	return nil, words.Sentence(c.settle(err).Message)
}

// setPlan sets the plan, and those of its keys that match text.
func (v *newPackageForm) setPlan(p coverage.Plan, text string) {
	v.Plan, v.Text = &p, text
	for _, k := range p.Keys {
		if k.Problem != "" {
			v.Stuck++
		}
		if !situation.KeyMatches(k.Key, text) {
			continue
		}
		if v.Matches++; v.Matches <= plannedRows {
			v.Keys = append(v.Keys, plannedRow{k, p.Stays(k)})
		}
	}
}

// LaterKeys returns the first keys whose certificates were added later.
func (v newPackageForm) LaterKeys() []coverage.PlannedKey {
	return v.Later.Keys[:min(len(v.Later.Keys), plannedRows)]
}

// LaterReady reports whether a node that lacks certificates can receive them now.
func (v newPackageForm) LaterReady() bool {
	return slices.ContainsFunc(v.Later.Keys, func(k coverage.PlannedKey) bool { return v.Later.Stays(k) == "" })
}

// createCertificatePackage starts the job that packages later certificates for all nodes that lack them.
func createCertificatePackage(c *call) error {
	f := c.readForm("certificates")
	job, err := c.m.Sync.BuildCertificates(c.Request().Context(), c.actor, f.Value("slot"), nil)
	if err == nil {
		return c.redirectToPackage(f, job.ID)
	}
	return c.again(f, "slot", err, func(c *call, f *form) error { return showNewPackage(c, f.Value("slot"), "", f) })
}

func createPackage(c *call) error {
	f := c.readForm("make")
	slot, text := f.Value("slot"), f.text("text")
	if len(f.Values["to"]) == 0 {
		f.fail("to", "Choose at least one node to receive the package.")
	}
	keys := f.Values["key"]
	switch which := f.Value("which"); {
	case which == "ticked" && len(keys) == 0:
		f.fail("key", "Choose at least one key.")
	case which != "ticked":
		var err error
		if keys, err = c.matchingKeys(slot, text); err != nil {
			f.fail("key", "%s", words.Sentence(err.Error()))
		}
	}
	if f.ok() {
		job, err := c.m.Sync.Build(c.Request().Context(), c.actor, slot, f.Values["to"], keys...)
		if err == nil {
			return c.redirectToPackage(f, job.ID)
		}
		if err := f.blame("to", err); err != nil {
			return err
		}
	}
	return showNewPackage(c, slot, text, f)
}

// redirectToPackage redirects to the file if the form asks for it and the job ends soon, and otherwise to the job's progress.
func (c *call) redirectToPackage(f *form, id string) error {
	if f.text("download") != "" {
		if j, err := c.job(id, briefJob); err == nil && j.State == acts.JobDone {
			return c.redirect(paths.Package(j.Result) + "/file")
		}
	}
	return c.redirect(paths.Job(id))
}

// matchingKeys returns the keys that match text and can be copied. An empty result means all keys.
func (c *call) matchingKeys(slot, text string) (keys []string, err error) {
	if text == "" {
		return nil, nil
	}
	p, problem := c.plan(slot)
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
