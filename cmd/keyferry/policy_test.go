package main

import (
	"crypto/elliptic"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/miekg/pkcs11"
)

// policyByCommand sees at the console what a policy would move, sets it, and releases what waits.
func policyByCommand(t *testing.T, d *testDemo) {
	was := asJSON[keysync.SlotSync](t, d, 1, "slots", "sync", demoCA)
	d.must(t, 0, "", "slots", "sync", demoCA, "--sync", "manual", "--nodes", "all", "--types", "all", "--most", "0", "--ready", "0")
	foreign{d, 0}.makeKey(t, "waits", "f7")
	d.waitCoverage(t, 0, "waits", coverage.Missing, "node2", "node3")
	d.settle(t, "node2 knows the key", func() bool {
		f := asJSON[keysync.Foresight](t, d, 1, "slots", "sync", demoCA, "--sync", "approval", "--nodes", "node1,node2", "--dry-run")
		for _, w := range f.Ways {
			if w.Key.Label == "waits" && w.Node == "node2" && w.Now == coverage.WayByHand && w.Then == coverage.WayReleases && w.From == "node1" {
				return f.Then[keysync.WayOutside] > 0
			}
		}
		return false
	})
	if out := d.must(t, 1, "", "slots", "sync", demoCA, "--sync", "automatic", "--dry-run"); !strings.Contains(out, "Nothing was changed") ||
		!strings.Contains(out, "waits") {
		t.Errorf("dry run:\n%s", out)
	}
	p := asJSON[keysync.SlotSync](t, d, 1, "slots", "sync", demoCA, "--sync", "approval", "--nodes", "node1,node2", "--ready", "2")
	if p.Mode != model.OnApproval || len(p.Nodes) != 2 || p.Ready != 2 || !strings.HasPrefix(p.By, "console/") {
		t.Errorf("set: %+v", p)
	}
	if out := d.must(t, 1, "", "slots", "sync", demoCA); !strings.Contains(out, "node1, node2") || !strings.Contains(out, "after release by a person") {
		t.Errorf("shown:\n%s", out)
	}
	for words, args := range map[string][]string{
		"--sync must be one of":    {"--sync", "sometimes"},
		"is not a node":            {"--nodes", "node1,node9"},
		"between 0 and":            {"--most", "-1"},
		"could never be ready":     {"--ready", "3"},
		"in the meantime":          {"--most", "5", "--replaces", strconv.FormatUint(was.Version+1_000_000, 10)},
		"only where they are":      {"--sync", "manual", "--non-extractable"},
		"switch them off":          {"--sync", "manual", "--data", "on"},
		"--data must be on or off": {"--data", "perhaps"},
		"kind of keys":             {"--types", "DSA"},
		"invalid argument \"a\"":   {"--ready", "a"},
	} {
		d.says(t, 1, words, "", append([]string{"slots", "sync", demoCA}, args...)...)
	}
	d.says(t, 1, "no slot", "", "slots", "sync", "nowhere")
	d.says(t, 1, "not \"soon\"", "", "slots", "create", "other", "--sync", "soon", "--node", "node2")

	d.settle(t, "the key waits to be released", func() bool { return strings.Contains(d.must(t, 0, "", "sync", "waiting"), "waits") })
	d.says(t, 0, "name the keys", "", "sync", "release", "--slot", demoCA)
	d.says(t, 0, "for node \"node3\"", "", "sync", "release", "--slot", demoCA, "--all", "--to", "node3")
	d.says(t, 0, "no key \"nothing\"", "", "sync", "release", "--slot", demoCA, "--key", "nothing")
	d.says(t, 0, "nothing was restored", "", "keys", "restore", demoCA, "waits")
	if out := d.must(t, 0, "", "sync", "release", "--slot", demoCA, "--key", "waits"); !strings.Contains(out, "1 key of slot demo-ca released for node2") {
		t.Errorf("released: %s", out)
	}
	d.waitCoverage(t, 0, "waits", coverage.Present, "node1", "node2")
	d.waitCoverage(t, 0, "waits", coverage.LeftOut, "node3")

	foreign{d, 1}.pkcs11Tool(t, "--delete-object", "--type", "privkey", "--id", "f7")
	foreign{d, 1}.pkcs11Tool(t, "--delete-object", "--type", "pubkey", "--id", "f7")
	d.settle(t, "node1 knows that the key was removed", func() bool {
		return strings.Contains(d.must(t, 0, "", "sync", "waiting", "--slot", demoCA), "to be restored")
	})
	d.says(t, 0, "waits only for node2", "", "keys", "restore", demoCA, "f7", "--to", "node3")
	d.must(t, 0, "", "keys", "restore", demoCA, "f7", "--to", "node2")
	d.waitCoverage(t, 1, "waits", coverage.Present, "node1", "node2")
	d.must(t, 0, "", "slots", "sync", demoCA, "--sync", was.Mode, "--nodes", "all", "--ready", "0")
	dataByCommand(t, d)
}

// dataByCommand has a data object travel that another program keeps beside the keys.
func dataByCommand(t *testing.T, d *testDemo) {
	value := filepath.Join(t.TempDir(), "value")
	if err := os.WriteFile(value, []byte("20 %"), 0o600); err != nil {
		t.Fatal(err)
	}
	foreign{d, 0}.pkcs11Tool(t, "--write-object", value, "--type", "data", "--application-label", "shop", "--label", "tax")
	foreign{d, 0}.pkcs11Tool(t, "--write-object", value, "--type", "data", "--application-label", "shop", "--label", "password", "--private")
	anchor := hsmtest.NewECPair(t, elliptic.P256()).Certificate(t, "", "")[pkcs11.CKA_VALUE]
	if err := os.WriteFile(value, []byte(anchor), 0o600); err != nil {
		t.Fatal(err)
	}
	foreign{d, 0}.pkcs11Tool(t, "--write-object", value, "--type", "cert", "--id", "a0a1a2", "--label", "partner")
	p := asJSON[keysync.SlotSync](t, d, 0, "slots", "sync", demoCA, "--sync", "automatic", "--types", "Ed25519", "--data", "on", "--certificates", "on") // of which there is no key
	if !p.Data || !p.Certificates {
		t.Errorf("set: %+v", p)
	}
	d.settle(t, "the data object is everywhere", func() bool {
		p := asJSON[keysync.SlotSync](t, d, 1, "slots", "sync", demoCA)
		return len(p.Objects) == 1 && p.Objects[0].Nodes["node1"] == coverage.Present && p.Objects[0].Nodes["node2"] == coverage.Present &&
			p.Objects[0].Nodes["node3"] == coverage.Present
	})
	if out := string(foreign{d, 1}.pkcs11Tool(t, "--read-object", "--type", "data", "--application-label", "shop", "--label",
		"tax")); !strings.Contains(out, "20 %") {
		t.Errorf("node2 has %q", out)
	}
	if out := string(foreign{d, 1}.pkcs11Tool(t, "--list-objects", "--type", "data")); strings.Contains(out, "password") {
		t.Errorf("a private data object has travelled:\n%s", out)
	}
	d.settle(t, "the certificate without a key is everywhere", func() bool {
		return slices.ContainsFunc(asJSON[[]keysync.KeylessCertificate](t, d, 1, "keys", "list", "--certificates"), func(c keysync.KeylessCertificate) bool {
			return c.Label == "partner" && len(c.Holders()) == 3
		})
	})
	d.must(t, 0, "", "slots", "sync", demoCA, "--sync", "manual", "--types", "all", "--data", "off", "--certificates", "off")
}
