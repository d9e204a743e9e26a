// This file has the second of the two steps in which keys are restored. In the first (open.go), Open takes the recovery code, verifies
// the whole backup, shows a preview, and rewraps the keys for the slots' transport keys without importing them. Then Restore takes the
// user's choice, and each slot imports an ordinary package from this node to itself.

package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// Opened lists the keys in a backup, compared with the tokens of this node.
type Opened struct {
	ID      string    `json:"id"`     // identifies the opened backup in further requests
	Until   time.Time `json:"until"`  // when it is closed automatically
	Backup  string    `json:"backup"` // the ID of the backup
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"` // the node that created it
	Created time.Time `json:"created"`
	Foreign bool      `json:"other_cluster"` // it is of another cluster
	Slots   []Slot    `json:"slots"`
	Cards   *Cards    `json:"cards,omitempty"` // set if smart cards protect the keys
	Drill   string    `json:"drill,omitempty"` // the ID of the job, once a drill that has waited for cards has started

	LeftOut []backup.LeftOut `json:"left_out,omitempty"` // keys that the node had, and that are not in the backup
	Warning string           `json:"warning,omitempty"`  // set if the backup is newer than the restored one, or its settings cannot be read
}

// Slot lists the keys of one slot.
type Slot struct {
	Slot    string `json:"slot"`
	Problem string `json:"problem,omitempty"` // why nothing can be restored to it now
	Keys    []Key  `json:"keys"`
}

// Key is one key, with the action that a restore would take.
type Key struct {
	Key    coverage.KeyName `json:"key"`
	Action string           `json:"action"`        // keysync.ActionImport, keysync.ActionSkip, keysync.ActionConflict or keysync.ActionRefuse
	Why    string           `json:"why,omitempty"` // the cause of a conflict or a refusal
	Use    string           `json:"use"`           // what it is for: model.UseCA, model.UseOCSP, model.UseOther or model.UseEscrow
	// Deleted says when the key was deleted on this node, by another program or a user. It is restored only if it is selected.
	Deleted string `json:"deleted,omitempty"`
	// Destroyed says when and by whom it was destroyed on every node. It is restored only with a confirmation.
	Destroyed string `json:"destroyed,omitempty"`
	// Outdated says that the lost cluster had later names or certificates, and where. It is restored only if it is selected.
	Outdated string `json:"outdated,omitempty"`
	// Weakened says that the tokens that had it in the lost cluster were better protected than this one. It is restored only if it is named.
	Weakened string `json:"weakened,omitempty"`
	// Certificate says that the token has the key without a certificate, and the backup has one. That is restored only if the key is named.
	Certificate bool `json:"restores_certificate,omitempty"`
	// Selected is set if the last preview has chosen it.
	Selected bool `json:"selected,omitempty"`

	Approval string `json:"approval,omitempty"` // the ID of the request that it waits for, once it was chosen
	Job      string `json:"job,omitempty"`      // the ID of the job that imports it, once it was chosen
}

// Chosen reports whether a key is restored by default.
func (k Key) Chosen() bool {
	return k.Action == keysync.ActionImport && k.Skipped() == ""
}

// An openBackup is an opened backup that waits for the user's choice.
type openBackup struct {
	view  Opened
	actor model.Actor
	parts []part
	cards *cardRound // nil: the recovery code or a SharedKey was enough

	request string // the ID of the entry whose SharedKey has opened it, or "". It ends with that entry.

	chains map[slotKey][][]byte // see Key.Certificate

	exported map[string][]model.Exported // by fingerprint

	progress *progress
}

// A part is the content of a package that is not encrypted and signed yet. Only the slot's token can unwrap its keys.
type part struct {
	header  syncpkg.Header
	bundles []rewrap.Bundle
	level   int // security level of the token that the keys were on
}

const (
	openBackupLife = time.Hour // others may have to approve the restore
	maxOpenBackups = 3         // each keeps the packages of a node in memory; those of one SharedKey count as one
)

// waitingRestores holds the open backups, at most one for each user, or those of one SharedKey.
type waitingRestores struct {
	mu   sync.Mutex
	list []openBackup // the oldest first
}

