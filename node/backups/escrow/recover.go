package escrow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Recovery names the key to recover, and its destination.
type Recovery struct {
	Key  string `json:"key"`            // the fingerprint or label of the key in escrow; required
	Slot string `json:"slot,omitempty"` // the label of a slot on this node; by default the one where the key was
}

// Recover puts a key from escrow on this node's token. The first time it asks others to approve exactly this; once they have, it is
// repeated. The key then comes in a package of this node for itself, so the rest is an ordinary import.
func (e *Escrow) Recover(ctx context.Context, caller callers.Caller, r Recovery) (*acts.Job, error) {
	s := e.h.State()
	fp, kept, err := find(s, r.Key)
	if err != nil {
		return nil, err
	}
	if r.Slot == "" {
		r.Slot = kept.Slot
	}

	w, err := read(kept)
	if err != nil {
		return nil, err
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkTarget(ctx, r.Slot, w.Key); err != nil {
		return nil, err
	}
	if _, err := e.opener(s, kept.Master); err != nil {
		return nil, err
	}

	begin := acts.Act{Caller: caller, Permission: model.MayRecover, Name: "escrow.recover", Object: "slot/" + r.Slot,
		Detail: fmt.Sprintf("key %q (fingerprint %s) of slot %q from escrow, to slot %q on node/%s",
			kept.Label, acts.Short(fp), kept.Slot, r.Slot, e.h.Name())}.Begin(model.NewID())
	begin.Keys = model.ListOf(model.ActKey{Fingerprint: fp, Label: kept.Label})
	begin.Nodes = model.ListOf(e.h.Name())
	if err := caller.Review(ctx, s, begin); err != nil { // before the token gets a transport key
		return nil, err
	}

	transport, err := e.transportKey(ctx, r.Slot, kept)
	if err != nil {
		return nil, err
	}
	if e.schemeOf(kept) != rewrap.SchemeOf(transport) {
		begin.Detail += rewrap.Disclosure(e.deps.Admin, max(kept.Level, s.Slots[r.Slot].Seats[e.h.Name()].Level))
	}

	var digest string
	err = e.h.Acts.DoAs(ctx, caller, begin, func() error {
		digest, err = e.pack(context.WithoutCancel(ctx), begin.ID, r.Slot, transport, kept, w)
		return err
	})
	if err != nil {
		return nil, err
	}

	job, err := e.deps.Imports.Import(ctx, e.h.Self(), digest)
	if err != nil {
		return nil, fmt.Errorf("the key is in a package on this node, which is imported as soon as possible: %w", err)
	}
	return job, nil
}

func find(s *state.State, name string) (fp string, kept model.Escrowed, err error) {
	fp, several := named(s.Escrow.Keys, func(k model.Escrowed) string { return k.Label }, name)
	switch {
	case several:
		return "", kept, acts.Refuse("several keys in escrow have the label %q: use the fingerprint", acts.Clipped(name))
	case fp == "":
		return "", kept, acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("the key %q is not in escrow", acts.Clipped(name))})
	}
	return fp, s.Escrow.Keys[fp], nil
}

// checkTarget refuses a slot into which the key cannot be imported, before approval is requested.
func (e *Escrow) checkTarget(ctx context.Context, slot string, k syncpkg.Key) error {
	objects, err := e.deps.Imports.Here(ctx, slot)
	if err != nil {
		return err
	}

	switch action, why := keysync.ActionFor(k, objects, nil); action {
	case keysync.ActionSkip:
		return acts.Refuse("the key %q is in slot %q of %s: there is nothing to recover", keyforms.Label(k), slot, e.h.Name())
	case keysync.ActionConflict:
		return acts.Refuse("the key cannot be recovered to slot %q: %s. Rename or remove that key, or choose another slot", slot, why)
	}

	if why := coverage.CannotReceive(e.h.State(), slot, e.h.Name(), k.Type); why != "" {
		return acts.Refuse("the key cannot be recovered to slot %q: %s", slot, why)
	}
	return nil
}

// transportKey returns the transport key by which the token of a slot takes a key from escrow.
func (e *Escrow) transportKey(ctx context.Context, slot string, kept model.Escrowed) ([]byte, error) {
	token, err := e.deps.Slots.Token(slot)
	if err != nil {
		return nil, err
	}
	s := e.h.State()
	me := e.h.Name()
	in, err := rewrap.EnsureTransportKey(ctx, token, me, coverage.Schemes(s.Slots[slot].Seats[me].Opens), e.schemeOf(kept))
	if errors.Is(err, rewrap.ErrCannotUnwrap) {
		err = acts.Refuse("the key cannot be recovered to slot %q, because %w: choose another slot", slot, err)
	}
	return in.Public, err
}

// schemeOf returns the scheme of the master escrow key that opens a copy.
func (e *Escrow) schemeOf(kept model.Escrowed) string {
	return rewrap.SchemeOf(e.h.State().Escrow.Masters[kept.Master].Transport())
}

