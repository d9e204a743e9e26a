package backuppages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The page of a restore also leads through what the other nodes need: their invitations, the decision that they get codes, and the
// custodians, who serve all nodes at once.

// A nodeCard shows the steps of another node.
type nodeCard struct {
	restoreflow.NodeView
	Mark     words.Mark
	Rows     []stepRow
	Path     string // of its own page
	Selected bool   // in the form that continues the restore
}

// A sharedSlot still waits for its custodians.
type sharedSlot struct {
	Slot      string
	Threshold int
	Holders   []string
}

func newNodeCard(v restoreflow.View, n restoreflow.NodeView) nodeCard {
	// Unless a person has decided, the form proposes each node on which nobody is at work.
	card := nodeCard{NodeView: n, Mark: stepMarks[n.State], Path: paths.On(n.Node, base.RestoreFlowPath), Selected: n.Included || (!v.Leads && n.By.Kind == "")}
	for _, s := range n.Steps {
		row := stepRow{Step: s, Mark: stepMarks[s.State], Link: stepLink(s)}
		onItsPage := s.State == restoreflow.Failed || s.Need == restoreflow.Visit || s.Need == restoreflow.Module ||
			(s.Need == restoreflow.Person && !slices.Contains([]restoreflow.Action{restoreflow.Share, restoreflow.Admit, restoreflow.Copy}, s.Action))
		if onItsPage {
			row.Link = base.Crumb{Text: "Continue on " + n.Node, Path: card.Path}
		}
		card.Rows = append(card.Rows, row)
	}
	return card
}

// addCustodians lists the shared slots that lack tokens, and those of their custodians whom the restore has disabled.
func (v *flowView) addCustodians(s *state.State) {
	var holders []string
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		split, shared := s.Slots[label].Newest()
		awaited := v.Awaited > 0 && slices.ContainsFunc(s.Slots[label].Vacant, func(v model.Vacancy) bool { return v.Mode == model.Shared })
		asks := func(step restoreflow.Step) bool {
			return step.Slot == label && (step.Action == restoreflow.Create || step.Action == restoreflow.Share)
		}
		if !shared || (!awaited && !slices.ContainsFunc(v.AllSteps(), asks)) {
			continue
		}

		v.Shared = append(v.Shared, sharedSlot{label, split.Threshold, split.Holders()})
		holders = append(holders, split.Holders()...)
		creates := func(step restoreflow.Step) bool { return step.Slot == label && step.Action == restoreflow.Create }
		v.Early = v.Early || awaited || slices.ContainsFunc(v.AllSteps(), creates)
	}

	for _, a := range NewDisabledAccountsView(s).People {
		if slices.Contains(holders, a.Name) {
			v.Disabled = append(v.Disabled, a)
		}
	}
}

// inviteLostNodes shows an invitation for each node that the restore still expects.
func inviteLostNodes(c *base.Call) error {
	s := c.Member.State()
	awaited := restoreflow.Awaited(s)
	if awaited == 0 {
		return acts.Refuse(`the restore expects no further node: to add one, select "Add node" under "Cluster"`)
	}

	names := slices.DeleteFunc(slices.Clone(s.Backup.After.Nodes), func(name string) bool { _, member := s.Nodes[name]; return member })
	if len(names) != awaited { // some machines have new names, so the others may have too
		names = make([]string, awaited)
	}

	v := base.SecretView{Text: "Open WebConf on each new node. Enter the setup code that “keyferry setup-code” prints there, " +
		"select “Join a cluster”, and paste its invitation. Anyone who has one can add a node, so treat them like passwords.",
		Commands: []base.Given{{Name: "Without a browser, run this on each new node:", Value: "keyferry join"}},
		Links:    []base.Crumb{{Text: "Back to the restore", Path: base.RestoreFlowPath}}}
	var waits error
	for i, name := range names {
		made, err := c.Member.Invite(c.Request().Context(), c.Caller(), name, time.Hour)
		if err != nil && httperr.Approval(err) == "" {
			return err
		}

		waits = cmp.Or(waits, err)
		v.Facts = append(v.Facts, base.SecretFact{Name: "For " + cmp.Or(name, fmt.Sprint("machine ", i+1)), Value: made.Text(), Class: "block"})
		if made.Certified && i == 0 {
			v.Notes = append(v.Notes, "No node with the owner key is online. "+
				"If the key is kept offline, choose “The owner key is kept offline” on each new node.")
		}
	}

	life := "1 hour"
	if waits != nil {
		life += " once it is approved. Each invitation has its own request."
	}
	v.Facts = append(v.Facts, base.SecretFact{Name: "Valid for", Value: life})
	return c.Show(v.Page("Invitations for the other nodes", "/backups", waits))
}

func enableCustodians(c *base.Call) error {
	f := c.ReadForm("custodians")
	chosen := f.Values["account"]
	if len(chosen) == 0 {
		f.Fail("account", "Select at least one custodian.")
		return showFlow(c, f)
	}
	if err := enableClosed(c, chosen); err != nil {
		return err
	}
	return c.Done(base.RestoreFlowPath, words.And(chosen)+" can log in again.")
}
