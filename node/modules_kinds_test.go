package node

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// limitedDevice is a stand-in that no profile knows.
func limitedDevice(limits string) hsmtest.Device {
	return hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel Example\n" + limits}
}

// onLimitedDevice returns the nodes of rigSlot, which copies keys automatically. The last one has SoftHSM, and the others all see one token of a device.
func onLimitedDevice(t *testing.T, device hsmtest.Device, count int, more ...func(*Config)) (nodes []rigNode) {
	t.Helper()
	cfg, token := device.Start(t, t.TempDir(), rigSlot)
	members := newCluster(t, count, append(more, func(c *Config) {
		c.Modules = append(c.Modules, ModuleConfig{Name: device.Name, Path: cfg.Path, Env: cfg.Env})
	})...)

	for i, m := range members {
		n := slots.NewSlot{Label: rigSlot, Module: device.Name, Serial: token.Serial, Mode: model.Manual, Code: []byte(device.Code)}
		if i == count-1 {
			n = slots.NewSlot{Label: rigSlot, Module: "softhsm", Mode: model.Manual, Code: []byte(manualCode)}
		}
		nodetest.CatchUp(t, members[max(i-1, 0)], m)
		if err := m.Slots.Create(t.Context(), console, n); err != nil {
			t.Fatal(err)
		}
		m.Modules.Test(t.Context())
		nodetest.Eventually(t, "the result of the self-test is reported", func() bool {
			return m.State().Slots[rigSlot].Seats[m.Name()].Sends != coverage.Untested
		})
		allowSoftware(t, m, rigSlot)
		nodes = append(nodes, rigNode{Member: m})
	}

	travellers(t, members[0], rigSlot, model.SyncPolicy{Mode: model.Automatic})
	return nodes
}

// hasCertificate waits until a node has a certificate for the key, and checks whether that is on its token.
func (k rigKey) hasCertificate(t *testing.T, m rigNode, pem string, onToken bool) {
	t.Helper()
	var status issuing.Status
	nodetest.Eventually(t, m.Name()+" has the certificate", func() bool {
		status, _ = m.Issuing.Status(t.Context(), rigSlot, string(k)) // it fails until the key is there
		return len(status.Chain) == 1 && status.Chain[0].PEM == pem
	})
	if status.NotOnToken == onToken {
		t.Errorf("%s says that the certificate is not on the token: %v", m.Name(), status.NotOnToken)
	}
}

func TestTokenWithoutCertificates(t *testing.T) {
	t.Parallel()
	nodes := onLimitedDevice(t, limitedDevice("no-certificates\n"), 2)
	device := nodes[0]
	soft := nodes[1]

	leaving := createRigKey(t, device, issuing.NewKey{Label: "leaving"})
	first := leaving.selfSign(t, device)
	leaving.hasCertificate(t, device, first, false)
	leaving.hasCertificate(t, soft, first, true)

	coming := createRigKey(t, soft, issuing.NewKey{Label: "coming"})
	second := coming.selfSign(t, soft)
	coming.hasCertificate(t, device, second, false)
	waitFor(t, soft.Member, "coming", device.Name(), coverage.Present)
	waitFor(t, soft.Member, "leaving", soft.Name(), coverage.Present)

	travellers(t, device.Member, rigSlot, model.SyncPolicy{Mode: model.ByHand})
	if !restores(t, device, recoveryCode(t, device.Member), coming) {
		t.Fatal("the backup has no keys")
	}
	coming.hasCertificate(t, device, second, false)
}

