// Package crlwatch lets a slot watch the CRL of an issuer that signs it elsewhere, such as an offline root. It fetches and verifies
// those lists. The cluster keeps their dates and entries.
package crlwatch

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Watcher watches CRLs on one node.
type Watcher struct {
	h       *acts.Host
	slots   issuing.Slots
	catalog func(slot string) issuing.Catalog
	fetch   Fetch

	mu      sync.Mutex
	fetched map[fetchTarget]fetchState
}

// Fetch downloads a file of at most limit bytes, if its address is allowed.
type Fetch func(ctx context.Context, address string, limit int) ([]byte, error)

// New returns a Watcher. catalog returns the certificates that the node has read from the token of a slot.
func New(h *acts.Host, slots issuing.Slots, catalog func(slot string) issuing.Catalog, fetch Fetch) *Watcher {
	return &Watcher{h: h, slots: slots, catalog: catalog, fetch: fetch}
}

func invalid(format string, args ...any) error {
	return acts.Refusing(&model.Error{Code: model.Invalid, Message: fmt.Sprintf(format, args...)})
}

// Source says where the CRL of an issuer comes from. Exactly one of its fields is set.
type Source struct {
	File    []byte `json:"file,omitempty"`    // the CRL in DER or PEM
	Address string `json:"address,omitempty"` // an HTTP or HTTPS URL from which the nodes keep fetching it; allowed_addresses must have its server
}

// Watch verifies the CRL of an issuer, and has a slot watch it. If the slot does so already, the CRL replaces the earlier one.
func (x *Watcher) Watch(ctx context.Context, caller callers.Caller, slot string, from Source) (Status, error) {
	if err := state.Authorize(x.h.State(), caller.Actor, x.h.Name(), model.MayManageKeys, slot); err != nil { // before a server is asked
		return Status{}, err
	}
	if _, exists := x.h.State().Slots[slot]; !exists {
		return Status{}, model.Refuse("no-slot", slot)
	}

	file, err := x.contentOf(ctx, from)
	if err != nil {
		return Status{}, err
	}
	list, err := readOneCRL(file, x.h.Now())
	if err != nil {
		return Status{}, err
	}

	if _, closed := x.slots.Token(slot); closed == nil { // a program may have stored the certificates just now
		if err := x.slots.Look(ctx, slot); err != nil {
			return Status{}, err
		}
	}

	s := x.h.State()
	known := x.certificatesIn(s, slot)
	cmd := &commands.WatchCRL{Slot: slot, Address: from.Address}
	if cmd.Issuer, err = known.issuerOf(list); err != nil {
		return Status{}, err
	}
	if cmd.List, err = known.extract(list, cmd.Issuer); err != nil {
		return Status{}, err
	}

	after, err := s.AfterWatch(cmd) // so that nobody is asked to approve what would be refused
	if err != nil {
		return Status{}, err
	}
	if err := x.h.Apply(ctx, cmd, caller); err != nil {
		return Status{}, err
	}

	x.passOn(ctx, list, after)
	return statusOf(s, after, x.h.Now()), nil
}

func (x *Watcher) contentOf(ctx context.Context, from Source) ([]byte, error) {
	switch {
	case (len(from.File) == 0) == (from.Address == ""):
		return nil, invalid("give either a file with the CRL, or its address")
	case from.Address == "":
		return from.File, nil
	case len(from.Address) > model.MaxAddress:
		return nil, invalid("the address has more than %d bytes", model.MaxAddress)
	}

	if err := x.h.RefuseInRehearsal("fetches no CRL"); err != nil {
		return nil, err
	}
	file, err := x.fetch(ctx, from.Address, issuing.MaxCRLFile)
	if err != nil {
		return nil, invalid("the CRL cannot be fetched: %v", err)
	}
	return file, nil
}

// passOn gives a list to the other slots that watch its issuer, so that people need to bring a file only once. If that fails, such a slot
// keeps its earlier list and its alerts. Its name is not revealed, because it may be isolated.
func (x *Watcher) passOn(ctx context.Context, list *certs.CRL, from model.WatchedCRL) {
	for _, w := range x.h.State().WatchedCRLs() {
		if w.Slot == from.Slot || w.Issuer.Fingerprint != from.Issuer.Fingerprint {
			continue
		}
		if err := x.reportWatched(ctx, list, w); err != nil {
			x.h.Log.Warn("a watched CRL was not updated", "slot", w.Slot, "error", err)
		}
	}
}

// Unwatch stops watching the CRL of an issuer, which is given by its subject or by the beginning of its key's fingerprint.
func (x *Watcher) Unwatch(ctx context.Context, caller callers.Caller, slot, issuer string) error {
	const shortest = 6
	found := slices.DeleteFunc(x.h.StateFor(caller.Actor).WatchedCRLs(), func(w model.WatchedCRL) bool {
		named := w.Issuer.Subject == issuer || (len(issuer) >= shortest && strings.HasPrefix(w.Issuer.Fingerprint, issuer))
		return w.Slot != slot || !named
	})

	switch len(found) {
	case 0:
		return acts.Refusing(&model.Error{Code: model.NotFound,
			Message: fmt.Sprintf(`slot %q watches no CRL of %q: "keyferry keys crl list" lists the issuers`, slot, acts.Clipped(issuer))})
	case 1:
		return x.h.Apply(ctx, &commands.UnwatchCRL{Slot: slot, Issuer: found[0].Issuer.Fingerprint}, caller)
	}
	return invalid("%d issuers have this name: give the fingerprint of the key", len(found))
}
