// This file lets an offline machine keep the owner keys of other clusters. Each is in its own token, whose code the node does not store.

package node

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

const signAct = "identity.sign"

// PrepareSigning chooses the owner for the requests of another cluster, among the tokens beside this node's admin token.
func (m *Member) PrepareSigning(ctx context.Context, o identity.Order) (*identity.Signing, error) {
	if !m.State().Settings.Offline {
		return nil, acts.Refuse("%s is not an offline machine, so an owner key here would not be offline. "+
			"Sign the requests on an offline machine, or with --module on one without a daemon", m.Name())
	}
	if slices.Contains(o.Labels, m.Identity.record().adminLabel()) {
		return nil, acts.Refuse("that is the admin token of this machine, but each cluster needs its own owner key: name another token")
	}

	for _, q := range o.Files {
		if slices.ContainsFunc(q.Signed, m.Identity.hasMade) {
			return nil, acts.Refuse("these are the requests of this machine itself: bring those of the other cluster")
		}
	}

	module, err := m.node.module(m.Identity.record().Module)
	if err != nil {
		return nil, err
	}
	return identity.Prepare(ctx, module, o)
}

// SignRequests answers the requests of another cluster. code is that of the owner's token, or the one that a new token gets.
func (m *Member) SignRequests(ctx context.Context, caller callers.Caller, o identity.Order, code []byte) (identity.Proposal, identity.Answer, error) {
	m.Identity.renewing.Lock() // two orders at once would create two owners, or close each other's token
	defer m.Identity.renewing.Unlock()

	var answer identity.Answer
	s, err := m.PrepareSigning(ctx, o)
	if err != nil {
		return identity.Proposal{}, answer, err
	}
	if s.Token == "" {
		if err := tokens.CheckCode(code, 0, 0); err != nil {
			return s.Proposal, answer, err
		}
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: signAct, Object: "node/" + m.Name(),
		Detail: fmt.Sprintf("for the cluster %q, requests with SHA-256 %s", s.Cluster, strings.Join(s.Fingerprints, ", "))}
	act.OutcomeOf = func() string {
		return "owner with SHA-256 " + s.Owner + ", nodes " + strings.Join(answer.Names(), ", ")
	}
	err = m.host.Acts.Do(ctx, act, func() (err error) {
		answer, err = s.Sign(ctx, code, m.node.cfg.Now())
		return err
	})
	return s.Proposal, answer, err
}

func (id *Identity) record() *identityRecord {
	id.mu.Lock()
	defer id.mu.Unlock()
	return new(id.rec)
}

// hasMade reports whether a request is for this node's identity key.
func (id *Identity) hasMade(r *x509.CertificateRequest) bool {
	id.mu.Lock()
	defer id.mu.Unlock()
	return identity.SameKey(id.pic.PublicKey, r.PublicKey)
}
