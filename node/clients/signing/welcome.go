package signing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func (s *Signing) hello(ctx context.Context, c p11client.Caller, _ p11client.None) (p11client.Welcome, error) {
	client, err := s.Identify(c)
	if err != nil {
		return p11client.Welcome{}, err
	}
	if s.h.Now().Sub(client.Contacts[s.h.Name()].Seen) >= recentContact { // somebody who has just started the agent looks at the client next
		retry.Wake(s.newContact)
	}
	return s.welcome(ctx, client), nil
}

// welcome tells an agent its rights, the nodes that it can connect to, and what this node's token can do or why it cannot be used.
func (s *Signing) welcome(ctx context.Context, c model.Client) p11client.Welcome {
	state := s.h.State()
	w := p11client.Welcome{Client: c.Name, Cluster: state.Cluster.Name, Slot: c.Slot, Token: c.TokenLabel, Until: c.Until, Nodes: NodesFor(state, c.Slot),
		Index: state.Index, Current: inContact(s.h.Cluster.Status()), Node: s.h.Name()}
	if err := s.checkOpen(&clientEntry{Client: c}, s.h.Now()); err != nil {
		w.Closed = err.Error()
	}
	for _, right := range c.Granted() {
		w.Rights = append(w.Rights, p11client.Right(right))
	}
	if err := s.checkSlot(ctx, c.Slot); err != nil {
		w.Problem = err.Error()
	} else {
		w.Abilities = s.withTested(ctx, c, s.abilities(ctx, state, c.Slot))
	}
	return w
}

// checkSlot returns why this node cannot use a slot now, or nil. An open slot counts only if its HSM has answered recently.
func (s *Signing) checkSlot(ctx context.Context, slot string) error {
	token, err := s.slots.Token(slot)
	if err != nil {
		return err
	}

	answered := &s.registry.answered
	if at, ok := answered.Load(slot); ok && time.Since(at.(time.Time)) < probeEvery {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	if _, err := token.Random(ctx, 1); err != nil && !errors.Is(err, hsm.Unsupported) { // a refusal is an answer
		return fmt.Errorf("the HSM of slot %q on node %s does not answer: %w", slot, s.h.Name(), err)
	}
	answered.Store(slot, time.Now())
	return nil
}

const (
	probeEvery = 5 * time.Second
	probeTime  = 2 * time.Second // less than an agent waits for a Welcome
)

// inContact reports whether a node leads a majority, or has just heard from the node that does.
func inContact(s cluster.Status) bool {
	return s.Quorum && (s.Leader == s.Node || time.Since(s.LastContact) < 5*time.Second)
}

// NodesFor lists the members that a client can connect to, by name.
func NodesFor(s *state.State, slot string) (nodes []p11client.Node) {
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		n := s.Nodes[name]
		_, seated := s.Slots[slot].Seats[name]
		node := p11client.Node{Name: name, Address: addressOf(n), Keys: []string{n.Key}, HasSlot: seated}
		if n.Changing {
			node.Keys = append(node.Keys, n.Past[len(n.Past)-1].Key)
		}
		if node.Address != "" {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// addressOf returns where clients reach a node. It is empty for a node without a console.
func addressOf(n model.Node) string {
	if n.ClientAddress != "" {
		return n.ClientAddress
	}
	u, err := url.Parse(n.WebURL)
	if err != nil || u.Hostname() == "" {
		return ""
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
}
