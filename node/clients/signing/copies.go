package signing

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A client for replicas has one credential that many running agents share. In this file, a copy is one of these agents, not a copy of a key.
// Each copy announces itself to the nodes, which report it to the cluster.

// copyEvery is the time after which an unchanged copy is reported again.
const copyEvery = model.CopyLife / 4

// pendingCopies holds the copies of a client that this node has not reported yet.
type pendingCopies struct {
	mu   sync.Mutex
	byID map[string]model.ClientCopy
}

// add stores the latest announcement of a copy. It never replaces the notice that a copy has stopped, and ignores new copies once the list is
// full.
func (p *pendingCopies) add(k model.ClientCopy) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byID == nil {
		p.byID = map[string]model.ClientCopy{}
	}
	if known, has := p.byID[k.ID]; (has && !known.Stopped) || (!has && len(p.byID) < model.MaxCopies) {
		p.byID[k.ID] = k
	}
}

// take empties the list. What cannot be reported is dropped, because copies announce themselves again.
func (p *pendingCopies) take() []model.ClientCopy {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer clear(p.byID)
	return slices.Collect(maps.Values(p.byID))
}

// announce answers the announcement of a copy. It works without a quorum, because it only notes the copy for the next report.
func (s *Signing) announce(ctx context.Context, c p11client.Caller, r p11client.Announce) (p11client.Welcome, error) {
	now := s.h.Now()
	k, err := s.authenticate(c, now)
	if err == nil {
		err = k.query(now)
	}
	if err == nil {
		host, _, _ := net.SplitHostPort(c.Address)
		err = k.noteCopy(model.ClientCopy{ID: r.ID, Name: sanitize(r.Name, model.MaxMachineName), Address: sanitize(host, 64),
			Certificate: model.CertificateHash(c.Certificate), Seen: stamp(now), Stopped: r.Stopped})
	}
	if err != nil {
		return p11client.Welcome{}, s.refusal(k.Name, err)
	}
	return s.welcome(ctx, k.Client), nil
}

// noteCopy queues an announcement for the next report, unless the copy still runs and the cluster has a recent record of it with the same
// certificate.
func (k *clientEntry) noteCopy(news model.ClientCopy) error {
	if !k.Replicas {
		return notForReplicas(k.Client)
	}
	if err := news.Check(); err != nil {
		return invalid("%s", err)
	}
	if news.Stopped || !slices.ContainsFunc(k.Copies, func(known model.ClientCopy) bool {
		return known.ID == news.ID && known.Certificate == news.Certificate && news.Seen.Sub(known.Seen) < copyEvery
	}) {
		k.copies.add(news)
	}
	return nil
}

func (s *Signing) reportCopies(ctx context.Context) {
	for name, k := range s.registry.of(s.h.State(), s.h.Now()).byName {
		if copies := k.copies.take(); len(copies) > 0 {
			if _, err := s.h.Cluster.Apply(ctx, &commands.ReportCopies{Client: name, Copies: copies}, s.h.Self()); err != nil && !errors.Is(err, model.Behind) {
				s.h.Log.Debug("the copies of a client were not reported", "client", name, "error", err)
			}
		}
	}
}
