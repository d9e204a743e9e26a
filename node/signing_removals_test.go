package node

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestClientRemovesCertificates(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, objectSlot, model.Manual)
	travellers(t, members[0], objectSlot, model.SyncPolicy{Mode: model.Automatic})
	all := newPKCS11Program(t, members, model.Client{Name: "all", NewKeys: model.UseOther})
	all.finds(members, "none", "")

	t.Run("a removed root is known on all nodes", func(t *testing.T) {
		p := all.in(t)
		key := p.create("chain")
		granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, "chain", "Root", false), "chain", "chain"))
		root := granted(p, p11client.OpStore, storing(certificateFor(t, nil, "Root", "Root", true), "root", "root"))[0]
		granted(p, p11client.OpDestroy, destroying(root))
		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" reports the lost issuer", func() bool {
				h := members[0].State().Keys[objectSlot][m.Name()].List().Get(key.Ref)
				return slices.Equal(h.Entry.LostIssuers(), []string{root.Ref[:model.CertDigestLength]}) && !h.CertsSince.IsZero()
			})
		}
	})

	t.Run("a refused renaming undoes no removal", func(t *testing.T) {
		p := all.in(t)
		key := p.create("bare")
		cert := granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, "bare", "bare", false), "bare", "bare"))[0]
		granted(p, p11client.OpDestroy, destroying(cert))
		denied(p, p11client.Invalid, "needs an ID", p11client.OpRename, renaming(key, "bare", ""))
		p.finds(members, "bare", "private:bare public:bare")
	})
}
