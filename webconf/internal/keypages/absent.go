package keypages

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/recovery/wayback"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// An absent key is one that the cluster remembers although it is gone, or about to go: it was destroyed on request, was removed from its last
// token, or has vanished, which means that its last copy disappeared without anybody's decision. Users restore such a key from a backup, or
// "confirm its loss": they declare that a vanished key is no longer needed, which ends its alert.

// absentKey returns the key that the address names, if it has vanished, was removed, or a node has destroyed it.
func absentKey(c *base.Call) (restore.AbsentKey, bool) {
	slot, fp := c.KeyInPath()
	s := c.Member.State()
	h, absent := s.AbsentKey(slot, fp)
	_, unlisted := coverage.HeldIn(s, slot, fp) // nil if some node still lists the key
	// A key with an order to destroy it keeps its ordinary page while a node lists it and no node has carried out the order.
	if d, _ := s.Destruction(slot, fp); !absent || (d.Untouched() && unlisted == nil) {
		return restore.AbsentKey{}, false
	}
	return c.Member.Restores.Describe(slot, h), true
}

type absentView struct {
	restore.AbsentKey
	Way      wayback.Way
	Exported []string
}

// AbsentKeyPage returns the page of a key that no node has. exported has a sentence for each of its recipients.
func AbsentKeyPage(k restore.AbsentKey, f *base.Form, exported ...string) base.Page {
	p := base.Page{Name: "absentkey", Title: "Key " + k.Name(), Nav: paths.Keys, Form: f, Data: absentView{k, wayback.Of(k), exported}}
	if k.Destruction != nil {
		p.Crumbs = []base.Crumb{{Text: "Destroyed keys", Path: paths.DestroyedKeys}}
	}
	return p
}

// restoreAbsentKey restores a key from the backup that its page names.
func restoreAbsentKey(c *base.Call) error {
	f := c.ReadForm("restore", "code")
	k, absent := absentKey(c)
	switch {
	case !absent:
		return c.Done(paths.Key(c.KeyInPath()), "Nothing was restored, because a node has the key.")
	case wayback.Of(k) != wayback.Backup:
		f.Fail("", "%s", words.Sentence(k.Problem))
		return ShowKey(c, f)
	case k.Destruction != nil && f.Text("destroyed") == "": // the form was shown before somebody ordered the destruction
		f.Fail("", "The key %s. Select Restore again if you want it back.", k.Why)
		return ShowKey(c, f)
	}

	c.ExtendDeadline(base.UploadTime)
	ctx := c.Request().Context()
	file, size, err := c.Member.Backups.Fetch(ctx, k.Stored)
	if err != nil {
		return c.ShowAgain(f, "", err, ShowKey)
	}
	defer file.Close()

	open, err := c.Member.Restores.Open(ctx, c.Caller(), file, size, f.Code("code"), nil, k.Slot)
	if _, wrong := errors.AsType[restore.WrongCode](err); wrong {
		return c.ShowAgain(f, "code", err, ShowKey)
	}

	choice := restore.Choice{ID: open.ID, Keys: []string{k.Key.Fingerprint}, Destroyed: k.Destruction != nil}
	if err == nil {
		_, err = c.Member.Restores.Preview(c.Caller(), choice)
	}
	if err != nil {
		return c.ShowAgain(f, "", err, ShowKey)
	}
	if open.Cards != nil {
		return c.SeeOther(base.RestoreKeysPath + "/" + open.ID)
	}

	jobs, err := c.Member.Restores.Restore(ctx, c.Caller(), choice)
	switch {
	case httperr.Approval(err) != "":
		return c.Done(base.RestoreKeysPath+"/"+open.ID, words.Sentence(err.Error()))
	case err != nil:
		return c.ShowAgain(f, "", err, ShowKey)
	}
	return c.SeeOther(paths.Job(jobs[0].ID))
}

// confirmKeyLoss records that an absent key is no longer needed. The user must type its name, because its last backup may then be deleted.
func confirmKeyLoss(c *base.Call) error {
	k, absent := absentKey(c)
	if !absent {
		return c.Done(paths.Key(c.KeyInPath()), "Nothing was confirmed, because a node has the key.")
	}

	return c.ConfirmByName("loss", k.Name(), "To confirm the loss of the key, type its name: %s.", ShowKey, func(f *base.Form) error {
		if f.Text("reason") == "" {
			f.Fail("reason", "Enter a reason for the audit log.")
			return ShowKey(c, f)
		}
		if _, err := c.Member.Keys.ConfirmLoss(c.Request().Context(), c.Caller(), k.Slot, []string{k.Key.Fingerprint}, f.Text("reason")); err != nil {
			return err
		}
		return c.Done(paths.DestroyedKeys, fmt.Sprintf("The loss of the key %s is confirmed.", k.Name()))
	})
}

func withdrawDestruction(c *base.Call) error {
	c.ReadForm("withdraw")
	slot, fp := c.KeyInPath()
	if _, err := c.Member.Cluster.Apply(c.Request().Context(), &commands.WithdrawDestruction{Slot: slot, Key: fp}, c.Caller()); err != nil {
		return err
	}
	return c.Done(paths.Key(slot, fp), "The order to destroy the key is withdrawn.")
}

func vanishedPage(c *base.Call) error { return showVanished(c, nil) }

func showVanished(c *base.Call, f *base.Form) error {
	r, err := c.Listing(paths.Vanished)
	if err != nil {
		return err
	}
	return c.Show(NewVanishedPage(r, c.Member.State().VanishedKeys(), f))
}

// NewVanishedPage returns the list of keys whose last copy is gone without a decision.
func NewVanishedPage(r listing.Request, all []model.Vanished, f *base.Form) base.Page {
	type column = listing.Column[model.Vanished]
	list := listing.New(r, all, base.CoverageRows,
		column{Title: "Key", Key: "key", Compare: func(a, b model.Vanished) int { return listing.CompareNames(a.Key.Label, b.Key.Label) }},
		column{Title: "Slot", Key: "slot", Compare: func(a, b model.Vanished) int { return listing.CompareNames(a.Slot, b.Slot) }},
		column{Title: "Vanished", Key: "time", Compare: func(a, b model.Vanished) int { return a.Time.Compare(b.Time) }})
	return base.Page{Name: "vanished", Title: "Vanished keys", Nav: "/keys", Form: f, Data: list}
}

// confirmLosses confirms the loss of the selected keys of the list. Each is named by its fingerprint and its slot.
func confirmLosses(c *base.Call) error {
	f := c.ReadForm("losses")
	bySlot := map[string][]string{}
	for _, name := range f.Values["key"] {
		fp, slot, _ := strings.Cut(name, " ")
		bySlot[slot] = append(bySlot[slot], fp)
	}

	if len(bySlot) != 1 { // one command, so that all or nothing is done
		f.Fail("", "Select one or more keys of one slot.")
	}
	if f.Text("reason") == "" {
		f.Fail("reason", "Enter a reason for the audit log.")
	}
	if !f.OK() {
		return showVanished(c, f)
	}

	slot := slices.Collect(maps.Keys(bySlot))[0]
	lost, err := c.Member.Keys.ConfirmLoss(c.Request().Context(), c.Caller(), slot, bySlot[slot], f.Text("reason"))
	if err != nil {
		return c.ShowAgain(f, "", err, showVanished)
	}
	return c.Done(paths.Vanished, fmt.Sprintf("The loss of %s is confirmed.", words.Plural(len(lost), "key")))
}
