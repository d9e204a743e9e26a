// This file has the type Slot, its list of nodes, and the operations that simply go to the best node.

package failover

import (
	"context"
	"crypto/tls"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// RetryTimeout limits how long a request is retried.
const RetryTimeout = 20 * time.Second

// A Client holds an agent's credentials and its description of the cluster.
type Client struct {
	Welcome     p11client.Welcome // the client's rights and the nodes, as a node has described them
	Certificate *tls.Certificate
	Previous    *tls.Certificate  // for nodes that do not know Certificate yet; may be nil
	Addresses   map[string]string // by the name of a node: an address to try before the one that it advertises
	OwnNode     string            // the node on which the agent runs, if any
}

// A Dialer connects to a node. It is p11client.Dial except in tests.
type Dialer func(context.Context, p11client.Node, *tls.Certificate) (*p11client.Conn, error)

// Config holds the settings that are fixed for the lifetime of a Slot.
type Config struct {
	Secret    []byte // the key with which p11client.NewProof derives a proof from the PIN
	Log       *slog.Logger
	OnWelcome func(p11client.Welcome) // receives the replies to health checks; may be nil

	Dial Dialer // p11client.Dial if nil
}

// A Slot implements p11client.Slot with the nodes of a cluster. It is safe for concurrent use.
type Slot struct {
	config Config
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	client atomic.Pointer[Client]
	login  loginState
	cache  objectCache

	lastWrappingKey atomic.Pointer[string] // the one that the latest call of Wrap has named

	changesInFlight chan struct{} // a semaphore that limits the connections which changes use

	mu          sync.Mutex           // guards the following fields, and also the state of the nodes
	nodes       []*node              // the slice is replaced, never modified
	slotNodes   []*node              // those that have the slot, or all if none has
	origins     map[string]keyOrigin // by the Ref of a key
	lastWriter  *node                // the node that made or refused the last change
	hedgeCredit int                  // see hedgeCost
	sent        uint64               // requests to nodes; see compareEvery
	failures    []Failure            // see recordFailure
	refusals    []Failure            // see Refused
	differences []Difference         // see Differs
}

var _ p11client.Slot = (*Slot)(nil)

// New returns a Slot, which connects to the client's nodes in the background until Close.
func New(config Config, client Client) *Slot {
	if config.Dial == nil {
		config.Dial = p11client.Dial
	}
	s := &Slot{config: config, origins: map[string]keyOrigin{}, hedgeCredit: maxHedgeCredit, changesInFlight: make(chan struct{}, maxChanges)}
	s.cache.refreshLock = make(chan struct{}, 1)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.Update(client)
	return s
}

// Close ends all connections and requests.
func (s *Slot) Close() { s.cancel() }

// Update replaces the client's credentials and description. Nodes that remain keep their connections.
func (s *Slot) Update(client Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client.Store(&client)

	var nodes, slotNodes []*node
	for _, member := range client.Welcome.Nodes {
		routes := routesTo(member, client.Addresses[member.Name])
		var n *node
		if i := slices.IndexFunc(s.nodes, func(n *node) bool { return n.name == member.Name }); i >= 0 {
			n = s.nodes[i]
			n.routes = routes
		} else {
			n = s.newNode(member.Name, routes)
		}
		n.own = member.Name == client.OwnNode
		nodes = append(nodes, n)
		if member.HasSlot {
			slotNodes = append(slotNodes, n)
		}
	}

	for _, n := range s.nodes {
		if !slices.Contains(nodes, n) {
			n.cancel()
		}
	}

	if len(slotNodes) == 0 {
		slotNodes = nodes // ask them anyway, because their errors give the reason
	}
	s.nodes = nodes
	s.slotNodes = slotNodes
}

// allNodes returns all nodes of the cluster.
func (s *Slot) allNodes() []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes
}

// nodesWithSlot returns the nodes that requests for the slot's objects go to.
func (s *Slot) nodesWithSlot() []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.slotNodes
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
	if err := s.markUsed(ctx, p11client.OpSecret.Name, r.Key); err != nil {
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

// Renew registers the client's next certificate. It returns the certificate that authenticated the request, which stays valid.
func (s *Slot) Renew(ctx context.Context, next *tls.Certificate) (*tls.Certificate, error) {
	frame, err := p11client.OpRenew.Encode(nil, p11client.Renew{Certificate: next.Certificate[0]})
	if err != nil {
		return nil, err
	}

	q := query[p11client.Renew, p11client.Welcome]{slot: s, op: p11client.OpRenew, frame: frame, nodes: s.allNodes()}
	_, winner, err := q.send(ctx)
	if err != nil {
		return nil, err
	}
	return winner.certificate, nil
}
