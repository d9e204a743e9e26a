package node

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/node/inventory"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A key has the ID of a lost key, whose certificate is still there. The key can get its own certificate. When it gets another ID, the
// other certificate stays on all nodes, and no key is given that ID.
func TestCertificateOfALostKeyStays(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	first := r.members[0]
	id := []byte("lost")
	stray := certificateFor(t, nil, "lost", "CA", false)
	r.program.Make(id, "successor", 1)
	r.program.Certify(id, stray)
	fp := r.everywhere("successor")[0]

	// idsOn returns the IDs under which a node has the certificate.
	idsOn := func(m *Member) (ids []string) {
		for _, c := range need(m.Sync.Here(t.Context(), "zones"))(t).Certificates {
			if bytes.Equal(c.DER, stray) {
				ids = append(ids, string(c.ID))
			}
		}
		return ids
	}
	nodetest.Eventually(t, "node2 has the certificate", func() bool { return len(idsOn(r.members[1])) == 1 })

	order := issuing.Order{Wanted: issuing.Wanted{Use: issuing.ForCA, Name: "Example Root CA"}}
	nodetest.Eventually(t, "node2 has reported it", func() bool { return r.state().Keys["zones"]["node2"].List().Get(fp).Certificates == 1 })
	if _, err := first.Issuing.Certify(t.Context(), console, "zones", fp, order); err != nil {
		t.Fatalf("the key's first certificate: %v", err)
	}

	if err := first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{ID: "02"}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 has followed", func() bool { return r.state().Keys["zones"]["node2"].List().Get(fp).ID == "02" })
	r.everywhere("successor")
	nodetest.Settle(t, r.members...)
	for _, m := range r.members {
		if ids := idsOn(m); !slices.Equal(ids, []string{"lost"}) {
			t.Errorf("%s has the certificate under the IDs %q", m.Name(), ids)
		}
	}

	err := first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{ID: hex.EncodeToString(id)})
	if !inventory.AboutID(err) {
		t.Errorf("a rename to the certificate's ID: %v", err)
	}

	_, err = first.Issuing.Create(t.Context(), console, "zones", issuing.NewKey{Label: "new", ID: hex.EncodeToString(id)})
	if !errors.Is(err, issuing.ErrID) {
		t.Errorf("a new key with the certificate's ID: %v", err)
	}
}
