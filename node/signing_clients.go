package node

import (
	"github.com/keyferry/keyferry/node/clients/objects"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// serveClients registers the handlers for PKCS#11 clients.
func (m *Member) serveClients() {
	m.objects = objects.New(m.host, objects.Dependencies{Slots: m.Slots, Keys: m.Keys, Clients: m.Signing, History: m.Issuing,
		Answers: m.Peers.Answers, CatchUp: m.CatchUp, Changed: m.Apps.KeysChanged})
	m.Signing.Temporary = m.objects.Temporary
	m.Signing.Release = m.objects.Release

	cfg := m.node.cfg
	m.OnNodes = onnodes.New(m.host, onnodes.Dependencies{CodesDir: cfg.CodesDir, OwnAddress: cfg.OwnAddress, Sealer: m.node.sealer,
		StartAgent: cfg.StartAgent, Nodes: signing.NodesFor, Get: m.Peers.Get, Answers: m.Peers.Answers, CatchUp: m.CatchUp})
	m.Signing.OnNodes = m.OnNodes

	m.Remote = new(p11client.Mux)
	m.Signing.Handle(m.Remote)
	m.objects.Handle(m.Remote)
}

// FailingOrders returns, by slot, why this node keeps failing to make the changes of PKCS#11 clients on its token.
func (m *Member) FailingOrders() map[string]string { return m.objects.Failures() }
