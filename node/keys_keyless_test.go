package node

import (
	"crypto/elliptic"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// TestKeylessCertificates uses the token of node1 as a trust store.
func TestKeylessCertificates(t *testing.T) {
	t.Parallel()
	var modules []ModuleConfig
	members := newCluster(t, 2, func(c *Config) { modules = append(modules, c.Modules[0]) })
	newSlot(t, members, "trust", model.Manual)
	travellers(t, members[0], "trust", model.SyncPolicy{Mode: model.Automatic})
	program := func(i int) *hsmtest.Foreign {
		return hsmtest.NewForeign(t, hsm.Config{Path: modules[i].Path, Env: modules[i].Env}, "trust", manualCode)
	}

	one := program(0)
	two := program(1)
	anchor := func(name string) hsmtest.Object {
		return hsmtest.NewECPair(t, elliptic.P256()).Certificate(t, name, name)
	}

	becomes := func(label, want string) {
		t.Helper()
		nodetest.Eventually(t, label+" is "+want, func() bool {
			for _, c := range keysync.KeylessCertificates(members[1].State(), "", members[1].Peers.Seen) {
				if c.Label == label {
					return strings.HasPrefix(fmt.Sprintf("%s, %s: %s", c.Nodes["node1"], c.Nodes["node2"], c.Reasons["node2"]), want)
				}
			}
			return false
		})
	}

	onTwo := func(label string) (found hsmtest.Object) {
		for _, o := range two.Objects() {
			if o[pkcs11.CKA_CLASS] == hsmtest.Number(pkcs11.CKO_CERTIFICATE) && o[pkcs11.CKA_LABEL] == label {
				found = o
			}
		}
		return found
	}

	pair := hsmtest.NewECPair(t, elliptic.P256())
	private, _ := pair.Halves("own", "own")
	partner := anchor("partner")
	for _, o := range []hsmtest.Object{
		private.With(pkcs11.CKA_EXTRACTABLE, false),
		pair.Certificate(t, "own", "own"),
		pair.Certificate(t, "old", "old"),
		partner,
	} {
		one.Create(o)
	}

	becomes("partner", "present, missing: the slot is not set to copy")
	becomes("old", "present, missing: it is from a key of this slot")
	if list := keysync.KeylessCertificates(members[1].State(), "trust", members[1].Peers.Seen); len(list) != 2 ||
		list[1].Subject != "CN=test" || onTwo("partner") != nil {
		t.Fatalf("by default: %+v; on node2: %v", list, onTwo("partner") != nil)
	}
	if err := members[1].Peers.Get(t.Context(), "node1", keysync.CertificatesPath+"trust", func(io.Reader) error { return nil }); err == nil {
		t.Error("node1 sends certificates against the policy")
	}

	one.DeleteClass([]byte("own"), pkcs11.CKO_PRIVATE_KEY)
	travellers(t, members[0], "trust", model.SyncPolicy{Mode: model.Automatic, Certificates: true})
	becomes("partner", "present, present")
	becomes("own", "present, missing: it is from a key of this slot")
	if got := onTwo("partner"); got[pkcs11.CKA_VALUE] != partner[pkcs11.CKA_VALUE] || got[pkcs11.CKA_ID] != "partner" {
		t.Errorf("node2 has %v", got)
	}

	two.Delete([]byte("partner"))
	becomes("partner", "present, removed")
	one.Create(anchor("later"))
	becomes("later", "present, present")

	var takes []string
	for _, e := range members[1].State().Audit {
		if e.Act == "certs.take" && e.Detail != "" {
			takes = append(takes, e.Detail)
		}
	}

	if len(takes) != 2 || !strings.Contains(takes[0], keyforms.Digest([]byte(partner[pkcs11.CKA_VALUE]))) {
		t.Errorf("each copy must be in the audit trail once, with its digest: %q", takes)
	}

	for _, label := range []string{"partner", "old", "own"} {
		if onTwo(label) != nil {
			t.Errorf("%s is on node2", label)
		}
	}
}
