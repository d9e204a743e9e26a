package node

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// TestTransportKeyRemoved has another program remove the key that receives packages, as "ods-hsmutil purge" does, or a half of
// it. The node makes another one at once, and keys get there; while it cannot, coverage says why.
func TestTransportKeyRemoved(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	var module ModuleConfig
	members := newCluster(t, 2, misbehaving(t, "node2", &faulty), func(c *Config) { module = c.Modules[0] })
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	other := hsmtest.NewForeign(t, hsm.Config{Path: module.Path, Env: module.Env}, "demo", manualCode)
	transport := []byte(identity.TransportID + "/node2")
	stated := func() string { return members[0].State().Slots["demo"].Seats["node2"].Receiver }

	travels := func(what string) {
		t.Helper()
		began := time.Now()
		newKey(t, members[0], "demo", ecKey(what))
		waitFor(t, members[0], what, "node2", coverage.Present)
		t.Logf("%s: the next key was there after %v", what, time.Since(began))
	}

	travels("before")
	other.DeleteClass(transport, pkcs11.CKO_PUBLIC_KEY) // the private key is of use without it
	travels("without its public key")
	for what, remove := range map[string]func(){
		"without its private key": func() { other.DeleteClass(transport, pkcs11.CKO_PRIVATE_KEY) },
		"purged":                  func() { other.Delete(transport) },
	} {
		before := stated()
		began := time.Now()
		remove()
		nodetest.Eventually(t, what+": node2 states another key", func() bool { return stated() != before })
		if took := time.Since(began); took > 20*time.Second { // seconds, on a machine that has time
			t.Errorf("%s: that took %v", what, took)
		}
		travels(what)
	}

	faulty.Set(t, hsmtest.Fault{Call: "C_GenerateKeyPair", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_MEMORY})
	other.Delete(transport)
	newKey(t, members[0], "demo", ecKey("waits"))
	nodetest.Eventually(t, "coverage says why the key does not get there", func() bool {
		for _, k := range members[0].Keys.Coverage() {
			if why := k.Reasons["node2"]; k.Key.Label == "waits" && strings.Contains(why, "cannot receive packages") && strings.Contains(why, "CKR_DEVICE_MEMORY") {
				return true
			}
		}
		return false
	})

	faulty.Set(t)
	members[1].Slots.LostReceiver("demo") // instead of a minute's wait
	waitFor(t, members[0], "waits", "node2", coverage.Present)
	if why := members[0].State().Slots["demo"].Seats["node2"].Reason; why != "" {
		t.Errorf("the slot still says %q", why)
	}
}
