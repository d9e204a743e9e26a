package crlwatch

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// A Status describes a watched CRL.
type Status struct {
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
	Serial string `json:"serial"`           // hexadecimal
	Label  string `json:"label,omitempty"`  // of its key, if the slot has that
	InUse  bool   `json:"in_use,omitempty"` // it is the current certificate of that key
	issuing.Revoked
}

// Statuses describes the watched CRLs of a slot, or of all slots if slot is empty.
func Statuses(s *state.State, slot string, now time.Time) []Status {
	list := []Status{}
	for _, w := range s.WatchedCRLs() {
		if slot == "" || w.Slot == slot {
			list = append(list, statusOf(s, w, now))
		}
	}
	return list
}

func statusOf(s *state.State, w model.WatchedCRL, now time.Time) Status {
	l := w.List
	status := Status{Slot: w.Slot, Issuer: w.Issuer.Subject, Fingerprint: w.Issuer.Fingerprint, Address: w.Address,
		Number: l.Number, ThisUpdate: l.ThisUpdate, NextUpdate: l.NextUpdate, Listed: []ListedCertificate{}}
	if !l.NextUpdate.IsZero() {
		status.Expired = now.After(l.NextUpdate)
		status.Due = issuing.CRLDue(model.SignedCRL{ThisUpdate: l.ThisUpdate, NextUpdate: l.NextUpdate}, now)
	}

	for _, e := range l.Entries {
		if !e.Ours {
			continue
		}

		c := ListedCertificate{Serial: e.Serial, Revoked: *issuing.RevokedBy(e)}
		if e.Key != "" {
			c.Label, _ = issuing.KeyLabel(s, w.Slot, e.Key)
			current := currentCertificate(s, w.Slot, e.Key)
			c.InUse = current.Serial == e.Serial && current.Issuer == w.Issuer.Digest
		}
		status.Listed = append(status.Listed, c)
	}
	return status
}

// currentCertificate returns the certificate of a key that expires last, on the copy that was changed last.
func currentCertificate(s *state.State, slot, fingerprint string) (current model.CertificateSummary) {
	var latest model.Held
	for _, node := range s.HoldersOf(slot, fingerprint) {
		if h := s.Keys[slot][node].List().Get(fingerprint); latest.Fingerprint == "" || h.StoredSince.After(latest.StoredSince) {
			latest = h
		}
	}

	for _, c := range latest.Summaries.Items() {
		if !c.Foreign && c.Until.After(current.Until) {
			current = c
		}
	}
	return current
}
