package webconf

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/escrow"
	"github.com/keyferry/keyferry/webconf/paths"
)

func escrowRoutes() []route {
	return []route{
		getRoute(paths.Escrow, cluster.MayView, escrowPage),
		postRoute(paths.Escrow+"/slot", cluster.MayManageEscrow, chooseEscrowSlot),
		postRoute(paths.Escrow+"/master-keys", cluster.MayManageEscrow, createMaster).forwardable(),
		postRoute(paths.Escrow+"/master-keys/activate", cluster.MayManageEscrow, activateMaster),
		postRoute(paths.Escrow+"/master-keys/remove", cluster.MayManageEscrow, removeMaster),
		postRoute("/coverage/:label/:fingerprint/escrow", cluster.MayManageKeys, escrowKey).forwardable(),
		getRoute(paths.Escrow+"/keys/:fingerprint", cluster.MayView, escrowedPage),
		postRoute(paths.Escrow+"/keys/:fingerprint/recover", cluster.MayRecover, recoverKey).forwardable(),
		postRoute(paths.Escrow+"/keys/:fingerprint/remove", cluster.MayManageEscrow, dropEscrowedKey).confirms(lossKinds...),
	}
}

type escrowView struct {
	escrow.View
	List     listing.List[escrow.Key]
	Node     string   // that creates master escrow keys
	Slots    []string // of that node that can have them
	Defaults []string // slots with an active master escrow key
	Approval string   // who must approve a recovery; empty if no policy is set
}

// nodeWith returns a reachable node and its slots that satisfy fits, preferring this node.
func nodeWith(s *situation.Situation, fits func(cluster.Slot) bool) (node string, slots []string) {
	labels := slices.Sorted(maps.Keys(s.State.Slots))
	for _, name := range append([]string{s.Node}, s.Names()...) {
		for _, label := range labels {
			if _, seated := s.State.Slots[label].Seats[name]; seated && reaches(s, name) && fits(s.State.Slots[label]) {
				slots = append(slots, label)
			}
		}
		if len(slots) > 0 {
			return name, slots
		}
	}
	return s.Node, nil
}

func escrowList(r listing.Request, keys []escrow.Key) listing.List[escrow.Key] {
	type column = listing.Column[escrow.Key]
	return listing.New(r, keys, backupRows,
		column{Title: "Key", Key: "key", Compare: func(a, b escrow.Key) int { return cmp.Compare(a.Label, b.Label) }},
		column{Title: "Copy", Key: "copy", Compare: func(a, b escrow.Key) int { return cmp.Compare(a.Copy.State, b.Copy.State) }},
		column{Title: "In the HSMs of", Key: "nodes", Compare: func(a, b escrow.Key) int { return len(a.Nodes) - len(b.Nodes) }},
		column{Title: "Slot", Class: "extra", Key: "slot", Compare: func(a, b escrow.Key) int { return cmp.Compare(a.Slot, b.Slot) }},
		column{Title: "Added", Class: "extra", Key: "added", Compare: func(a, b escrow.Key) int { return a.Since.Compare(b.Since) }})
}

func newEscrowView(s *situation.Situation, r listing.Request) escrowView {
	v := escrowView{View: escrow.Look(s.State), Approval: recoveryApproval(s.State)}
	v.List = escrowList(r, v.Keys)
	v.Node, v.Slots = nodeWith(s, func(slot cluster.Slot) bool { return slot.Partition.Allows(cluster.UseEscrow) })
	for _, m := range v.Masters {
		if m.Active {
			v.Defaults = append(v.Defaults, m.Slot)
		}
	}
	return v
}

// HasMaster reports whether a node has the master escrow key for new keys.
func (v escrowView) HasMaster() bool {
	return slices.ContainsFunc(v.Masters, func(m escrow.Master) bool { return v.Used(m) && len(m.Nodes) > 0 })
}

// DefaultChoices returns the slots that can be the default.
func (v escrowView) DefaultChoices() []choice {
	list := choices(v.Defaults)
	for i := range list {
		list[i].Chosen = list[i].Value == v.Default
	}
	return list
}

// escrowKey puts a key of this node into escrow.
func escrowKey(c *call) error {
	f := c.readForm("escrow")
	slot, fp := c.theKey()
	if err := c.m.Escrow.Take(c.Request().Context(), c.actor, slot, fp); err != nil {
		return c.again(f, "", err, showKey)
	}
	if c.warnOfEscrow(fp) {
		return c.redirect(paths.Key(slot, fp))
	}
	return c.done(paths.Key(slot, fp), "The key is in escrow.")
}

// warnOfEscrow warns on the next page if the escrow copy of a key cannot be relied on, and reports whether it did.
func (c *call) warnOfEscrow(fingerprint string) bool {
	warning := coverage.EscrowCopyOf(c.m.State(), fingerprint).Warning()
	if warning != "" {
		c.warn(warning)
	}
	return warning != ""
}

