package backuppages

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// A key in escrow has a copy that the cluster keeps, wrapped for a master escrow key in an HSM. With that copy, the key can be recovered after
// all tokens have lost it.

// An EscrowView is the data of the page of key escrow.
type EscrowView struct {
	escrow.View
	List     listing.List[escrow.Key]
	Node     string   // the node on which the form creates a master escrow key
	Slots    []string // the slots of that node that allow key escrow
	Defaults []string // slots with an active master escrow key
	Approval string   // who must approve a recovery; empty if no policy is set
}

// nodeWith returns a reachable node and its slots that satisfy fits, preferring this node.
func nodeWith(s *situation.Situation, fits func(model.Slot) bool) (node string, slots []string) {
	labels := slices.Sorted(maps.Keys(s.State.Slots))
	for _, name := range append([]string{s.Node}, s.Names()...) {
		for _, label := range labels {
			if _, seated := s.State.Slots[label].Seats[name]; seated && base.Reaches(s, name) && fits(s.State.Slots[label]) {
				slots = append(slots, label)
			}
		}
		if len(slots) > 0 {
			return name, slots
		}
	}
	return s.Node, nil
}

// EscrowList returns a page of the keys in escrow.
func EscrowList(r listing.Request, keys []escrow.Key) listing.List[escrow.Key] {
	type column = listing.Column[escrow.Key]
	return listing.New(r, keys, backupRows,
		column{Title: "Key", Key: "key", Compare: func(a, b escrow.Key) int { return listing.CompareNames(a.Label, b.Label) }},
		column{Title: "Copy", Key: "copy", Compare: func(a, b escrow.Key) int { return cmp.Compare(a.Copy.State, b.Copy.State) }},
		column{Title: "In the HSMs of", Key: "nodes", Compare: func(a, b escrow.Key) int { return len(a.Nodes) - len(b.Nodes) }},
		column{Title: "Slot", Class: "extra", Key: "slot", Compare: func(a, b escrow.Key) int { return listing.CompareNames(a.Slot, b.Slot) }},
		column{Title: "Added", Class: "extra", Key: "added", Compare: func(a, b escrow.Key) int { return a.Since.Compare(b.Since) }})
}

func newEscrowView(s *situation.Situation, r listing.Request) EscrowView {
	v := EscrowView{View: escrow.ViewOf(s.State), Approval: recoveryApproval(s.State)}
	v.List = EscrowList(r, v.Keys)
	v.Node, v.Slots = nodeWith(s, func(slot model.Slot) bool { return slot.Settings.Allows(model.UseEscrow) })
	for _, m := range v.Masters {
		if m.Active {
			v.Defaults = append(v.Defaults, m.Slot)
		}
	}
	return v
}

// HasMaster reports whether a node has the master escrow key for new keys.
func (v EscrowView) HasMaster() bool {
	return slices.ContainsFunc(v.Masters, func(m escrow.Master) bool { return v.Used(m) && len(m.Nodes) > 0 })
}

// DefaultChoices returns the slots that can be the default.
func (v EscrowView) DefaultChoices() []base.Choice {
	list := base.Choices(v.Defaults)
	for i := range list {
		list[i].Chosen = list[i].Value == v.Default
	}
	return list
}

// escrowKey puts a key of this node into escrow.
func escrowKey(c *base.Call) error {
	f := c.ReadForm("escrow")
	slot, fp := c.KeyInPath()
	if err := c.Member.Escrow.Take(c.Request().Context(), c.Caller(), slot, fp); err != nil {
		return c.ShowAgain(f, "", err, keypages.ShowKey)
	}
	if keypages.WarnOfEscrow(c, fp) {
		return c.SeeOther(paths.Key(slot, fp))
	}
	return c.Done(paths.Key(slot, fp), "The key is in escrow.")
}

func recoveryApproval(s *state.State) string {
	p, set := s.Policies["escrow.recover"]
	if !set {
		return ""
	}
	people := "1 other person"
	if p.Needs > 1 {
		people = fmt.Sprintf("%d other people", p.Needs)
	}
	return people + " with the role " + words.RoleWord(p.Role)
}

func escrowPage(c *base.Call) error {
	return showEscrow(c, base.NewForm("master", map[string]string{"label": fmt.Sprint("escrow-", c.Glance().Now.Year())}))
}

func showEscrow(c *base.Call, f *base.Form) error {
	r, err := c.Listing(paths.Escrow)
	if err != nil {
		return err
	}
	return c.Show(NewEscrowPage(newEscrowView(c.Glance(), r), f))
}

// NewEscrowPage returns the page of key escrow.
func NewEscrowPage(v EscrowView, f *base.Form) base.Page {
	return base.Page{Name: "escrow", Title: "Key escrow", Nav: paths.Escrow, Live: true, Form: f, Data: v}
}

