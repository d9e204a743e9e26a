package node

import (
	"crypto/ecdsa"
	"net/http"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/node/members/forward"
)

// ServeForwarded sets the handler for requests of users who are logged in on other nodes.
func (n *Node) ServeForwarded(console http.Handler) { n.console.Store(&console) }

// ServeForwardedCalls sets the handler for calls of the API that other nodes pass on.
func (n *Node) ServeForwardedCalls(api http.Handler) { n.api.Store(&api) }

func forwardDeps(m *Member) forward.Deps {
	return forward.Deps{
		Client: m.Peers.Client, PeerOf: link.PeerOf, Seen: m.Peers.Seen, Announce: m.Peers.announce,
		Console: &m.node.console, API: &m.node.api, Refuses: func() bool { return m.node.currentConfig().RefuseForwarded },
		Restore: m.node.RestoreFlow().Serve,
		Sealing: m.Identity.Sealing, Signer: m.Identity.Signer,
		IdentityKey: func(node string) (*ecdsa.PublicKey, error) { return m.IdentityKey(node, "") },
	}
}
