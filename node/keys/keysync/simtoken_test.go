package keysync

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/keycache"
	"github.com/keyferry/keyferry/syncpkg"
)

// What a simulated token takes for a key: what SoftHSM does on a disk.
const (
	simWrap   = 140 * time.Microsecond
	simUnwrap = 10 * time.Millisecond
)

// A simToken stands for a node's tokens and for the package files that it keeps.
type simToken struct {
	n *simNode

	mu      sync.Mutex
	held    map[string]map[string]model.Held // by slot and fingerprint
	files   map[string][]model.Held          // packages, by SHA-256
	put     map[string]int                   // by slot and fingerprint: how often the key was put on the token
	refuses func(fp string) bool             // keys that the token does not take
	dies    func(step string) bool           // whether the daemon ends at a step
	reports map[string]chan struct{}         // held by whoever reports a slot; who waits for a mutex would stop time

	compared map[string]*keycache.Comparison // by slot; it learns of new keys as a real scan does from keyforms.Memo
}

func never(string) bool { return false }

func newSimToken(n *simNode) *simToken {
	t := &simToken{n: n, held: map[string]map[string]model.Held{}, files: map[string][]model.Held{}, put: map[string]int{}, refuses: never, dies: never,
		reports: map[string]chan struct{}{}}
	t.compared = map[string]*keycache.Comparison{}
	for i := range n.w.size.slots {
		t.compared[simSlot(i)] = new(keycache.Comparison)
		t.held[simSlot(i)], t.reports[simSlot(i)] = map[string]model.Held{}, make(chan struct{}, 1)
	}
	return t
}

// change replaces how the token behaves.
func (t *simToken) change(f func(t *simToken)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f(t)
}

// generate makes keys, as an application does.
func (t *simToken) generate(slot string, keys int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for range keys {
		id := make([]byte, 52)
		rand.Read(id)
		h := model.Held{Fingerprint: hex.EncodeToString(id[:32]), Class: model.PrivateKey, Type: "EC P-256", ID: hex.EncodeToString(id[32:]),
			Label: fmt.Sprintf("key-%x", id[:6]), Extractable: true, Sensitive: true}
		t.held[slot][h.Fingerprint] = h
		t.compared[slot].Touch(h.Fingerprint)
	}
}

// report tells the cluster what the token holds. The cluster was never upgraded, so the nodes agree on the purposes of keys.
func (t *simToken) report(ctx context.Context, slot string) error {
	m := t.n.member()
	if m == nil {
		return context.Canceled
	}
	t.reports[slot] <- struct{}{}
	defer func() { <-t.reports[slot] }()
	t.mu.Lock()
	state := m.h.State()
	found, listed := t.compared[slot].Open(t.held[slot], state.Keys[slot][t.n.name], nil)
	reports, _ := state.ReportAgain(slot, t.n.name, maps.Values(found), nil, 0)
	t.compared[slot].Settle(found, listed, reports)
	t.mu.Unlock()
	for _, r := range reports {
		if _, err := m.h.Cluster.Apply(ctx, r, m.h.Self()); err != nil {
			return err
		}
	}
	return nil
}

// ends lets the daemon die at a step, and tells whether it did.
func (t *simToken) ends(step string) bool {
	t.mu.Lock()
	dies := t.dies(step)
	t.mu.Unlock()
	if dies {
		t.n.die()
	}
	return dies
}

// A simPorter carries keys between simTokens.
type simPorter struct {
	run *simRun
	n   *simNode
}

// build keeps a package of what the token holds, and records it.
func (p *simPorter) build(ctx context.Context, caller callers.Caller, o buildRequest, pr *acts.Progress) error {
	t := p.n.token
	time.Sleep(time.Duration(len(o.keys)) * simWrap)
	if t.ends("build: exported") {
		return context.Canceled
	}
	id := make([]byte, 32)
	rand.Read(id)
	sum := hex.EncodeToString(id)
	t.mu.Lock()
	for _, fp := range o.keys {
		if h, has := t.held[o.slot][fp]; has {
			t.files[sum] = append(t.files[sum], h)
		}
	}
	t.mu.Unlock()
	if t.ends("build: kept") {
		return context.Canceled
	}
	record := model.Package{ID: syncpkg.NewID(), Slot: o.slot, Keys: o.keys, SHA256: sum, Size: int64(1000 * len(o.keys)),
		Expires: time.Now().Add(7 * 24 * time.Hour), Auto: o.auto}
	for _, r := range o.receivers {
		record.Receivers = append(record.Receivers, r.Node)
	}
	_, err := p.run.h.Cluster.Apply(ctx, &commands.RecordPackage{Package: record}, caller)
	if t.ends("build: recorded") {
		return context.Canceled
	}
	return err
}

// bring fetches the file of a package from a node that has it and answers, and puts its keys on the token.
func (p *simPorter) bring(ctx context.Context, record model.Package) error {
	m := p.run
	file := p.fetch(record)
	if file == nil {
		return errUnreachable
	}
	imports := acts.Act{Caller: m.h.Self(), Permission: model.MaySynchronize, Name: "sync.import", Object: "slot/" + record.Slot, Detail: "package " + record.ID}
	return m.h.Acts.Do(ctx, imports, func() error { return p.unpack(ctx, record, file) })
}

// unpack puts the keys of a package on the token, and tells the cluster.
func (p *simPorter) unpack(ctx context.Context, record model.Package, file []model.Held) error {
	t, m, receipt := p.n.token, p.run, model.Receipt{}
	for _, h := range file {
		t.mu.Lock()
		_, has := t.held[record.Slot][h.Fingerprint]
		refuses := t.refuses(h.Fingerprint)
		t.mu.Unlock()
		switch {
		case has:
			receipt.Present++
			continue
		case refuses:
			receipt.Failed++
			continue
		}
		time.Sleep(simUnwrap)
		t.mu.Lock()
		t.held[record.Slot][h.Fingerprint] = h
		t.compared[record.Slot].Touch(h.Fingerprint)
		t.put[record.Slot+h.Fingerprint]++
		t.mu.Unlock()
		receipt.Imported++
		if t.ends("import: proved") || ctx.Err() != nil {
			return context.Canceled
		}
	}
	kept := storedReceipt{Package: record.ID, JWS: strings.Repeat("x", 700+500*len(file)), Receipt: receipt} // as long as a real one
	if fitsReplicated(kept.JWS, record) {
		kept.Receipt.Statement = kept.JWS
	}
	if err := m.store.Put(store.Receipts, record.ID, kept); err != nil {
		return err
	}
	t.change(func(t *simToken) { t.files[record.SHA256] = file })
	return errors.Join(p.run.sync.recordReceipt(ctx, kept), t.report(ctx, record.Slot))
}

func (p *simPorter) fetch(record model.Package) []model.Held {
	for _, name := range p.run.sync.fileHolders(record) {
		for _, other := range p.n.w.nodes {
			if other.name != name || other.member() == nil || other.cut.Load() != nil || p.n.cut.Load() != nil {
				continue
			}
			other.token.mu.Lock()
			file := other.token.files[record.SHA256]
			other.token.mu.Unlock()
			if file != nil {
				return file
			}
		}
	}
	return nil
}
