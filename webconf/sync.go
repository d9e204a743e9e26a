package webconf

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type syncView struct {
	Node     string
	Largest  int      // bytes of a file that can be a package
	Slots    []string // open slots of this node
	Slot     string   // the chosen one
	Text     string   // which keys of the plan are shown: as in coverage
	Plan     *coverage.Plan
	Keys     []plannedRow // of the plan, those that match, as far as a page shows them
	Matches  int
	Auto     bool           // keys of the slot are synchronized automatically
	Problem  string         // why there is no plan
	Stuck    int            // keys of the plan that cannot travel
	Later    *coverage.Plan // certificates that came to keys after they had travelled; nil where none did
	Packages []coverage.PackageView
	Arrived  []coverage.PackageView // brought here and not imported yet
	More     int                    // packages that are not listed
	Single   bool
}

// A plannedRow is a key that can be chosen, unless there is a reason why it cannot.
type plannedRow struct {
	coverage.PlannedKey
	Stays string
}

// All tells whether each key that matches is shown, so that the boxes say it all.
func (v syncView) All() bool { return len(v.Keys) == v.Matches }

// Open tells whether the list of keys is to be seen at once.
func (v syncView) Open(f *form) bool { return v.Matches <= 5 || v.Text != "" || f.Error("key") != "" }

// Ready tells whether a package can be made now.
func (v syncView) Ready() bool {
	if v.Plan == nil || v.Stuck == len(v.Plan.Keys) {
		return false
	}
	return slices.ContainsFunc(v.Plan.Receivers, func(r coverage.Receiver) bool { return r.Problem == "" && r.Lacks > 0 })
}

// syncPage shows the three steps of an exchange: make, carry, import.
func syncPage(c *call) error {
	return showSync(c, c.QueryParam("slot"), strings.TrimSpace(c.QueryParam("text")), nil)
}

func showSync(c *call, slot, text string, f *form) error {
	kept, err := c.m.Sync.List()
	if err != nil {
		return err
	}
	v := newSyncView(c.look(), kept, slot)
	if v.Slot != "" {
		if p, problem := c.plan(v.Slot); p != nil {
			v.take(*p, text)
			if later, err := c.m.Sync.PlanCertificates(v.Slot, nil); err == nil && len(later.Keys) > 0 {
				v.Later = &later
			}
		} else {
			v.Problem = problem
		}
	}
	return c.show(page{Name: "sync", Title: "Key synchronization", Nav: "/sync", Script: uploadScript, Form: f, Data: v})
}

func newSyncView(s *situation.Situation, kept []coverage.Staged, slot string) syncView {
	v := syncView{Node: s.Node, Largest: syncpkg.MaxHead + syncpkg.MaxBody, Slot: slot, Single: len(s.State.Nodes) == 1}
	for _, here := range s.Slots {
		if here.State == cluster.Active {
			v.Slots = append(v.Slots, here.Label)
		}
	}
	if v.Slot == "" && len(v.Slots) == 1 {
		v.Slot = v.Slots[0]
	}
	v.Auto = s.State.Slots[v.Slot].Sync.ByItself()
	v.Packages = coverage.Packages(s.State, kept, s.Node, s.Now, coverage.PackageFilter{Most: mostPackages})
	all := len(s.State.Packages)
	for _, k := range kept {
		record, known := s.State.Packages[k.Header.ID]
		if !known {
			all++
		}
		if p := coverage.ViewPackage(s.State, record, &k, s.Node, s.Now); p.ForMe && !p.Auto && !p.ImportedOn(s.Node) && s.Now.Before(p.Expires) {
			v.Arrived = append(v.Arrived, p)
		}
	}
	v.More = all - len(v.Packages)
	return v
}

// plan looks what the other nodes lack, or says why it cannot. A key that an application made a moment ago counts.
func (c *call) plan(slot string) (*coverage.Plan, string) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	err := c.m.Keys.Look(ctx, slot)
	if err == nil || httperr.Classify(err).Status >= 500 { // without the cluster there still is the plan as it was
		var p coverage.Plan
		if p, err = c.m.Sync.Plan(slot, nil); err == nil {
			return &p, ""
		}
	}
	return nil, words.Sentence(c.settle(err).Message)
}

// take fills in a plan, and of its keys those that match a text.
func (v *syncView) take(p coverage.Plan, text string) {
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

// LaterKeys are the first of the keys whose certificates came later.
func (v syncView) LaterKeys() []coverage.PlannedKey {
	return v.Later.Keys[:min(len(v.Later.Keys), plannedRows)]
}

// LaterReady tells whether a node that lacks certificates can receive them now.
func (v syncView) LaterReady() bool {
	return slices.ContainsFunc(v.Later.Keys, func(k coverage.PlannedKey) bool { return v.Later.Stays(k) == "" })
}

// makeCertificatePackage begins the job that makes a package with certificates that came later, for all who lack them.
func makeCertificatePackage(c *call) error {
	f := c.readForm("certificates")
	job, err := c.m.Sync.BuildCertificates(c.Request().Context(), c.actor, f.Value("slot"), nil)
	if err == nil {
		return c.redirect(paths.Job(job.ID))
	}
	return c.again(f, "slot", err, func(c *call, f *form) error { return showSync(c, f.Value("slot"), "", f) })
}

// makePackage begins the job that makes a package.
func makePackage(c *call) error {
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
		if keys, err = c.matching(slot, text); err != nil {
			f.fail("key", "%s", words.Sentence(err.Error()))
		}
	}
	if f.ok() {
		job, err := c.m.Sync.Build(c.Request().Context(), c.actor, slot, f.Values["to"], keys...)
		if err == nil {
			return c.redirect(paths.Job(job.ID))
		}
		if err := f.blame("to", err); err != nil {
			return err
		}
	}
	return showSync(c, slot, text, f)
}

// matching are the keys that match a text and can travel: none for all of them.
func (c *call) matching(slot, text string) (keys []string, err error) {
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
