package webconf

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/whocan"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/escrow"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/words"
)

// escrowRoutes is the pages about keys in escrow, and the master escrow keys that open them.
func escrowRoutes() []route {
	return []route{
		{get, paths.Escrow, cluster.MayView, escrowPage, none},
		{post, paths.Escrow + "/slot", cluster.MayManageEscrow, chooseEscrowSlot, small},
		{post, paths.Escrow + "/master-keys", cluster.MayManageEscrow, createMaster, small},
		{post, paths.Escrow + "/master-keys/activate", cluster.MayManageEscrow, activateMaster, small},
		{post, paths.Escrow + "/master-keys/remove", cluster.MayManageEscrow, removeMaster, small},
		{post, "/coverage/:label/:fingerprint/escrow", cluster.MayManageKeys, takeKey, small},
		{get, paths.Escrow + "/keys/:fingerprint", cluster.MayView, escrowedPage, none},
		{post, paths.Escrow + "/keys/:fingerprint/recover", cluster.MayRecover, recoverKey, small},
		{post, paths.Escrow + "/keys/:fingerprint/remove", cluster.MayManageEscrow, dropKey, small},
	}
}

type escrowView struct {
	escrow.View
	Node     string
	Slots    []string // of this node that can have master escrow keys
	Defaults []string // slots with an active master escrow key
	Approval string   // who has to approve that a key is recovered; empty: nobody has decided
}

func newEscrowView(s *cluster.State, node string) escrowView {
	v := escrowView{View: escrow.Look(s), Node: node, Approval: recoveryApproval(s)}
	for label, slot := range s.Slots {
		if _, here := slot.Seats[node]; here && slot.Partition.Allows(cluster.UseEscrow) {
			v.Slots = append(v.Slots, label)
		}
	}
	slices.Sort(v.Slots)
	for _, m := range v.Masters {
		if m.Active {
			v.Defaults = append(v.Defaults, m.Slot)
		}
	}
	return v
}

// takeKey takes a key into escrow that is on this node.
func takeKey(c *call) error {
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

// warnOfEscrow warns on the next page where a key has a copy in escrow that nobody can rely on, and reports whether it did.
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

func escrowPage(c *call) error { return showEscrow(c, newForm("master", nil)) }

func showEscrow(c *call, f *form) error {
	return c.show(newEscrowPage(newEscrowView(c.m.State(), c.m.Name()), f))
}

func newEscrowPage(v escrowView, f *form) page {
	return page{Name: "escrow", Title: "Key escrow", Nav: paths.Escrow, Form: f, Data: v}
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
	Slots    []string // of this node
	Node     string
	Approval string
	Access   whocan.Answer
}

func escrowedPage(c *call) error { return showEscrowed(c, newForm("recover", nil)) }

func showEscrowed(c *call, f *form) error {
	s := c.m.State()
	all := escrow.Look(s).Keys
	i := slices.IndexFunc(all, func(k escrow.Key) bool { return k.Fingerprint == c.Param("fingerprint") })
	if i < 0 {
		return &cluster.Error{Code: cluster.NotFound, Message: "this key is not in escrow"}
	}
	v := escrowedView{Key: all[i], Node: c.m.Name(), Approval: recoveryApproval(s)}
	for label, slot := range s.Slots {
		if _, here := slot.Seats[v.Node]; here {
			v.Slots = append(v.Slots, label)
		}
	}
	slices.SortFunc(v.Slots, func(a, b string) int { // where the key was comes first
		if a == v.Slot || b == v.Slot {
			return map[bool]int{true: -1, false: 1}[a == v.Slot]
		}
		return strings.Compare(a, b)
	})
	v.Access = c.look().WhoCan().Key(v.Slot, v.Fingerprint)
	return c.show(newEscrowedPage(v, f))
}

func newEscrowedPage(v escrowedView, f *form) page {
	return page{Name: "escrowed", Title: "Key " + v.Label + " in escrow", Nav: paths.Escrow, Form: f, Data: v}
}

// recoverKey asks others to approve that a key comes back. Once they have, it does what was approved.
func recoverKey(c *call) error {
	f := c.readForm("recover")
	before := c.m.State()
	job, err := c.m.Escrow.Recover(c.Request().Context(), c.actor, escrow.Recovery{Key: c.Param("fingerprint"), Slot: f.text("slot")})
	if err != nil {
		return c.again(f, "slot", err, showEscrowed)
	}
	label := strings.TrimPrefix(job.Object, "slot/")
	if text := whocan.TakesOver(before.Slots[label], c.m.State().Slots[label]); text != "" {
		return c.done(paths.Job(job.ID), text)
	}
	return c.redirect(paths.Job(job.ID))
}

func dropKey(c *call) error {
	fp := c.Param("fingerprint")
	label := c.m.State().Escrow.Keys[fp].Label
	return c.typed("drop", label, "Enter %s to confirm.", showEscrowed, func(*form) error {
		if err := c.m.Escrow.Drop(c.Request().Context(), c.actor, fp); err != nil {
			return err
		}
		return c.done(paths.Escrow, fmt.Sprintf("The key %s is no longer in escrow.", label))
	})
}
