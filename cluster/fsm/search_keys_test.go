//go:build !race

package fsm_test

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// Moves on keys, as in node/keys/keysync, node/keys/inventory, node/keys/issuing, node/backups/restore and node/backups/escrow.

var keyMoves = []generator{
	{"set synchronization", onCopies, func(w *world, add adder) {
		for _, label := range w.slots() {
			for _, mode := range []string{model.Automatic, model.OnApproval, model.ByHand} {
				if mode != w.s.Slots[label].Sync.Mode {
					add("of "+label+" to "+mode, sends(&commands.SetSync{Slot: label, Sync: model.SyncPolicy{Mode: mode}}))
				}
			}
		}
	}},
	{"release", onCopies, func(w *world, add adder) {
		w.gaps(func(key int, _, to place) {
			add(prints[key]+" for "+to.String(), sends(&commands.ReleaseKeys{Slot: to.slot, Keys: []string{prints[key]}, Nodes: []string{nodes[to.node]}}))
		})
	}},
	{"let come back", onCopies, func(w *world, add adder) {
		w.gaps(func(key int, _, to place) {
			add(prints[key]+" to "+to.String(), sends(&commands.RestoreKeys{Slot: to.slot, Keys: []string{prints[key]}, Node: nodes[to.node]}))
		})
	}},
	{"carry", onTokens | onCopies | onNodes, func(w *world, add adder) {
		w.gaps(func(key int, from, to place) {
			add(prints[key]+" from "+from.String()+" to "+nodes[to.node], func(t *turn) bool { return t.carry(key, from, to) })
		})
	}},
	{"delete", onCopies, func(w *world, add adder) {
		for key := range prints {
			for _, p := range w.placesWith(key) {
				add(prints[key]+" in "+p.String(), func(t *turn) bool {
					return t.act(p.node, commands.BeginAct{Act: "key.remove-here", Slot: p.slot, Permission: model.MayManageKeys}, func() {
						t.edit(p.token).keys[key] = object{}
					})
				})
			}
		}
	}},
	{"destroy", onClients, func(w *world, add adder) {
		for key, fp := range prints {
			for _, p := range w.placesWith(key) {
				add(fp+" in "+p.String(), sends(&commands.DestroyKey{Slot: p.slot, Key: fp, Label: w.tokens[p.token].keys[key].label}))
			}
		}
	}},
	{"rename", onClients, func(w *world, add adder) {
		for key, names := range [][]object{root: {{label: "web"}, {id: "02"}}, web: {{label: "old", id: "09"}}} {
			for _, p := range w.placesWith(key) {
				for _, to := range names {
					add(prints[key]+" in "+p.String()+" to "+to.label+to.id, func(t *turn) bool { return t.rename(key, p, to) })
				}
			}
		}
	}},
	{"set purpose", onClients, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			for _, use := range model.KeyKinds() {
				add("to "+use+" in "+p.String(), func(t *turn) bool {
					done := t.command(&commands.SetPurpose{Slot: p.slot, Key: prints[root], Label: t.tokens[p.token].keys[root].label, Use: use})
					if done {
						t.usesRootFor(use)
					}
					return done
				})
			}
		}
	}},
	{"import certificate", onTokens | onClients, certifies("certificate.import")},
	{"issue certificate", 0, certifies("certificate.issue")},
	{"request certificate", 0, certifies("certificate.request")},
	{"restore", onCopies, func(w *world, add adder) {
		for _, b := range w.backups {
			for _, p := range w.placesIn(b.slot) {
				if !w.has(p, root) {
					add("the "+b.use+" key "+b.key.label+" to "+p.String(), func(t *turn) bool { return t.restore(b, p) })
				}
			}
		}
	}},
	{"recover", onCopies | onClients, func(w *world, add adder) {
		for _, p := range w.places() {
			if w.escrow.there() && !w.has(p, root) && len(w.placesWith(master)) > 0 {
				add("to "+p.String(), func(t *turn) bool { return t.recover(p) })
			}
		}
	}},
	{"take into escrow", onCopies, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			add("from "+p.String(), func(t *turn) bool { return t.takeIntoEscrow(p) })
		}
	}},
	{"end escrow", 0, func(w *world, add adder) {
		add("of the root key", func(t *turn) bool {
			t.escrow = object{}
			return t.command(&commands.DropEscrowed{Key: prints[root], Label: t.s.Escrow.Keys[prints[root]].Label})
		})
	}},
	{"replace master", onCopies, func(w *world, add adder) {
		for _, p := range w.places() {
			if w.s.Slots[p.slot].Settings.Allows(model.UseEscrow) {
				add("in "+p.String(), func(t *turn) bool { return t.replaceMaster(p) })
			}
		}
	}},
}

