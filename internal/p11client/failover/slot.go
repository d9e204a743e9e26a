// Package failover makes the nodes of a cluster look like one slot. It spreads requests over them, and hides nodes that fail.
//
// Requests that change nothing go to the next node when one fails or is silent (request.go, choose.go). A change stays on one node
// unless that node says that it did nothing (change.go). Listings are merged so that a node that is behind does no harm (view.go).
package failover

import (
	"context"
	"crypto/hmac"
	"crypto/tls"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

// RetryTimeout limits how long a request is retried.
const RetryTimeout = 20 * time.Second

// A Client holds an agent's credentials and its description of the cluster.
type Client struct {
	Welcome     p11client.Welcome
	Certificate *tls.Certificate
	Previous    *tls.Certificate  // for nodes that do not know Certificate; may be nil
	Addresses   map[string]string // by the name of a node: tried before the address that it advertises
}

// A Dialer connects to a node. It is p11client.Dial except in tests.
type Dialer func(context.Context, p11client.Node, *tls.Certificate) (*p11client.Conn, error)

// Config holds the settings that are fixed for the lifetime of a Slot.
type Config struct {
	Secret []byte // see p11client.NewProof
	Log    *slog.Logger
	Heard  func(p11client.Welcome) // receives the replies to checks of the nodes; may be nil

	Dial Dialer // p11client.Dial if nil
}

// A Slot implements p11client.Slot.
type Slot struct {
	config Config
	life   context.Context
	end    context.CancelFunc
	client atomic.Pointer[Client]
	pin    pinCheck
	view   view

	lastWrapping atomic.Pointer[string] // the key of the latest request to wrap

	changing chan struct{} // bounds the connections of changes

	mu       sync.Mutex // also guards the state of the nodes
	nodes    []*node    // replaced, never changed
	holders  []*node    // those that have the slot, or all if none has
	origins  map[string]keyOrigin
	writer   *node // the node that made the last change
	credit   int   // for asking a second node although the first is not silent
	failures []Failure
	refusals []Failure // see Refused

	differences []Difference
}

var _ p11client.Slot = (*Slot)(nil)

// New connects to the client's nodes in the background, until Close.
func New(config Config, client Client) *Slot {
	if config.Dial == nil {
		config.Dial = p11client.Dial
	}
	s := &Slot{config: config, origins: map[string]keyOrigin{}, credit: maxCredit, changing: make(chan struct{}, maxChanges)}
	s.view.refreshing = make(chan struct{}, 1)
	s.life, s.end = context.WithCancel(context.Background())
	s.Update(client)
	return s
}

// Close ends all connections and requests.
func (s *Slot) Close() { s.end() }

// Update replaces the client's description. Nodes that remain keep their connections.
func (s *Slot) Update(client Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client.Store(&client)
	var nodes, holders []*node
	for _, member := range client.Welcome.Nodes {
		routes := routesTo(member, client.Addresses[member.Name])
		var n *node
		if i := slices.IndexFunc(s.nodes, func(n *node) bool { return n.name == member.Name }); i >= 0 {
			n = s.nodes[i]
			n.routes = routes
		} else {
			n = s.newNode(member.Name, routes)
		}
		nodes = append(nodes, n)
		if member.HasSlot {
			holders = append(holders, n)
		}
	}
	for _, n := range s.nodes {
		if !slices.Contains(nodes, n) {
			n.end()
		}
	}
	if len(holders) == 0 {
		holders = nodes // their errors give the reason
	}
	s.nodes, s.holders = nodes, holders
}

// members returns all nodes, and those that requests for the slot go to.
func (s *Slot) members() (all, holders []*node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes, s.holders
}

// Welcome implements p11client.Slot.
func (s *Slot) Welcome() p11client.Welcome { return s.client.Load().Welcome }

// Sign implements p11client.Slot.
func (s *Slot) Sign(ctx context.Context, p p11client.Proof, r p11client.Sign) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpSign, r.Key, p, r)
	return data.Bytes, err
}

// Decrypt implements p11client.Slot.
func (s *Slot) Decrypt(ctx context.Context, p p11client.Proof, r p11client.Decrypt) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpDecrypt, r.Key, p, r)
	return data.Bytes, err
}