func (r *waitingRestores) add(one openBackup, now time.Time) {
	r.remove(func(o openBackup) bool {
		together := one.request != "" && cmp.Or(o.request, o.view.ID) == one.request
		return now.After(o.view.Until) || (o.actor == one.actor && !together)
	})

	r.mu.Lock()
	r.list = append(r.list, one)
	counted := slices.DeleteFunc(slices.Clone(r.list), func(o openBackup) bool { return o.request != "" })
	var oldest string
	if len(counted) > maxOpenBackups {
		oldest = counted[0].view.ID
	}
	r.mu.Unlock()
	r.drop(oldest)
}

func (r *waitingRestores) find(id string, actor model.Actor, now time.Time) (openBackup, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, one := range r.list {
		if one.view.ID == id && one.actor == actor && now.Before(one.view.Until) {
			return one, nil
		}
	}
	return openBackup{}, acts.Refuse("this backup is not open any more: open it again with the recovery code")
}

func (r *waitingRestores) drop(id string) {
	r.remove(func(o openBackup) bool { return o.view.ID == id || (id != "" && o.request == id) })
}

// remove forgets restores, and the cards that were read for them.
func (r *waitingRestores) remove(which func(openBackup) bool) {
	r.mu.Lock()
	var stay, gone []openBackup
	for _, one := range r.list {
		if which(one) {
			gone = append(gone, one)
		} else {
			stay = append(stay, one)
		}
	}
	r.list = stay
	r.mu.Unlock()

	for _, one := range gone { // after unlocking, because close waits for a card's answer that is being processed
		one.cards.close()
	}
}

// opened stores the parts of a restore once enough cards have been read.
func (r *waitingRestores) opened(id string, parts []part) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.list {
		if r.list[i].view.ID == id {
			r.list[i].parts = parts
		}
	}
}

// Choice selects keys of an opened backup.
type Choice struct {
	ID   string   `json:"id"`   // of the Opened
	Keys []string `json:"keys"` // fingerprints, IDs or labels; none: all that are not on the tokens
	// Deleted includes keys that were deleted on this node, if no keys are named.
	Deleted bool `json:"deleted"`
	// Destroyed confirms restoring keys that were destroyed on every node.
	Destroyed bool `json:"destroyed"`
	// Outdated includes keys of which the lost cluster had later names or certificates, if no keys are named.
	Outdated bool `json:"outdated"`
	// Foreign confirms restoring from the backup of another cluster.
	Foreign bool `json:"other_cluster"`
	// Only hides the other keys of the backup from the choice, unless it is nil.
	Only func(slot, fingerprint string) bool `json:"-"`
}

// Restore imports keys from an opened backup, and returns the imports. If some slots cannot be restored now, it returns the other
// imports and an error that names these slots. The backup then stays open, and repeating the choice continues. If no keys are named,
// slots with a Problem and refused keys are skipped without an error.
func (rs *Restores) Restore(ctx context.Context, caller callers.Caller, r Choice) ([]*acts.Job, error) {
	open, err := rs.waiting.find(r.ID, caller.Actor, rs.h.Now())
	if err != nil {
		return nil, err
	}
	if c := open.cards.view(); c != nil && c.Missing > 0 {
		return nil, acts.Refuse("%d of %s must still be read: %s", c.Missing, acts.Plural(c.Need, "smart card"), c.Left())
	}

	wanted, blocked, err := open.choose(r)
	if err != nil {
		return nil, err
	}
	if err := local.Confirm(caller, open.consequences(r, wanted)...); err != nil {
		return nil, err
	}

	uncertified := takeCertificates(wanted)
	for _, act := range rs.restoreActs(caller, open.view, wanted) {
		local.Announce(caller, act)
	}

	jobs, held := rs.restoreCertificates(ctx, caller, open, uncertified)
	imports, heldImports := rs.importParts(ctx, caller, open, wanted)
	jobs = append(jobs, imports...)
	if held = slices.Concat(held, heldImports, blocked); len(held) > 0 {
		return jobs, held
	}
	if open.request == "" { // otherwise its other slots may follow, without new cards
		rs.waiting.drop(r.ID)
	}
	return jobs, nil
}

