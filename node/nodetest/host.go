// Package nodetest provides helpers for testing the parts of a node without an HSM.
package nodetest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"log/slog"
	"math/big"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

// Console is root at the console of the node.
var Console = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})

// Host returns node1, the only node of a real cluster. Its acts are recorded as on any node.
func Host(t testing.TB) *acts.Host {
	t.Helper()
	return HostAt(t, model.Protocol)
}

// HostAt is Host for a cluster that speaks a protocol, as during an upgrade.
func HostAt(t testing.TB, protocol int) *acts.Host {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	s, err := store.Open(t.TempDir(), nil)
	must(err)
	s.NoSync()
	c, err := cluster.Open(cluster.Config{Dir: t.TempDir(), Log: log})
	must(err)
	_, transport := raft.NewInmemTransport("node1")
	must(c.Start(cluster.Network{Node: "node1", Transport: transport, Forward: noForwarder{}}, true))
	var tasks sync.WaitGroup
	h := acts.NewHost(acts.Host{Node: "node1", Cluster: c, Store: s, Log: log, Now: time.Now, Fault: func(string) {},
		Write: func(_ string, write func() error) error { return write() }, Removed: func() time.Time { return time.Time{} },
		Member: func() error { return nil }, Go: tasks.Go})
	t.Cleanup(func() {
		h.Jobs.Close()
		tasks.Wait()
		h.Jobs.Close() // the tasks may have started more
		c.Close()
		s.Close()
	})

	cert := certificate(t)
	node := model.Node{Name: "node1", Serial: "1", PeerAddress: "node1:7443", WebURL: "https://node1:8443",
		Protocol: protocol, Identity: cert.Raw, Key: model.KeyHash(cert)}
	_, err = c.Apply(t.Context(), &commands.CreateCluster{ID: model.NewID(), Name: "Test", Owner: cert.Raw, Node: node}, h.Self())
	must(err)
	return h
}

// Run runs a loop of a part until the test ends.
func Run(t testing.TB, loop func(context.Context)) {
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { loop(ctx); close(done) }()
	t.Cleanup(func() {
		stop()
		<-done
	})
}

func certificate(t testing.TB) *x509.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "node1"}, NotAfter: time.Now().AddDate(10, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}

	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

// noForwarder is a forwarder that reaches no other node.
type noForwarder struct{}

func (noForwarder) Forward(context.Context, string, cluster.Request) (cluster.Answer, error) {
	return cluster.Answer{}, errors.New("there is no other node")
}

// Eventually waits until f returns true, for a minute at most.
func Eventually(t testing.TB, what string, f func() bool) {
	t.Helper()
	await.Until(t, time.Minute, what, f)
}