// fetch asks a node with the master escrow key to rewrap the package key of a copy for the token at the address to. If that token and the
// master escrow key use different schemes, the package key passes through this node's admin token, the relay.
func (e *Escrow) fetch(ctx context.Context, act string, kept model.Escrowed, to rewrap.Address) (rewrap.Bundle, error) {
	ask := func(to rewrap.Address) (rewrap.Bundle, error) {
		a, err := e.send(ctx, peerRequest{Master: kept.Master, Act: act, Package: to.Header.ID, Transport: to.Transport})
		return rewrap.Bundle{Ephemeral: a.Ephemeral, PackageKey: a.PackageKey}, err
	}

	scheme := e.schemeOf(kept)
	if scheme == rewrap.SchemeOf(to.Transport) {
		return ask(to)
	}

	relay, err := rewrap.Relay(ctx, e.deps.Admin, scheme)
	if err != nil {
		return rewrap.Bundle{}, withoutRelay(to.Header.Slot, err)
	}
	defer relay.Close()

	via := to.Via(relay.Public)
	p, err := ask(via)
	if err != nil {
		return p, err
	}

	rewrapped, err := rewrap.PackageKeys(ctx, relay, via, to, p)
	if err != nil {
		return p, withoutRelay(to.Header.Slot, err)
	}
	return rewrapped[0], nil
}

// pack has the key rewrapped for a token of this node, and stores the result as a package.
func (e *Escrow) pack(ctx context.Context, act, slot string, transport []byte, kept model.Escrowed, w wrapped) (digest string, err error) {
	me := e.h.Name()
	now := e.h.Now().UTC()
	h := syncpkg.Header{ID: syncpkg.NewID(), Cluster: e.h.State().Cluster.ID, Source: me, Slot: slot, Created: now, Expires: now.Add(e.deps.Life())}
	e.deps.Slots.Intend(w.Key.Fingerprint(), keyforms.StrictestKind(e.h.State(), w.Key.Fingerprint(), kept.Use))
	p, err := e.fetch(ctx, act, kept, rewrap.Address{Header: h, Receiver: me, Transport: transport})
	if err != nil {
		return "", err
	}

	e.h.Fault("escrow: handed on")
	sealing, err := e.deps.Identity.Sealing()
	if err != nil {
		return "", err
	}

	pik, err := e.deps.Identity.Signer()
	if err != nil {
		return "", err
	}

	p.Keys = []syncpkg.Key{w.Key}
	file, err := syncpkg.Seal(h, rewrap.Join(me, []rewrap.Bundle{p}), []syncpkg.Recipient{{Node: me, Key: sealing.PublicKey()}}, pik)
	if err != nil {
		return "", fmt.Errorf("encrypting the package: %w", err)
	}

	staged, err := e.deps.Imports.KeepFile(file, false)
	if err != nil {
		return "", err
	}

	_, err = e.h.Cluster.Apply(ctx, &commands.RecordPackage{Package: model.Package{ID: h.ID, Slot: slot, Receivers: []string{me},
		Keys:   []string{w.Key.Fingerprint()},
		SHA256: staged.SHA256, Head: staged.Head, Size: staged.Size, Expires: h.Expires,
		Backup: &model.FromBackup{ID: act, Node: kept.Node, Made: kept.Time, Escrow: true}}}, e.h.Self())
	if err != nil {
		return "", errors.Join(fmt.Errorf("recording the package: %w", err), e.deps.Imports.Discard(staged))
	}
	e.h.Fault("escrow: recorded")
	return staged.SHA256, nil
}

// Follow imports keys that were approved and recovered, and whose import has not begun: the node was stopped just then, or the slot was
// closed or in use.
func (e *Escrow) Follow(ctx context.Context) {
	failed := map[string]time.Time{} // by package
	for {
		s, changed := e.h.Cluster.Watch()
		for id, p := range s.Packages {
			_, answered := p.Receipts[e.h.Name()]
			// Import only unexpired packages from escrow that this node is to receive and has not answered, and pause after a failure.
			if p.Backup == nil || !p.Backup.Escrow || answered || time.Since(failed[id]) < followRetry ||
				!slices.Contains(p.Receivers, e.h.Name()) || !e.h.Now().Before(p.Expires) {
				continue
			}
			if _, running := e.h.Jobs.On("slot/" + p.Slot); running {
				continue
			}
			if _, err := e.deps.Slots.Token(p.Slot); err != nil {
				continue
			}

			e.mu.Lock() // a recovery that is under way imports its key
			job, err := e.deps.Imports.Import(ctx, e.h.Self(), p.SHA256)
			e.mu.Unlock()
			if err == nil {
				_, err = e.h.Jobs.Wait(ctx, job)
			}
			if err != nil {
				failed[id] = time.Now()
				e.h.Log.Warn("a key from escrow is not imported yet", "package", id, "slot", p.Slot, "error", err)
			}
		}

		if retry.Sleep(ctx, followPause) != nil {
			return
		}
		if retry.SleepOr(ctx, time.Minute, changed) != nil {
			return
		}
	}
}

const (
	followPause = 5 * time.Second // how long an import has to begin before Follow checks for it
	followRetry = time.Minute     // how long it waits after one that failed: each is in the audit log
)