// Preview returns an opened backup with the keys selected that Restore would import, or the error with which it would refuse the
// choice. It asks for no cards and no approval, and changes no token.
func (rs *Restores) Preview(caller callers.Caller, r Choice) (Opened, error) {
	open, err := rs.waiting.find(r.ID, caller.Actor, rs.h.Now())
	if err != nil {
		return Opened{}, err
	}

	wanted, blocked, err := open.choose(r)
	if err != nil {
		return Opened{}, err
	}
	if err := local.Refusal(open.consequences(r, wanted)...); err != nil {
		return Opened{}, err
	}

	for _, act := range rs.restoreActs(caller, open.view, wanted) {
		if err := rules.CheckUses(rs.h.State(), act, caller.Actor); err != nil {
			blocked = append(blocked, notRestored(act.Slot, err))
		}
	}

	if len(blocked) > 0 {
		return Opened{}, blocked
	}
	open.progress.selects(wanted)
	return rs.Opened(caller.Actor, r.ID)
}

// restoreActs returns an act for each slot with wanted keys, to check or review a restore before it begins.
func (rs *Restores) restoreActs(caller callers.Caller, from Opened, wanted map[slotKey]Key) (list []*commands.BeginAct) {
	bySlot := map[string][]string{}
	for k := range wanted {
		bySlot[k.slot] = append(bySlot[k.slot], k.fingerprint)
	}

	for _, slot := range slices.Sorted(maps.Keys(bySlot)) {
		act := rs.restoreAct(caller, from, slot, bySlot[slot], wanted)
		act.ID = model.NewID()
		list = append(list, act)
	}
	return list
}

// consequences returns what a choice has to confirm.
func (r openBackup) consequences(q Choice, wanted map[slotKey]Key) (list []local.Consequence) {
	if r.view.Foreign {
		list = append(list, local.Consequence{Kind: local.Access, Subject: "This cluster", Field: "other_cluster", Confirmed: q.Foreign,
			Text: fmt.Sprintf("The backup is of another cluster (%s)", r.view.Cluster)})
	}
	if back := destroyed(wanted); len(back) > 0 {
		list = append(list, local.Consequence{Kind: local.Access, Subject: "Users of the slot", Field: "destroyed", Confirmed: q.Destroyed,
			Text: fmt.Sprintf("Keys would come back that were destroyed on every node: %s", coverage.Some(back))})
	}
	return list
}

type slotKey struct{ slot, fingerprint string }

// choose resolves a choice to keys. blocked has an error for each slot that cannot accept its named keys now.
func (r openBackup) choose(q Choice) (wanted map[slotKey]Key, blocked slotErrors, err error) {
	wanted = map[slotKey]Key{}
	names := q.Keys
	used := map[string]bool{}
	for _, s := range r.view.Slots {
		concerned := len(names) == 0
		for _, k := range s.Keys {
			if q.Only != nil && !q.Only(s.Slot, k.Key.Fingerprint) {
				continue
			}

			named := false
			for _, n := range names {
				if n != "" && coverage.HasName(model.Held{Fingerprint: k.Key.Fingerprint, Label: k.Key.Label, ID: strings.ToLower(k.Key.ID)}, n) {
					used[n] = true
					named = true
					concerned = true
				}
			}

			missing := k.Action == keysync.ActionImport && (k.Deleted == "" || q.Deleted) && (k.Destroyed == "" || q.Destroyed) &&
				(k.Outdated == "" || q.Outdated) && k.Weakened == ""
			switch {
			case s.Problem != "":
			case k.Action == keysync.ActionRefuse && (named || len(names) == 0):
				blocked = append(blocked, notRestored(s.Slot, acts.Refuse("%s", k.Why)))
			case named || (len(names) == 0 && missing):
				wanted[slotKey{s.Slot, k.Key.Fingerprint}] = k
			}
		}

		if s.Problem != "" && concerned {
			blocked = append(blocked, notRestored(s.Slot, acts.Refuse("%s", s.Problem)))
		}
	}

	var unknown []string
	for _, n := range names {
		if !used[n] {
			unknown = append(unknown, fmt.Sprintf("the backup has no key %q", acts.Clipped(n)))
		}
	}

	switch {
	case len(unknown) > 0:
		return nil, nil, acts.Refuse("nothing was restored: %s", coverage.Some(unknown))
	case len(wanted) == 0 && len(blocked) > 0:
		return nil, nil, blocked
	case len(wanted) == 0:
		return nil, nil, acts.Refuse("there is nothing to restore: the tokens have all keys of the backup, " +
			"except those that were deleted, destroyed or changed later, or were better protected. These, and deleted certificates, " +
			"come back only if you select their keys. A key that is not in this backup may be in an older one")
	case len(names) == 0:
		return wanted, nil, nil
	}

	return wanted, blocked, nil
}