func createMaster(c *base.Call) error {
	f := c.ReadForm("master")
	c.ExtendDeadline(base.CreateTime)
	n := escrow.NewMaster{Slot: f.Text("slot"), Label: f.Text("label"), Active: f.Text("active") != ""}
	if _, err := c.Member.Escrow.CreateMaster(context.WithoutCancel(c.Request().Context()), c.Caller(), n); err != nil {
		return c.ShowAgain(f, "label", err, showEscrow)
	}
	return c.Done(paths.Escrow, "The master escrow key "+n.Label+" has been created. Make sure that it is on several nodes and in your backups.")
}

func activateMaster(c *base.Call) error {
	f := c.ReadForm("use")
	if err := c.Member.Escrow.Activate(c.Request().Context(), c.Caller(), f.Text("key")); err != nil {
		return err
	}
	return c.Done(paths.Escrow, "New keys use this master escrow key. Keys that were in escrow before keep theirs.")
}

func removeMaster(c *base.Call) error {
	f := c.ReadForm("use")
	if err := c.Member.Escrow.RemoveMaster(c.Request().Context(), c.Caller(), f.Text("key")); err != nil {
		return err
	}
	return c.Done(paths.Escrow, "The key is no longer a master escrow key. It stays on its tokens until you destroy it.")
}

func chooseEscrowSlot(c *base.Call) error {
	f := c.ReadForm("default")
	if err := c.Member.Escrow.UseSlot(c.Request().Context(), c.Caller(), f.Text("slot")); err != nil {
		return c.ShowAgain(f, "slot", err, showEscrow)
	}
	return c.Done(paths.Escrow, "The default escrow slot is "+f.Text("slot")+".")
}

// An EscrowedView is the data of the page of one key in escrow.
type EscrowedView struct {
	escrow.Key
	Node     string   // the node to which the key is recovered
	Slots    []string // of that node
	Approval string
	Access   explain.Answer
}

func escrowedPage(c *base.Call) error { return showEscrowed(c, base.NewForm("recover", nil)) }

func showEscrowed(c *base.Call, f *base.Form) error {
	s := c.Member.State()
	all := escrow.ViewOf(s).Keys
	i := slices.IndexFunc(all, func(k escrow.Key) bool { return k.Fingerprint == c.Param("fingerprint") })
	if i < 0 {
		return &model.Error{Code: model.NotFound, Message: "this key is not in escrow"}
	}

	v := EscrowedView{Key: all[i], Approval: recoveryApproval(s)}
	node, own := nodeWith(c.Glance(), func(slot model.Slot) bool { return slot.Label == v.Slot })
	if len(own) == 0 {
		node, _ = nodeWith(c.Glance(), func(model.Slot) bool { return true })
	}

	// the key's original slot comes first
	v.Node = node
	v.Slots = own
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		if _, seated := s.Slots[label].Seats[node]; seated && label != v.Slot {
			v.Slots = append(v.Slots, label)
		}
	}
	v.Access = c.Glance().WhoCan().Key(v.Slot, v.Fingerprint)
	return c.Show(NewEscrowedPage(v, f))
}

// NewEscrowedPage returns the page of one key in escrow.
func NewEscrowedPage(v EscrowedView, f *base.Form) base.Page {
	return base.Page{Name: "escrowed", Title: "Key " + v.Label + " in escrow", Nav: paths.Escrow, Form: f, Data: v}
}

// recoverKey requests approval to recover a key or, once that is approved, recovers it.
func recoverKey(c *base.Call) error {
	f := c.ReadForm("recover")
	before := c.Member.State()
	job, err := c.Member.Escrow.Recover(c.Request().Context(), c.Caller(), escrow.Recovery{Key: c.Param("fingerprint"), Slot: f.Text("slot")})
	if err != nil {
		return c.ShowAgain(f, "slot", err, showEscrowed)
	}
	label := strings.TrimPrefix(job.Object, "slot/")
	if text := explain.TakesOver(before.Slots[label], c.Member.State().Slots[label]); text != "" {
		return c.Done(paths.Job(job.ID), text)
	}
	return c.SeeOther(paths.Job(job.ID))
}

func dropEscrowedKey(c *base.Call) error {
	fp := c.Param("fingerprint")
	label := c.Member.State().Escrow.Keys[fp].Label
	return c.ConfirmByName("drop", label, "Enter %s to confirm.", showEscrowed, func(*base.Form) error {
		if err := c.Member.Escrow.Drop(c.Request().Context(), c.Caller(), fp); err != nil {
			return err
		}
		return c.Done(paths.Escrow, fmt.Sprintf("The key %s is no longer in escrow.", label))
	})
}