// Each node of such a token keeps its own certificates, so they are copied between nodes that otherwise need no copies.
func TestSharedTokenWithoutCertificates(t *testing.T) {
	t.Parallel()
	nodes := onLimitedDevice(t, limitedDevice("no-certificates\n"), 3)
	key := createRigKey(t, nodes[0], issuing.NewKey{Label: "root"})
	waitFor(t, nodes[0].Member, "root", nodes[2].Name(), coverage.Present)
	if err := nodes[1].node.modules[1].Restart(t.Context()); err != nil { // the SoftHSM behind the stand-in may have missed the key
		t.Fatal(err)
	}

	pem := key.selfSign(t, nodes[0])
	key.hasCertificate(t, nodes[1], pem, false)
	key.hasCertificate(t, nodes[2], pem, true)
	for _, m := range nodes {
		waitFor(t, nodes[0].Member, "root", m.Name(), coverage.Present)
	}
	if same := coverage.SameToken(nodes[0].State().Slots[rigSlot], "node1"); !slices.Equal(same, []string{"node2"}) {
		t.Errorf("the test shows nothing: node1 shares its token with %v", same)
	}
}

// TestKindThatFails has a token that unwraps no EC keys until its administrator allows it.
func TestKindThatFails(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	clock := func(c *Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}
	limited := limitedDevice("refuses C_UnwrapKey/3 100=3\n")
	nodes := onLimitedDevice(t, limited, 2, clock)
	device := nodes[0]
	soft := nodes[1]

	offer := need(device.Issuing.Offer(t.Context(), rigSlot))(t)
	if !strings.Contains(offer.WarningFor(""), "from C_UnwrapKey") || offer.WarningFor("rsa-4096") != "" {
		t.Errorf("the offer: %+v", offer.Types)
	}

	createRigKey(t, soft, issuing.NewKey{Label: "refused"})
	createRigKey(t, soft, issuing.NewKey{Label: "other", Type: "aes-256"})
	waitFor(t, soft.Member, "other", device.Name(), coverage.Present)
	nodetest.Eventually(t, "the key is no longer sent, and coverage says why", func() bool {
		return slices.ContainsFunc(soft.Keys.Coverage(), func(k coverage.KeyCoverage) bool {
			if strings.Contains(k.Reasons[device.Name()], "tried again at") && ahead.CompareAndSwap(0, int64(coverage.RetryFirst)) {
				soft.Sync.Nudge()
			}
			return k.Ways[device.Name()] == coverage.WayBlocked && strings.Contains(k.Reasons[device.Name()], "failed its self-test for importing EC P-256")
		})
	})

	travellers(t, device.Member, rigSlot, model.SyncPolicy{Mode: model.ByHand})
	made := need(device.Issuing.Create(t.Context(), console, rigSlot, issuing.NewKey{Label: "unsaved"}))(t)
	if made.Warning != offer.WarningFor("") {
		t.Errorf("the warning of the new key: %q", made.Warning)
	}

	recoveryCode(t, device.Member)
	manifest, file, err := device.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}

	file.Close()
	if len(manifest.LeftOut) != 1 || !strings.Contains(manifest.LeftOut[0].Why, "did not open it again (CKR_ATTRIBUTE_TYPE_INVALID from C_UnwrapKey)") {
		t.Errorf("left out: %+v", manifest.LeftOut)
	}

	nodetest.Eventually(t, "the cluster knows that the backup lacks the key", func() bool {
		return device.State().BackupRefused(rigSlot, device.Name(), made.Fingerprint)
	})

	for _, k := range catalog.OfSlot(device.State(), rigSlot) {
		if k.Label == "unsaved" && k.Cause != catalog.Refused {
			t.Errorf("%+v", k)
		}
	}

	writePolicy(t, device.Member, limited.Without("refuses"))
	if v := need(device.Modules.TestSlot(t.Context(), console, rigSlot))(t); hsm.Travels(v.Abilities, hsm.OnlyReceive) != "" {
		t.Fatalf("%+v", v)
	}
	ahead.Add(int64(2 * coverage.RetryFirst))
	travellers(t, device.Member, rigSlot, model.SyncPolicy{Mode: model.Automatic})
	waitFor(t, soft.Member, "refused", device.Name(), coverage.Present)
}