// gaps calls f for each token that lacks a guarded key which another token of its slot has.
func (w *world) gaps(f func(key int, from, to place)) {
	for _, key := range []int{root, master} {
		for _, from := range w.placesWith(key) {
			for _, to := range w.placesIn(from.slot) {
				if !w.has(to, key) {
					f(key, from, to)
				}
			}
		}
	}
}

func named(key int, o object) model.List[model.ActKey] {
	return model.ListOf(model.ActKey{Fingerprint: prints[key], Label: o.label})
}

// carry creates a package by hand, and imports it.
func (t *turn) carry(key int, from, to place) bool {
	kinds := model.ListOf(t.s.KeyKind(from.slot, prints[key]))
	p := t.parcel(key, to)
	o := t.tokens[from.token].keys[key]
	build := commands.BeginAct{Act: "sync.build", Slot: from.slot, Permission: model.MaySynchronize, Kinds: kinds}
	recorded := false
	if t.s.CoveredAct("sync.build") || t.s.CoveredAct("keys.restore") {
		build.Keys = named(key, o)
		build.Nodes = model.ListOf(nodes[to.node])
	}

	return t.s.Trusts(nodes[to.node], nodes[from.node]) &&
		t.act(from.node, build, func() { recorded = t.do(from.node, &commands.RecordPackage{Package: p}) }) && recorded &&
		t.act(to.node, commands.BeginAct{Act: "sync.import", Slot: to.slot, Permission: model.MaySynchronize, Kinds: kinds}, func() {
			t.worksWith(key)
			t.unwrap(p.ID, key, o, to, "")
		})
}

// change alters a key on one token. The other tokens follow where the slot is synchronized.
func (t *turn) change(key int, at place, alter func(*object)) {
	t.worksWith(key)
	slot := t.s.Slots[at.slot]
	for _, p := range t.placesWith(key) {
		if p == at || (p.slot == at.slot && slot.Sync.ByItself() && slot.Takes(nodes[at.node]) && slot.Takes(nodes[p.node])) {
			alter(&t.edit(p.token).keys[key])
		}
	}
}

func (t *turn) rename(key int, p place, to object) bool {
	for _, other := range t.placesIn(p.slot) {
		if slices.ContainsFunc(t.tokens[other.token].keys[:], func(o object) bool { return o.there() && (o.label == to.label || o.id == to.id) }) {
			return false
		}
	}

	o := t.tokens[p.token].keys[key]
	if to.label != "" {
		o.label = to.label
	}
	if to.id != "" {
		o.id = to.id
	}

	begin := commands.BeginAct{
		Act:        "key.rename",
		Slot:       p.slot,
		Permission: model.MayManageKeys,
		Keys:       named(key, t.tokens[p.token].keys[key]),
		Renamed:    model.KeyNames{Label: o.label, ID: o.id},
	}
	return t.act(p.node, begin, func() {
		t.change(key, p, func(there *object) {
			there.label = o.label
			there.id = o.id
		})
	})
}

// certifies generates an act on a certificate of the root key, for each purpose.
func certifies(act string) func(*world, adder) {
	return func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			for _, use := range model.KeyKinds() {
				add("for "+use+" in "+p.String(), func(t *turn) bool {
					begin := commands.BeginAct{Act: act, Slot: p.slot, Permission: model.MayManageKeys, Kinds: model.ListOf(use),
						Keys: named(root, t.tokens[p.token].keys[root])}
					return t.act(p.node, begin, func() {
						t.usesRootFor(use)
						if !strings.HasSuffix(act, ".request") {
							t.change(root, p, func(o *object) { o.certified = use })
							if _, changes := t.s.CertifiedPurpose(nodes[p.node], p.slot, prints[root]); changes {
								t.send(p.node, daemon(p.node), &commands.KeepCertificate{Record: model.CertificateRecord{Slot: p.slot, Key: prints[root], As: model.KeptPurpose}})
							}
						}
					})
				})
			}
		}
	}
}

