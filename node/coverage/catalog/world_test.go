package catalog

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A world stands in for nodes and their destinations. It knows what each file really contains, apart from what the catalogs say.
type world struct {
	s     *state.State
	now   time.Time // of the cluster
	nodes map[string]*machine
	truth
	files int
}

// truth counts the changes that a restore must not undo.
type truth struct {
	secrets, guards int
	codes           map[string]int // by node
}

type machine struct {
	name    string
	skew    time.Duration // of its clock
	offline bool
	catalog Catalog
	places  []*place
}

type place struct {
	name          string
	local, broken bool
	files         map[string]content
}

// content is the result of a restore from a file.
type content struct {
	opens                  bool
	index                  uint64
	secrets, guards, codes int
	keys                   map[slotKey]string // Held.Stored
}

type slotKey struct{ slot, fp string }

var slotNames = []string{"root", "issuing"}

// newWorld has two nodes. Both store backups on their own disks, and the first on a server, too.
func newWorld() *world {
	w := &world{now: time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC), nodes: map[string]*machine{}, truth: truth{codes: map[string]int{}}}
	w.s = &state.State{Nodes: map[string]model.Node{}, Slots: map[string]model.Slot{}, Keys: map[string]map[string]model.Inventory{},
		Policies: map[string]model.Policy{}, Destroyed: map[string]model.Destruction{}, Accepted: map[string]model.Acceptance{}}
	w.s.Cluster.ID = "c1"
	w.s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
	w.s.Backup = model.Backup{Runs: map[string][]model.BackupRun{}, Keys: map[string]model.BackedUp{}, Tested: map[string]model.Tested{}}
	for _, slot := range slotNames {
		w.s.Slots[slot] = model.Slot{Label: slot, Seats: map[string]model.Seat{}}
		w.s.Keys[slot] = map[string]model.Inventory{}
	}

	for _, name := range []string{"node1", "node2"} {
		w.s.Nodes[name] = model.Node{Name: name, Protocol: model.Protocol}
		w.nodes[name] = &machine{name: name, places: []*place{{name: "local", local: true, files: map[string]content{}}}}
		for _, slot := range slotNames {
			w.s.Slots[slot].Seats[name] = model.Seat{Node: name, Mode: model.Generated, State: model.Active}
			w.s.Keys[slot][name] = model.Inventory{}
		}
	}

	w.nodes["node1"].places = append(w.nodes["node1"].places, &place{name: "nas", files: map[string]content{}})
	w.newRecoveryCode()
	return w
}

func (w *world) tick() {
	w.s.Index++
	w.now = w.now.Add(time.Minute)
}

func (w *world) newRecoveryCode() {
	w.secrets++
	w.s.Backup.Code.Public = fmt.Appendf(nil, "code %d", w.secrets)
	w.s.Backup.Code.Lock = fmt.Appendf(nil, `{"lock":%d}`, w.secrets)
	w.confirmOwner()
}

func (w *world) confirmOwner() { w.s.Backup.Code.Owner = model.CertificateHash(w.s.Cluster.Owner) }

func (w *world) open(slot, node string) bool {
	return !w.nodes[node].offline && w.s.Slots[slot].Seats[node].State == model.Active
}

func (w *world) seat(slot, node string, change func(*model.Seat)) {
	seat := w.s.Slots[slot].Seats[node]
	change(&seat)
	w.s.Slots[slot].Seats[node] = seat
}

// put creates a key on a node, or gives it another certificate.
func (w *world) put(slot, node, fp, obstacle string) {
	w.tick()
	h, old := w.s.Keys[slot][node].List().Lookup(fp)
	if old {
		h.StoredSince = w.now
	} else {
		h = model.Held{Fingerprint: fp, Label: fp, Obstacle: obstacle, Since: w.now}
	}
	h.Stored = fmt.Sprint(w.s.Index)
	w.s.Keys[slot][node] = w.s.Keys[slot][node].WithKey(fp, h)
}

// remove deletes a key everywhere: by a person's order, or because a program has deleted it.
func (w *world) remove(k slotKey, ordered bool) {
	d := model.Destruction{Slot: k.slot, Key: model.Held{Fingerprint: k.fp}}
	if !ordered {
		d.DeletedOn = "node1"
	}
	w.s.Destroyed[d.Name()] = d
	w.guards++
	for node, inventory := range w.s.Keys[k.slot] {
		w.s.Keys[k.slot][node] = inventory.WithoutKey(k.fp)
	}
}

// drilled records what drills have shown of a key in the backups of both nodes.
func (w *world) drilled(k slotKey, result string, b model.DrilledBackups) {
	w.s.Backup.Tested = maps.Clone(w.s.Backup.Tested)
	w.s.Backup.Tested[k.fp+" "+k.slot] = model.Tested{Time: w.now, Opens: Opens(w.s), Result: result,
		Failure: &model.DrillFailure{Nodes: map[string]model.DrilledBackups{"node1": b, "node2": b}}}
}