// TryDecrypt implements p11client.Slot.
func (s *Slot) TryDecrypt(ctx context.Context, r p11client.Decrypt) error {
	_, err := call(ctx, s, p11client.OpTryDecrypt, r.Key, nil, r)
	return err
}

// Secret implements p11client.Slot.
func (s *Slot) Secret(ctx context.Context, p p11client.Proof, r p11client.Secret) ([]byte, error) {
	if err := s.dependOn(ctx, p11client.OpSecret.Name, r.Key); err != nil {
		return nil, err
	}
	data, err := call(ctx, s, p11client.OpSecret, r.Key, p, r)
	return data.Bytes, err
}

// Random implements p11client.Slot.
func (s *Slot) Random(ctx context.Context, length int) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpRandom, "", nil, p11client.Random{Length: length})
	return data.Bytes, err
}

// call sends a request that changes nothing to the nodes that may have its key.
func call[Q, R any](ctx context.Context, s *Slot, op p11client.Op[Q, R], key string, p p11client.Proof, request Q) (reply R, err error) {
	frame, err := op.Encode(p, request)
	if err == nil {
		reply, _, err = query[Q, R]{slot: s, op: op, key: key, frame: frame, nodes: s.nodesFor(key)}.send(ctx)
	}
	return reply, s.recordFailure(ctx, op.Name, err)
}

// Renew registers the next certificate. It returns the certificate that authenticated the request, which stays valid.
func (s *Slot) Renew(ctx context.Context, next *tls.Certificate) (*tls.Certificate, error) {
	frame, err := p11client.OpRenew.Encode(nil, p11client.Renew{Certificate: next.Certificate[0]})
	if err != nil {
		return nil, err
	}
	all, _ := s.members()
	_, by, err := query[p11client.Renew, p11client.Welcome]{slot: s, op: p11client.OpRenew, frame: frame, nodes: all}.send(ctx)
	if err != nil {
		return nil, err
	}
	return by.certificate, nil
}

// wrongPINPause delays a user's next attempt after a wrong PIN. A correct PIN is delayed too, or else the timing would reveal
// the answer. Other users are not delayed, so that one user cannot keep them from logging in.
const wrongPINPause = time.Second

type pinCheck struct {
	accepted atomic.Pointer[p11client.Proof] // the proof that a node has accepted; a client's PIN never changes
	gates    sync.Map                        // for each user, a channel that is full during an attempt and its pause
}

// Login implements p11client.Slot.
func (s *Slot) Login(ctx context.Context, pin []byte) (p11client.Proof, error) {
	ctx, cancel := context.WithTimeout(ctx, RetryTimeout)
	defer cancel()
	g, _ := s.pin.gates.LoadOrStore(userOf(ctx), make(chan struct{}, 1))
	gate := g.(chan struct{})
	select {
	case gate <- struct{}{}:
	case <-ctx.Done():
		return nil, s.recordFailure(ctx, p11client.OpLogin.Name, p11client.Errorf(p11client.Throttled, "too many attempts of this user to log in are waiting"))
	}
	proof := p11client.NewProof(s.config.Secret, pin)
	err := s.Check(ctx, proof)
	if p11client.CodeOf(err) == p11client.WrongPIN {
		time.AfterFunc(wrongPINPause, func() { <-gate })
	} else {
		<-gate
	}
	if err != nil {
		return nil, err
	}
	return proof, nil
}

// Check implements p11client.Slot. It needs no delay: without the agent's secret, a proof cannot be used to guess a PIN.
func (s *Slot) Check(ctx context.Context, p p11client.Proof) error {
	if accepted := s.pin.accepted.Load(); accepted != nil {
		if hmac.Equal(*accepted, p) {
			return nil
		}
		return s.recordFailure(ctx, p11client.OpLogin.Name, p11client.Errorf(p11client.WrongPIN, "this is not the PIN of the client %s", s.Welcome().Client))
	}
	frame, err := p11client.OpLogin.Encode(p, p11client.None{})
	if err == nil {
		all, _ := s.members()
		_, _, err = query[p11client.None, p11client.None]{slot: s, op: p11client.OpLogin, frame: frame, nodes: all}.send(ctx)
	}
	if err == nil {
		accepted := slices.Clone(p)
		s.pin.accepted.Store(&accepted)
	}
	return s.recordFailure(ctx, p11client.OpLogin.Name, err)
}
