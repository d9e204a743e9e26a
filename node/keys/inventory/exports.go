// This file reads keys for an export, and keeps scans from running while keys are exported or changed.

package inventory

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// A Listing is the content of a token, and the state of the cluster just after that content was reported.
type Listing struct {
	Token            *hsm.Token
	Objects          hsm.Objects
	State            *state.State
	CertificateIndex *keyforms.CertificateIndex // of Objects
}

// ForExport reads all attributes of some keys again, and reports what has changed. A package then holds nothing that the cluster
// does not know of: a certificate that was sent but never reported could not be recognized as replaced later.
func (k *Keys) ForExport(ctx context.Context, label string, fingerprints []string) (Listing, error) {
	s := k.lockScan(label)
	defer s.scanMu.Unlock()
	k.begin(s, time.Now())
	defer k.begin(s, time.Time{})
	token, objects, err := k.reread(ctx, label, s, fingerprints)
	if err != nil {
		return Listing{}, err
	}
	if !s.settled {
		_, err = k.report(ctx, label, s, token)
		retry.Wake(s.wake) // the next scan publishes the rest
	}
	return Listing{token, objects, k.h.State(), s.memo.CertificateIndex().Next(objects)}, err
}

// reread reads all attributes of some keys again, and brings the scan up to date. The caller holds s.scanMu.
func (k *Keys) reread(ctx context.Context, label string, s *slotScan, fingerprints []string) (*hsm.Token, hsm.Objects, error) {
	token, err := k.tokenOf(label, s)
	if err != nil {
		return nil, hsm.Objects{}, err
	}
	objects, err := token.Reread(ctx, s.memo.Refs(fingerprints))
	if err == nil && objects.Generation != s.generation {
		k.remember(label, s, objects)
		s.settled = false
	}
	return token, objects, err
}

// Pause suspends the scans of a slot until resume is called. Otherwise a scan that began before this node changed a key
// could end after it, and report the earlier state as a new change.
func (k *Keys) Pause(label string) (resume func()) { return k.lockScan(label).scanMu.Unlock }

// lockScan returns the scan of a slot with its scanMu held.
func (k *Keys) lockScan(label string) *slotScan {
	k.mu.Lock()
	s := k.scanOf(label)
	k.mu.Unlock()
	s.scanMu.Lock()
	return s
}
