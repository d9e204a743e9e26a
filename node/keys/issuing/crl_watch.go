package issuing

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// A slot can watch the CRL of an issuer that signs it elsewhere. This file has what people ask for. crl_watch_verify.go decides what a
// file proves, and crl_watch_fetch.go gets the later lists from their addresses.

// Watching says where the CRL of an issuer comes from. Exactly one of its fields is set.
type Watching struct {
	File    []byte `json:"file,omitempty"`    // the CRL in DER or PEM
	Address string `json:"address,omitempty"` // an HTTP or HTTPS URL from which the nodes keep fetching it; allowed_addresses must have its server
}

// A WatchedStatus describes a watched CRL.
type WatchedStatus struct {
	Slot        string `json:"slot"`
	Issuer      string `json:"issuer"`            // the subject of its CA
	Fingerprint string `json:"fingerprint"`       // of the issuer's key
	Address     string `json:"address,omitempty"` // from which the nodes fetch it

	Number     string    `json:"number,omitempty"` // decimal
	ThisUpdate time.Time `json:"this_update"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Expired    bool      `json:"expired"`
	Due        bool      `json:"due"` // it expires soon or has expired

	Listed []ListedCertificate `json:"listed"` // the certificates of the slot that the issuer has revoked
}

// A ListedCertificate is a certificate of the slot that a watched CRL revokes.
type ListedCertificate struct {
	Serial string `json:"serial"`          // hexadecimal
	Label  string `json:"label,omitempty"` // of its key, if the slot has that
	Revoked
}

// WatchedStatuses describes the watched CRLs of a slot, or of all slots if slot is empty.
func WatchedStatuses(s *state.State, slot string, now time.Time) []WatchedStatus {
	list := []WatchedStatus{}
	for _, w := range s.WatchedCRLs() {
		if slot == "" || w.Slot == slot {
			list = append(list, watchedStatus(s, w, now))
		}
	}
	return list
}

func watchedStatus(s *state.State, w model.WatchedCRL, now time.Time) WatchedStatus {
	l := w.List
	status := WatchedStatus{Slot: w.Slot, Issuer: w.Issuer.Subject, Fingerprint: w.Issuer.Fingerprint, Address: w.Address,
		Number: l.Number, ThisUpdate: l.ThisUpdate, NextUpdate: l.NextUpdate, Listed: []ListedCertificate{}}
	if !l.NextUpdate.IsZero() {
		status.Expired = now.After(l.NextUpdate)
		status.Due = CRLDue(model.SignedCRL{ThisUpdate: l.ThisUpdate, NextUpdate: l.NextUpdate}, now)
	}

	for _, e := range l.Entries {
		if !e.Ours {
			continue
		}

		c := ListedCertificate{Serial: e.Serial, Revoked: *revokedBy(e)}
		if e.Key != "" {
			c.Label, _ = KeyLabel(s, w.Slot, e.Key)
		}
		status.Listed = append(status.Listed, c)
	}
	return status
}

// Watch verifies the CRL of an issuer, and has a slot watch it. If the slot does so already, the CRL replaces the earlier one.
func (c CRLs) Watch(ctx context.Context, caller callers.Caller, slot string, from Watching) (WatchedStatus, error) {
	if err := state.Authorize(c.h.State(), caller.Actor, c.h.Name(), model.MayManageKeys, slot); err != nil { // before a server is asked
		return WatchedStatus{}, err
	}
	if _, exists := c.h.State().Slots[slot]; !exists {
		return WatchedStatus{}, model.Refuse("no-slot", slot)
	}

	file, err := c.contentOf(ctx, from)
	if err != nil {
		return WatchedStatus{}, err
	}
	list, err := readOneCRL(file, c.h.Now())
	if err != nil {
		return WatchedStatus{}, err
	}

	if _, closed := c.slots.Token(slot); closed == nil { // a program may have stored the certificates just now
		if err := c.slots.Look(ctx, slot); err != nil {
			return WatchedStatus{}, err
		}
	}

	s := c.h.State()
	known := c.certificatesIn(s, slot)
	cmd := &commands.WatchCRL{Slot: slot, Address: from.Address}
	if cmd.Issuer, err = known.issuerOf(list); err != nil {
		return WatchedStatus{}, err
	}
	if cmd.List, err = known.extract(list, cmd.Issuer); err != nil {
		return WatchedStatus{}, err
	}

	after, err := s.AfterWatch(cmd) // so that nobody is asked to approve what would be refused
	if err != nil {
		return WatchedStatus{}, err
	}
	if err := c.h.Apply(ctx, cmd, caller); err != nil {
		return WatchedStatus{}, err
	}

	c.passOn(ctx, list, after)
	return watchedStatus(s, after, c.h.Now()), nil
}

func (c CRLs) contentOf(ctx context.Context, from Watching) ([]byte, error) {
	switch {
	case (len(from.File) == 0) == (from.Address == ""):
		return nil, invalid("give either a file with the CRL, or its address")
	case from.Address == "":
		return from.File, nil
	case len(from.Address) > model.MaxAddress:
		return nil, invalid("the address has more than %d bytes", model.MaxAddress)
	}

	if err := c.h.RefuseInRehearsal("fetches no CRL"); err != nil {
		return nil, err
	}
	file, err := c.Fetch(ctx, from.Address, MaxCRLFile)
	if err != nil {
		return nil, invalid("the CRL cannot be fetched: %v", err)
	}
	return file, nil
}

// passOn gives a list to the other slots that watch its issuer, so that people need to bring a file only once. If that fails, such a slot
// keeps its earlier list and its alerts. Its name is not revealed, because it may be isolated.
func (c CRLs) passOn(ctx context.Context, list *certs.CRL, from model.WatchedCRL) {
	for _, w := range c.h.State().WatchedCRLs() {
		if w.Slot == from.Slot || w.Issuer.Fingerprint != from.Issuer.Fingerprint {
			continue
		}
		if err := c.reportWatched(ctx, list, w); err != nil {
			c.h.Log.Warn("a watched CRL was not updated", "slot", w.Slot, "error", err)
		}
	}
}

// Unwatch stops watching the CRL of an issuer, which is given by its subject or by the beginning of its key's fingerprint.
func (c CRLs) Unwatch(ctx context.Context, caller callers.Caller, slot, issuer string) error {
	const shortest = 6
	found := slices.DeleteFunc(c.h.StateFor(caller.Actor).WatchedCRLs(), func(w model.WatchedCRL) bool {
		named := w.Issuer.Subject == issuer || (len(issuer) >= shortest && strings.HasPrefix(w.Issuer.Fingerprint, issuer))
		return w.Slot != slot || !named
	})

	switch len(found) {
	case 0:
		return notFound(`slot %q watches no CRL of %q: "keyferry keys crl list" lists the issuers`, slot, acts.Clipped(issuer))
	case 1:
		return c.h.Apply(ctx, &commands.UnwatchCRL{Slot: slot, Issuer: found[0].Issuer.Fingerprint}, caller)
	}
	return invalid("%d issuers have this name: give the fingerprint of the key", len(found))
}
