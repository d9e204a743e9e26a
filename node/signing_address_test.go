package node

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A node behind a proxy sends PKCS#11 clients to another address than browsers.
func TestClientAddress(t *testing.T) {
	t.Parallel()
	const address = "direct.example:8443"
	m := newCluster(t, 1, func(c *Config) { c.ClientAddress = address })[0]
	nodetest.Eventually(t, "the cluster knows the address", func() bool { return m.State().Nodes[m.Name()].ClientAddress == address })
	seat := model.Seat{Module: "softhsm2", Serial: "1", Mode: model.Generated, State: model.Active, Receiver: "x"}
	if _, err := m.Cluster.Apply(t.Context(), &commands.PutSeat{Slot: "ca", Seat: seat}, console); err != nil {
		t.Fatal(err)
	}

	added, err := m.Signing.Add(t.Context(), console, signing.NewClient{Name: "app", Slot: "ca", AllKeys: true, PKCS11: true})
	if err != nil {
		t.Fatal(err)
	}
	if code, err := p11client.ParseEnrollmentCode(added.EnrollmentCode); err != nil || code.Address != address {
		t.Errorf("the code leads to %q: %v", code.Address, err)
	}
}
