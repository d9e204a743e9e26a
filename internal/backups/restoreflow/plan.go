package restoreflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/restore"
)

// A Plan says what a restore will use and need, before anything changes.
type Plan struct {
	Cluster  restore.ClusterView `json:"cluster"`
	Files    []File              `json:"files"` // those that it uses; the first has the accounts and settings
	Slots    []SlotPlan          `json:"slots"`
	Officers []string            `json:"crypto_officers"`    // in WebConf, one of them creates the tokens and restores the keys
	Cards    []string            `json:"cards,omitempty"`    // the smart cards that are needed, for display
	Missing  int                 `json:"missing"`            // the number of keys that the files do not restore as they were
	Warnings []string            `json:"warnings,omitempty"` // for display
}

// A SlotPlan is the part of a Plan for one slot.
type SlotPlan struct {
	Slot  string   `json:"slot"`
	Keys  int      `json:"keys"`            // the number of keys that come back
	Needs []string `json:"needs,omitempty"` // what people have to give, for display
	Gaps  []string `json:"gaps,omitempty"`  // the keys that do not come back, with the reasons
}

// currentPlan returns the plan for the files and codes that the node has, or nil without a code. The backup that it restores is then
// the node's unlocked upload.
func (f *Flow) currentPlan(ctx context.Context, list []*file) (*Plan, error) {
	f.planning.Lock()
	defer f.planning.Unlock()
	if _, unlocked := f.node.Upload.Unlocked(); unlocked && f.plan != nil && f.plan.Cluster.Obstacle == "" {
		return f.plan, nil
	}
	p := &Plan{Slots: []SlotPlan{}, Officers: []string{}}
	base, lost, err := f.chooseBase(ctx, list, p)
	if base == nil {
		return nil, err
	}
	r, err := os.Open(base.path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if _, err := f.node.Upload.Take(r); err != nil {
		return nil, err
	}
	if err := f.node.Upload.Unlock(ctx, f.code(base.Domain)); err != nil {
		return nil, err
	}
	p.Cluster, _ = f.node.Upload.Unlocked()
	p.use(base)
	f.planSlots(p, lost, candidates(list, lost), base)
	if by := lost.Nodes[base.Node].Protector; by != "" && by != cluster.ByFile {
		p.warn("%s protected its stored codes (%s), which no backup restores. The checklist asks for that again.", base.Node, by)
	}
	for _, name := range slices.Sorted(maps.Keys(lost.Accounts)) {
		if a := lost.Accounts[name]; !a.Disabled && slices.ContainsFunc(a.Roles, func(g cluster.RoleGrant) bool { return g.Role == cluster.CryptoOfficer }) {
			p.Officers = append(p.Officers, name)
		}
	}
	f.plan = p
	return p, nil
}

// chooseBase returns the file with the latest state, unless this machine has the HSM of a node: only its own backup has the codes for that.
func (f *Flow) chooseBase(ctx context.Context, list []*file, p *Plan) (base *file, lost *cluster.State, err error) {
	seen, unusable := map[string]bool{}, map[*file]error{}
	for _, from := range list {
		if seen[from.Node] || base != nil && from.Cluster.ID != base.Cluster.ID {
			continue
		}
		c, why := f.inspect(from)
		if why != nil {
			if unusable[from] = why; !errors.Is(why, errNoCode) {
				err = cmp.Or(err, acts.Refuse("%s: %w", from.FileName(), why))
			}
			continue
		}
		seen[from.Node] = true
		own, _ := f.node.HasHSM(ctx, c.Secrets) // the preview reports the error
		if own && base != nil && base.Audit.Seq > from.Audit.Seq {
			p.warn("%s is newer, but this machine has the HSM of %s, whose codes are only in its own backups. Repeat later changes to accounts and settings.",
				base.FileName(), from.Node)
		}
		if base == nil || own || continues(c.State, base.Audit) {
			base, lost = from, c.State
		}
		if own {
			break
		}
	}
	if base == nil {
		return nil, nil, err
	}
	switch newest := ofCluster(list, base.Cluster.ID)[0]; {
	case errors.Is(unusable[newest], errNoCode):
		p.warn("%s is newer, and needs the recovery code with the check value %s. Without it, later keys and settings are lost.",
			newest.FileName(), cluster.CheckValue(newest.Domain))
	case unusable[newest] != nil:
		p.warn("%s is newer, but cannot be used: %v.", newest.FileName(), unusable[newest])
	}
	if others := len(list) - len(ofCluster(list, base.Cluster.ID)); others > 0 {
		p.warn("Not used: %s of another cluster.", text.Plural(others, "file"))
	}
	return base, lost, nil
}

// continues reports whether a state has audit entries after the last one of a backup. Times do not show that: the backup may be from
// a node that was cut off, or whose clock was wrong.
func continues(s *cluster.State, last backup.Audit) bool {
	i := slices.IndexFunc(s.Audit, func(e cluster.Entry) bool { return e.Seq == last.Seq && e.Hash == last.Hash })
	return i >= 0 && i < len(s.Audit)-1
}

func (p *Plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *Plan) use(from *file) {
	if v := from.view(); !slices.Contains(p.Files, v) {
		p.Files = append(p.Files, v)
	}
}

// needCards adds the holders of a backup key.
func (p *Plan) needCards(lost *cluster.State, encoded []byte) {
	lock, err := backups.ReadLock(encoded)
	if err != nil { // the step that uses it reports this
		return
	}
	names := backups.HolderNames(lock, lost.Backup.Cards.Known)
	for i := range names {
		names[i] = cmp.Or(names[i], "card "+cluster.CardCheck(lock.Shares[i].Holders[0].Point))
	}
	if cards := fmt.Sprintf("%d of %s", lock.Need, text.And(names)); !slices.Contains(p.Cards, cards) {
		p.Cards = append(p.Cards, cards)
	}
}

func (f *Flow) planSlots(p *Plan, lost *cluster.State, list []*file, base *file) {
	inBase, _ := f.keysIn(base) // locate reports the error for each key
	wanted, used := f.laterKeys(list, base), map[*file]bool{}
	for _, k := range checklist.Locate(lost, base.Node, slices.Collect(maps.Values(inBase))) {
		wanted[slotKey{k.Slot, k.Fingerprint}] = k
	}
	for _, label := range lost.Labels() {
		slot, current := lost.Slots[label]
		if !current {
			p.warn("Slot %s had been removed, so it is not created again. If you need its keys, restore them afterwards.", label)
			continue
		}
		_, kept := slot.Seats[base.Node]
		kept = kept && p.Cluster.SameHSM
		one, missing := SlotPlan{Slot: label, Needs: f.needsOf(lost, slot, kept)}, gaps{}
		for _, k := range wanted {
			if _, destroyed := lost.Destruction(label, k.Fingerprint); k.Slot != label || destroyed {
				continue
			}
			if _, there := lost.Keys[label][base.Node].Keys[k.Fingerprint]; there && kept {
				one.Keys++
				continue
			}
			from := f.locate(k, list, base)
			held, listed := lost.Keys[label][k.Latest.Node].Keys[k.Fingerprint]
			if why := from.gap(lost, listed && !held.Extractable); why != "" {
				missing.add(from, why)
				p.Missing++
				continue
			}
			one.Keys++
			used[from.file] = true
		}
		if slot.Domain.Sealed.Cards && !kept {
			p.needCards(lost, slot.Domain.Sealed.Lock)
		}
		one.Gaps = missing.sentences()
		p.Slots = append(p.Slots, one)
	}
	for _, from := range list {
		if !used[from] {
			continue
		}
		if p.use(from); from.Level == backup.LevelCards {
			p.needCards(lost, from.Lock)
		}
	}
}

// needsOf lists what people have to give for a slot. kept says that this machine still has its token.
func (f *Flow) needsOf(lost *cluster.State, slot cluster.Slot, kept bool) (needs []string) {
	was := slot.VacancyAfterLoss(f.node.Name)
	split, _ := slot.Newest()
	switch {
	case was.Mode == cluster.Shared:
		needs = append(needs, fmt.Sprintf("%d of the custodians %s", split.Threshold, text.And(split.Holders())))
	case was.Mode == cluster.Manual && !kept:
		needs = append(needs, "a new authentication code")
	case was.Guarded():
		needs = append(needs, "its authentication code")
	}
	if was.Module != "" && !slices.Contains(f.node.Modules(), was.Module) {
		needs = append(needs, "the module "+was.Module+", or another one")
	}
	if was.Level > cluster.LevelSoftware && !kept {
		needs = append(needs, fmt.Sprintf("an HSM of security level %d", was.Level))
	}
	if d := slot.Domain; d.ID != "" && !kept && !f.hasCode(d.Sealed.Code) {
		needs = append(needs, "the recovery code with the check value "+cluster.CheckValue(d.Sealed.Code))
	}
	if lost.Covers(slot.Label, "slot.create") || lost.Covers(slot.Label, "backup.restore") {
		needs = append(needs, "approvals")
	}
	return needs
}
