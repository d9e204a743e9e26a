// This file gives a node that has joined the protection that the other nodes have for their node keys.

package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
)

// followMost is how long a node that has joined waits to become a full member, which it must be to change its protection.
const followMost = 30 * time.Second

// Followed says whether a node that has joined protects its node key as its cluster does.
type Followed struct {
	Chosen string `json:"chosen"`            // what the other nodes use: file, tpm or passphrase
	WhyNot string `json:"why_not,omitempty"` // why the key of this node is still in a plain file, although theirs are not
}

// FollowProtection protects the node key of a node that has just joined as the other nodes do, unless it is protected already.
// A failure leaves the node a member, so it is part of the result.
func (m *Member) FollowProtection(ctx context.Context, caller callers.Caller) Followed {
	m.Identity.mu.Lock()
	followed := Followed{Chosen: chosenProtector(m.Identity.rec.Members)}
	m.Identity.mu.Unlock()

	if followed.Chosen == model.ByFile || m.node.sealer.Protector() != model.ByFile {
		return followed
	}

	if err := m.follow(ctx, caller, followed.Chosen); err != nil {
		followed.WhyNot = err.Error()
		m.log.Warn("the node key is not protected as on the other nodes", "error", err)
	}
	return followed
}

func (m *Member) follow(ctx context.Context, caller callers.Caller, by string) error {
	if by == model.ByPassphrase {
		return errors.New(`other nodes use a passphrase, which a person must choose: run "keyferry protect passphrase" on this node`)
	}

	if noTPM := m.node.sealer.Where().NoTPM; noTPM != "" {
		return fmt.Errorf(`other nodes use their TPM, but %s. To protect the codes, run "keyferry protect passphrase" on this node`, noTPM)
	}

	waiting, cancel := context.WithTimeout(ctx, followMost)
	defer cancel()
	if err := m.connected(waiting); err != nil {
		return errors.New(`other nodes use their TPM, but this one is still loading the cluster's data: run "keyferry protect tpm" on it later`)
	}

	if err := m.UseTPM(ctx, caller); err != nil {
		return fmt.Errorf(`other nodes use their TPM, but %w. To protect the codes, run "keyferry protect tpm" or "keyferry protect passphrase" on this node`, err)
	}
	return nil
}

// chosenProtector returns what most of the protected nodes use. A node with a plain file has no say, because it may only lack a TPM.
func chosenProtector(nodes []model.Node) string {
	var tpms, passphrases int
	for _, n := range nodes {
		switch n.Protector {
		case model.ByTPM:
			tpms++
		case model.ByPassphrase, model.ByCredential:
			passphrases++
		}
	}

	switch {
	case passphrases > tpms:
		return model.ByPassphrase
	case tpms > 0:
		return model.ByTPM
	}
	return model.ByFile
}