// destroyed names the keys that were destroyed on every node.
func destroyed(wanted map[slotKey]Key) (list []string) {
	for _, k := range wanted {
		if k.Destroyed != "" {
			list = append(list, fmt.Sprintf("%q, %s", cmp.Or(k.Key.Label, k.Key.ID), k.Destroyed))
		}
	}
	slices.Sort(list)
	return list
}

// restoreAct returns the command that begins the audited restore of some keys of a slot.
func (rs *Restores) restoreAct(caller callers.Caller, from Opened, slot string, prints []string, wanted map[slotKey]Key) *commands.BeginAct {
	var names []model.ActKey
	for _, fp := range slices.Sorted(slices.Values(prints)) {
		key := wanted[slotKey{slot, fp}].Key
		names = append(names, model.ActKey{Fingerprint: fp, Label: hsm.Shown(key.Label), ID: key.ID})
	}

	detail := fmt.Sprintf("%s from the backup %s, which node %s created at %s",
		acts.Plural(len(prints), "key"), from.Backup, from.Node, from.Created.UTC().Format(time.RFC3339))
	kinds, _ := usesOf(slot, prints, wanted)
	begin := acts.Act{Caller: caller, Permission: model.MaySynchronize, Name: "backup.restore", Object: "slot/" + slot, Detail: detail, Kinds: kinds}.Begin("")
	begin.Keys = model.ListOf(names...)
	begin.Nodes = model.ListOf(rs.h.Name())
	begin.Brings = from.Foreign
	return begin
}

// packRestored encrypts, signs, stores and records the package for a slot, and returns the digest of its file.
func (rs *Restores) packRestored(ctx context.Context, caller callers.Caller, open openBackup, part part, wanted map[slotKey]Key) (digest string, err error) {
	from := open.view
	content := rewrap.Join(rs.h.Name(), part.bundles)
	h := part.header
	b := &model.FromBackup{ID: from.Backup, Node: from.Node, Made: from.Created, Level: part.level}
	var prints []string
	for _, k := range content.Keys {
		fp := k.Fingerprint()
		prints = append(prints, fp)
		if wanted[slotKey{h.Slot, fp}].Destroyed != "" {
			b.Destroyed = append(b.Destroyed, fp)
		}
	}

	_, b.Uses = usesOf(h.Slot, prints, wanted)
	err = rs.h.Acts.DoAs(ctx, caller, rs.restoreAct(caller, from, h.Slot, prints, wanted), func() error {
		if err := rs.adoptExports(ctx, h.Slot, open.newExports(rs.h.State(), h.Slot, prints)); err != nil {
			return err
		}

		sealing, err := rs.deps.Identity.Sealing()
		if err != nil {
			return err
		}

		pik, err := rs.deps.Identity.Signer()
		if err != nil {
			return err
		}

		h.Created = rs.h.Now().UTC()
		h.Expires = h.Created.Add(rs.deps.PackageLife())
		file, err := syncpkg.Seal(h, content, []syncpkg.Recipient{{Node: rs.h.Name(), Key: sealing.PublicKey()}}, pik)
		if err != nil {
			return fmt.Errorf("encrypting the package: %w", err)
		}

		staged, err := rs.deps.Sync.KeepFile(file, false)
		if err != nil {
			return err
		}

		rs.h.Fault("restore: kept")
		_, err = rs.h.Cluster.Apply(ctx, &commands.RecordPackage{Package: model.Package{ID: h.ID, Slot: h.Slot, Receivers: []string{rs.h.Name()}, Keys: prints,
			SHA256: staged.SHA256, Head: staged.Head, Size: staged.Size, Expires: h.Expires, Backup: b}}, caller)
		if err != nil {
			return errors.Join(fmt.Errorf("recording the package: %w", err), rs.deps.Sync.Discard(staged))
		}

		rs.h.Fault("restore: recorded")
		digest = staged.SHA256
		return nil
	})

	return digest, err
}