// latest returns each key as it was changed last.
func (w *world) latest() map[slotKey]model.Held {
	keys := map[slotKey]model.Held{}
	for slot, nodes := range w.s.Keys {
		for _, inventory := range nodes {
			for fp, h := range inventory.List().All() {
				if old, seen := keys[slotKey{slot, fp}]; !seen || h.StoredSince.After(old.StoredSince) {
					keys[slotKey{slot, fp}] = h
				}
			}
		}
	}
	return keys
}

// synchronize copies keys and certificates to the open slots.
func (w *world) synchronize() {
	for k, h := range w.latest() {
		for node := range w.nodes {
			if h.Obstacle == "" && w.open(k.slot, node) {
				w.s.Keys[k.slot][node] = w.s.Keys[k.slot][node].WithKey(k.fp, h)
			}
		}
	}
}

// store creates a backup at a place, and deletes what retention allows.
func (w *world) store(n *machine, p *place, automatic bool) {
	if n.offline || p.broken {
		return
	}

	w.tick()
	w.files++
	m := backup.Manifest{
		ID:      fmt.Sprint(w.files),
		Node:    n.name,
		Created: w.now.Add(n.skew),
		Index:   w.s.Index,
		Domain:  w.s.Backup.Code.Digest(),
		Lock:    w.s.Backup.Code.Lock,
	}
	if w.s.Backup.Cards.Need > 0 {
		m.Lock = w.s.Backup.Cards.Lock
	}

	c := content{
		opens:   w.s.Backup.Code.Owner == model.CertificateHash(w.s.Cluster.Owner),
		secrets: w.secrets,
		guards:  w.guards,
		codes:   w.codes[n.name],
		keys:    map[slotKey]string{},
	}
	c.index = m.Index
	if c.opens {
		m.Vouch = []byte{1}
	}

	written := map[string][]string{}
	for _, slot := range slotNames {
		for fp, h := range w.s.Keys[slot][n.name].List().All() {
			if w.open(slot, n.name) && h.Obstacle == "" {
				written[slot] = append(written[slot], fp)
				c.keys[slotKey{slot, fp}] = h.Stored
			}
		}
		m.Parts = append(m.Parts, backup.Part{Slot: slot, Keys: len(written[slot])})
	}

	r := NewRecord(m, w.s, written)
	r.Target = p.name
	r.File = m.ID
	r.Local = p.local
	r.Automatic = automatic
	p.files[r.File] = c
	n.catalog = n.catalog.Put(r)
	w.survey(n, p)
	for _, r := range n.catalog.At(p.name).Spare(w.s) {
		delete(p.files, r.File)
		n.catalog = n.catalog.Without(r)
	}
}

func (w *world) survey(n *machine, p *place) {
	for i, r := range n.catalog {
		_, there := p.files[r.File]
		if r.Target == p.name {
			n.catalog[i].Absent = !there
		}
	}
}

// react has the nodes create the backups that they lack.
func (w *world) react() {
	for _, n := range sortedEntries(w.nodes) {
		for _, p := range n.places {
			w.survey(n, p)
			if n.catalog.At(p.name).Lacks(w.s, n.name) != "" {
				w.store(n, p, true)
			}
		}
	}
}

// report has the nodes that run tell the cluster what they find.
func (w *world) report() {
	for name, n := range w.nodes {
		if n.offline {
			continue
		}

		var runs []model.BackupRun
		var verified Catalog
		for _, p := range n.places {
			run := model.BackupRun{Target: p.name, Local: p.local}
			w.survey(n, p)
			if !p.broken {
				newest := n.catalog.At(p.name).Newest(w.s)
				run.Opens = newest.Opens
				run.Guards = newest.Guards
				run.Codes = newest.Codes
				run.Newest = model.NewestBackup{File: newest.File, ID: newest.ID, Created: newest.Created, Index: newest.Index}
				verified = append(verified, n.catalog.At(p.name)...)
			}
			runs = append(runs, run)
		}

		w.s.Backup.Runs[name] = runs
		for _, slot := range slotNames {
			w.s.Backup.Keys[name+" "+slot] = model.BackedUp{Node: name, Slot: slot, Files: NewCatalog(verified).Report(w.s, slot)}
		}
	}
}

// restores reports whether a file that can be read and opened now has something.
func (w *world) restores(elsewhere bool, has func(node string, c content) bool) bool {
	for name, n := range w.nodes {
		for _, p := range n.places {
			if !p.broken && !(elsewhere && p.local) && slices.ContainsFunc(slices.Collect(maps.Values(p.files)), func(c content) bool {
				return c.opens && c.secrets == w.secrets && has(name, c)
			}) {
				return true
			}
		}
	}
	return false
}
