// This file answers a client's request for its objects. It uses the last scan of the token, and caches the result for each client.

package objects

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// barrierTimeout limits a listing's wait for the leader. After that the listing is incomplete, and the agent asks more nodes.
const barrierTimeout = 250 * time.Millisecond

// list answers p11client.OpList without asking the HSM. A change is answered only once the state shows it, so a node that has
// caught up with the leader can tell from the state whether its token has the change.
func (o *Objects) list(ctx context.Context, c p11client.Caller, r p11client.List) (p11client.Listing, error) {
	client, err := o.deps.Clients.Identify(c)
	if err != nil {
		return p11client.Listing{}, err
	}

	caughtUp := o.catchUp(ctx, barrierTimeout)
	state := o.h.State() // before the token's listing, which is then at least as new as this node's report in it
	_, token, err := o.openToken(client.Slot)
	if err != nil {
		return p11client.Listing{}, err
	}

	l := o.listing(state, latestClient(state, client), token)
	l.Current = caughtUp && state.Slots[client.Slot].Takes(o.h.Name())
	l.Complete = l.Complete && caughtUp
	if l.Version == r.Known {
		l.Objects = nil
		l.Gaps = p11client.Gaps{}
	} else if !r.Secrets {
		l.Objects = slices.DeleteFunc(slices.Clone(l.Objects), func(o p11client.Object) bool { return o.Class == p11client.SecretKey })
	}
	return l, nil
}

// catchUp waits until this node has applied all that the leader has committed, and reports whether that happened within limit.
func (o *Objects) catchUp(ctx context.Context, limit time.Duration) bool {
	if !o.h.Cluster.Status().Quorum {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return o.deps.CatchUp(ctx)
}

// latestClient returns the client as it is in the later state s. A client that was revoked meanwhile may use no key.
func latestClient(s *state.State, client model.Client) model.Client {
	if now, found := s.Clients[client.Name]; found && now.Created.Equal(client.Created) && now.Slot == client.Slot {
		return now
	}
	client.Uses = nil
	return client
}

// listing returns the client's listing of a token, from the cache if that is still valid.
func (o *Objects) listing(s *state.State, client model.Client, token *tokenListing) p11client.Listing {
	token.mu.Lock()
	defer token.mu.Unlock()
	l, known := token.cache[client.Name]
	if !known || !l.from.unchangedIn(s, client) || !maps.Equal(l.from.refused, o.refusals()) {
		v := o.newClientView(s, client, token.index())
		l = cachedListing{p11client.Listing{Objects: v.list(), Complete: v.isComplete()}, v}
		l.Gaps = v.gaps(l.Objects)
		l.Version = version(l.Objects, l.Gaps)
		token.cache[client.Name] = l
	}
	l.Index = s.Index
	return l.Listing
}

// version returns Listing.Version. It depends only on the content, so it stays the same when the agent asks another node. An
// object's Value is left out, because its Ref identifies that.
func version(list []p11client.Object, gaps p11client.Gaps) string {
	h := sha256.New()
	fmt.Fprint(h, gaps)
	var b []byte
	for _, o := range list {
		b = append(b[:0], byte(o.Class), byte(o.Usage))
		for _, field := range []string{o.Ref, o.Label, string(o.ID), string(o.Subject)} {
			b = append(binary.AppendUvarint(b, uint64(len(field))), field...)
		}
		h.Write(fmt.Append(b, o.Details, o.Mechanisms))
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