func (t *turn) restore(b backup, to place) bool {
	if t.s.CheckRestore(b.slot, nodes[b.node], b.level, nodes[to.node]) != nil {
		return false
	}

	p := t.parcel(root, to)
	p.Backup = &model.FromBackup{ID: "backup", Node: nodes[b.node], Level: b.level}
	if b.use != model.UseOther {
		p.Backup.Uses = map[string]string{prints[root]: b.use}
	}
	if _, ordered := t.s.Destruction(b.slot, prints[root]); ordered {
		p.Backup.Destroyed = p.Keys
	}

	t.s.Spare(p.Backup)
	begin := commands.BeginAct{
		Act:        "backup.restore",
		Slot:       b.slot,
		Permission: model.MaySynchronize,
		Kinds:      model.ListOf(b.use),
		Keys:       named(root, b.key),
		Nodes:      model.ListOf(nodes[to.node]),
	}
	return t.act(to.node, commands.BeginAct{Act: "backup.open", Slot: b.slot, Permission: model.MaySynchronize}, func() {}) && t.act(to.node, begin, func() {
		if t.do(to.node, &commands.RecordPackage{Package: p}) {
			t.worksWith(root)
			t.unwrap(p.ID, root, b.key, to, "")
		}
	})
}

func (t *turn) recover(to place) bool {
	p := t.parcel(root, to)
	e := t.s.Escrow.Keys[prints[root]]
	p.Backup = &model.FromBackup{ID: t.newID(), Node: e.Node, Made: e.Time, Escrow: true}
	return t.act(to.node, commands.BeginAct{
		Act:        "escrow.recover",
		Slot:       to.slot,
		Permission: model.MayRecover,
		Keys:       named(root, t.escrow),
		Nodes:      model.ListOf(nodes[to.node]),
	}, func() {
		if t.send(to.node, daemon(to.node), &commands.RecordPackage{Package: p}) {
			t.unwrap(p.ID, root, t.escrow, to, e.Use)
		}
	})
}

func (t *turn) takeIntoEscrow(p place) bool {
	if t.s.CheckEscrow(p.slot, nodes[p.node]) != nil || t.s.CheckReplaceEscrowed(prints[root]) != nil {
		return false
	}

	put := SampleEscrowed(prints[root], t.s.Escrow.ActiveMaster())
	o := t.tokens[p.token].keys[root]
	put.Escrowed.Use = t.s.KeyKind(p.slot, prints[root])

	put.Escrowed.Slot = p.slot
	put.Escrowed.Label = o.label
	return t.act(p.node, commands.BeginAct{Act: "escrow.take", Slot: p.slot, Permission: model.MayManageKeys, Keys: named(root, o),
		Escrow: put.Escrowed.Master}, func() {
		t.worksWith(root)
		if t.do(p.node, put) {
			t.escrow = o
		}
	})
}

// replaceMaster creates the master escrow key in a slot. The model has one, so it first removes the old one, which no key may need.
func (t *turn) replaceMaster(p place) bool {
	if _, there := t.s.Escrow.Masters[prints[master]]; there && !t.command(&commands.RemoveMaster{Key: prints[master]}) {
		return false
	}
	for i := range t.tokens {
		t.edit(i).keys[master] = object{}
	}
	return t.act(p.node, commands.BeginAct{Act: "escrow.create", Slot: p.slot, Permission: model.MayManageEscrow}, func() {
		t.edit(p.token).keys[master] = object{label: "master", id: "03"}
		t.report(p, "")
		if t.do(p.node, &commands.AddMaster{Key: prints[master], Slot: p.slot, Label: "master", Public: SampleMaster, Active: true}) {
			t.command(&commands.SetEscrowSlot{Slot: p.slot})
		}
	})
}
