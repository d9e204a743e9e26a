package node

import (
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Two nodes see one token of a stand-in for a network HSM. It cannot create a transport key, so only its serial number suggests that.
func TestRemovalFromATokenThatTwoNodesMaySee(t *testing.T) {
	t.Parallel()
	const slot = "ca"
	soft := hsmtest.SoftHSM(t, hsmtest.InMemory(t))
	serial := hsmtest.NewToken(t, hsmtest.Start(t, soft), slot).Serial
	hsmtest.NewForeign(t, soft, slot, hsmtest.Code).Make([]byte("root"), "root", 1)
	members := newCluster(t, 2, func(c *Config) {
		network, _ := hsmtest.NewNetwork(t, hsmtest.InMemory(t), soft)
		cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), network)
		faulty.Set(t, hsmtest.Fault{Call: "C_GenerateKeyPair", Do: hsmtest.Return, Value: pkcs11.CKR_FUNCTION_NOT_SUPPORTED})
		c.Modules = append(c.Modules, ModuleConfig{Name: "network", Path: cfg.Path, Env: cfg.Env})
	})

	first := members[0]
	for _, m := range members {
		takeNetworkToken(t, m, slot, serial)
	}

	listed := func(node string) int { return first.State().Keys[slot][node].List().Len() }
	nodetest.Eventually(t, "both nodes list the key", func() bool { return listed("node1") == 1 && listed("node2") == 1 })
	fp := first.Keys.Coverage()[0].Key.Fingerprint
	err := first.Keys.RemoveHere(t.Context(), console, slot, fp, "root")
	if err == nil || !strings.Contains(err.Error(), "the token of node2 has the same serial number and may be the same token") {
		t.Fatalf("without a confirmation: %v", err)
	}

	if err := nodetest.RemoveKey(t.Context(), first.Keys, console, slot, fp, "root"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "neither node lists the key", func() bool { return listed("node1") == 0 && listed("node2") == 0 })
	if v, vanished := first.State().VanishedKey(slot, fp); vanished {
		t.Errorf("the key %s, although a person has removed it", v.Words())
	}
}