func recoveryApproval(s *cluster.State) string {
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

func escrowPage(c *call) error {
	return showEscrow(c, newForm("master", map[string]string{"label": fmt.Sprint("escrow-", c.glance().Now.Year())}))
}

func showEscrow(c *call, f *form) error {
	r, err := c.listing(paths.Escrow)
	if err != nil {
		return err
	}
	return c.show(newEscrowPage(newEscrowView(c.glance(), r), f))
}

func newEscrowPage(v escrowView, f *form) page {
	return page{Name: "escrow", Title: "Key escrow", Nav: paths.Escrow, Live: true, Form: f, Data: v}
}

func createMaster(c *call) error {
	f := c.readForm("master")
	c.patience(createTime)
	n := escrow.NewMaster{Slot: f.text("slot"), Label: f.text("label"), Active: f.text("active") != ""}
	if _, err := c.m.Escrow.CreateMaster(context.WithoutCancel(c.Request().Context()), c.actor, n); err != nil {
		return c.again(f, "label", err, showEscrow)
	}
	return c.done(paths.Escrow, "The master escrow key "+n.Label+" has been created. Make sure that it is on several nodes and in your backups.")
}

func activateMaster(c *call) error {
	f := c.readForm("use")
	if err := c.m.Escrow.Activate(c.Request().Context(), c.actor, f.text("key")); err != nil {
		return err
	}
	return c.done(paths.Escrow, "New keys use this master escrow key. Keys that were in escrow before keep theirs.")
}

func removeMaster(c *call) error {
	f := c.readForm("use")
	if err := c.m.Escrow.RemoveMaster(c.Request().Context(), c.actor, f.text("key")); err != nil {
		return err
	}
	return c.done(paths.Escrow, "The key is no longer a master escrow key. It stays on its tokens until you destroy it.")
}

func chooseEscrowSlot(c *call) error {
	f := c.readForm("default")
	if err := c.m.Escrow.UseSlot(c.Request().Context(), c.actor, f.text("slot")); err != nil {
		return c.again(f, "slot", err, showEscrow)
	}
	return c.done(paths.Escrow, "The default escrow slot is "+f.text("slot")+".")
}

type escrowedView struct {
	escrow.Key
	Node     string   // to which it is recovered
	Slots    []string // of that node
	Approval string
	Access   explain.Answer
}

func escrowedPage(c *call) error { return showEscrowed(c, newForm("recover", nil)) }

func showEscrowed(c *call, f *form) error {
	s := c.m.State()
	all := escrow.Look(s).Keys
	i := slices.IndexFunc(all, func(k escrow.Key) bool { return k.Fingerprint == c.Param("fingerprint") })
	if i < 0 {
		return &cluster.Error{Code: cluster.NotFound, Message: "this key is not in escrow"}
	}
	v := escrowedView{Key: all[i], Approval: recoveryApproval(s)}
	node, own := nodeWith(c.glance(), func(slot cluster.Slot) bool { return slot.Label == v.Slot })
	if len(own) == 0 {
		node, _ = nodeWith(c.glance(), func(cluster.Slot) bool { return true })
	}
	v.Node, v.Slots = node, own // the key's original slot comes first
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		if _, seated := s.Slots[label].Seats[node]; seated && label != v.Slot {
			v.Slots = append(v.Slots, label)
		}
	}
	v.Access = c.glance().WhoCan().Key(v.Slot, v.Fingerprint)
	return c.show(newEscrowedPage(v, f))
}

func newEscrowedPage(v escrowedView, f *form) page {
	return page{Name: "escrowed", Title: "Key " + v.Label + " in escrow", Nav: paths.Escrow, Form: f, Data: v}
}

// recoverKey requests approval to recover a key or, once that is approved, recovers it.
func recoverKey(c *call) error {
	f := c.readForm("recover")
	before := c.m.State()
	job, err := c.m.Escrow.Recover(c.Request().Context(), c.actor, escrow.Recovery{Key: c.Param("fingerprint"), Slot: f.text("slot")})
	if err != nil {
		return c.again(f, "slot", err, showEscrowed)
	}
	label := strings.TrimPrefix(job.Object, "slot/")
	if text := explain.TakesOver(before.Slots[label], c.m.State().Slots[label]); text != "" {
		return c.done(paths.Job(job.ID), text)
	}
	return c.redirect(paths.Job(job.ID))
}

func dropEscrowedKey(c *call) error {
	fp := c.Param("fingerprint")
	label := c.m.State().Escrow.Keys[fp].Label
	return c.typed("drop", label, "Enter %s to confirm.", showEscrowed, func(*form) error {
		if err := c.m.Escrow.Drop(c.Request().Context(), c.actor, fp); err != nil {
			return err
		}
		return c.done(paths.Escrow, fmt.Sprintf("The key %s is no longer in escrow.", label))
	})
}
