package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A token that is restored from an old copy takes the current names of its keys. A program that changes a name back is still followed.
func TestOldCopyOfATokenFollows(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	first := r.members[0]
	fp := r.make("old")[0]
	travellers(t, first, "zones", model.SyncPolicy{Mode: model.Automatic}) // deletions need not follow

	// awaitName waits until all nodes have a label for the key, and node1 has another mark on its token than before.
	mark := func() string {
		m, _ := store.Get[struct{ Text, Next string }](first.node.store, store.Marks, "zones") // there may be none yet
		if m.Next != "" {
			return ""
		}
		return m.Text
	}
	awaitName := func(label, before string) {
		t.Helper()
		nodetest.Eventually(t, "all nodes call the key "+label, func() bool {
			held := r.state().Keys["zones"]
			now := mark()
			return held["node1"].List().Get(fp).Label == label && held["node2"].List().Get(fp).Label == label && now != "" && now != before
		})
	}

	copied := r.copied(t)
	before := mark()
	if err := first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{Label: "new"}); err != nil {
		t.Fatal(err)
	}
	awaitName("new", before)

	before = mark()
	r.exchange(t, copied)
	awaitName("new", before)

	nodetest.Settle(t, r.members...)
	before = mark()
	if err := first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{Label: "old"}); err != nil {
		t.Fatal(err)
	}
	awaitName("old", before)
}

// An old copy is recognized as soon as the cluster knows a new name, whether the node has renamed the key or has followed another node.
func TestOldCopyRightAfterARename(t *testing.T) {
	t.Parallel()
	for renamer, name := range []string{"renamed here", "renamed on another node"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRetiring(t, 2)
			fp := r.make("old")[0]
			renamed := func() bool {
				held := r.state().Keys["zones"]
				return held["node1"].List().Get(fp).Label == "new" && held["node2"].List().Get(fp).Label == "new"
			}

			nodetest.Settle(t, r.members...) // node2 may not have applied its own report yet
			copied := r.copied(t)
			err := r.members[renamer].Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{Label: "new"})
			if err != nil {
				t.Fatal(err)
			}
			nodetest.Eventually(t, "both nodes have reported the new name", renamed)

			r.exchange(t, copied)
			nodetest.Eventually(t, "node1 has read the old copy", func() bool { return r.members[0].Keys.Look(t.Context(), "zones") == nil })
			nodetest.Settle(t, r.members...)
			nodetest.Eventually(t, "both nodes have the new name again", renamed)
		})
	}
}

// A program renames a key, and a stand-in makes the new mark fail. After one crash or device error, the node still marks the token
// first. If the mark keeps failing, the node reports the name without it.
func TestRenameWhoseMarkFails(t *testing.T) {
	t.Parallel()
	var soft hsm.Config
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, func(c *Config) {
		if c.Name == "node1" {
			soft = hsm.Config{Path: c.Modules[0].Path, Env: c.Modules[0].Env}
		}
		misbehaving(t, "node1", &faulty)(c)
	})

	first := members[0]
	newSlot(t, members, "zones", model.Manual)
	travellers(t, first, "zones", model.SyncPolicy{Mode: model.Automatic})
	key := newKey(t, first, "zones", ecKey("old"))
	travelled(t, members, "zones", 1)
	program := hsmtest.NewForeign(t, soft, "zones", manualCode)

	rename := func(label string, fault hsmtest.Fault) (mark string) {
		t.Helper()
		faulty.Set(t, fault)
		program.Relabel(key.ID, label)
		nodetest.Eventually(t, "node1 reports the name "+label, func() bool {
			return first.State().Keys["zones"]["node1"].List().Get(keyforms.Fingerprint(key)).Label == label
		})
		return need(store.Get[struct{ Text string }](first.node.store, store.Marks, "zones"))(t).Text
	}

	mark := rename("after a crash", hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Crash, Once: true})
	if mark == "" || !faulty.Happened() {
		t.Errorf("the name was reported with the mark %q, and the module has crashed: %t", mark, faulty.Happened())
	}

	before := mark
	mark = rename("after a device error", hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR, Once: true})
	if mark == before {
		t.Error("after one device error, the name was reported without a new mark")
	}

	refused := rename("after a refusal", hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_ATTRIBUTE_READ_ONLY})
	crashed := rename("after many crashes", hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Crash})
	if refused != mark || crashed != mark {
		t.Errorf("the token has kept the mark %q, but the node expects %q after a refusal, and %q after many crashes", mark, refused, crashed)
	}

	rename("on a full HSM", hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_MEMORY})
	if !need(store.Get[struct{ Due bool }](first.node.store, store.Marks, "zones"))(t).Due {
		t.Error("no mark is due after a rename on a full HSM")
	}
}

// A program renames one key and deletes another, while a stand-in for a full disk refuses the record of marks. The loss is reported at
// once. The new name waits for its mark only if another node could follow it.
func TestLossIsReportedWithoutAMark(t *testing.T) {
	t.Parallel()
	for nodes, meanwhile := range map[int]string{1: "new", 2: "old"} {
		t.Run(fmt.Sprintf("%d tokens", nodes), func(t *testing.T) {
			t.Parallel()
			var full atomic.Bool
			var soft hsm.Config
			members := newCluster(t, nodes, func(c *Config) {
				if c.Name != "node1" {
					return
				}

				soft = hsm.Config{Path: c.Modules[0].Path, Env: c.Modules[0].Env}
				c.Write = func(place string, write func() error) error {
					if full.Load() && place == "store: marks" {
						return syscall.ENOSPC
					}
					return write()
				}
			})

			first := members[0]
			newSlot(t, members, "zones", model.Manual)
			renamed := newKey(t, first, "zones", ecKey("old"))
			lost := newKey(t, first, "zones", ecKey("lost"))
			label := func(k hsm.Key) string {
				return first.State().Keys["zones"]["node1"].List().Get(keyforms.Fingerprint(k)).Label
			}
			nodetest.Eventually(t, "node1 lists both keys", func() bool { return label(renamed) == "old" && label(lost) == "lost" })

			full.Store(true)
			program := hsmtest.NewForeign(t, soft, "zones", manualCode)
			program.Relabel(renamed.ID, "new")
			program.Delete(lost.ID)
			nodetest.Eventually(t, "node1 reports the loss", func() bool { return label(lost) == "" })
			if label(renamed) != meanwhile {
				t.Errorf("with a full disk, the key is listed as %q", label(renamed))
			}

			full.Store(false)
			nodetest.Eventually(t, "node1 reports the new name", func() bool { return label(renamed) == "new" })
		})
	}
}

// A key is renamed while its slot has one token. That token gets its mark when another node could follow it.
func TestRenameOnTheOnlyTokenIsMarkedLater(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	first := members[0]
	newSlot(t, members[:1], "zones", model.Manual)
	fp := keyforms.Fingerprint(newKey(t, first, "zones", ecKey("old")))
	err := errors.Join(first.Keys.Look(t.Context(), "zones"), first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{Label: "new"}))
	if err != nil {
		t.Fatal(err)
	}

	type mark struct {
		Text string
		Due  bool
	}
	stored := func() mark { return need(store.Get[mark](first.node.store, store.Marks, "zones"))(t) }
	if stored() != (mark{Due: true}) {
		t.Fatalf("the only token has the record %+v", stored())
	}

	newSlot(t, members[1:], "zones", model.Manual)
	nodetest.Eventually(t, "node1 has marked its token", func() bool { return stored().Text != "" && !stored().Due })
}

// A stand-in crashes while the node writes a mark that has been due since a rename.
func TestDueMarkOutlastsACrash(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, misbehaving(t, "node1", &faulty))
	first := members[0]
	newSlot(t, members[:1], "zones", model.Manual)
	fp := keyforms.Fingerprint(newKey(t, first, "zones", ecKey("old")))
	err := errors.Join(first.Keys.Look(t.Context(), "zones"), first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{Label: "new"}))
	if err != nil {
		t.Fatal(err)
	}

	faulty.Set(t, hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Crash, Once: true})
	newSlot(t, members[1:], "zones", model.Manual)
	nodetest.Eventually(t, "the module has crashed", faulty.Happened)
	nodetest.Eventually(t, "node1 has read its token again", func() bool { return first.Keys.Look(t.Context(), "zones") == nil })

	mark := need(store.Get[struct {
		Text string
		Due  bool
	}](first.node.store, store.Marks, "zones"))(t)
	if mark.Text == "" && !mark.Due {
		t.Error("the token has no mark, and none is due")
	}
}

// When a rename or a removal returns, the cluster knows its result, even if the request was canceled right after the token was changed.
func TestChangesAreReportedAtOnce(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	m := members[0]
	newSlot(t, members, "demo", model.Manual)
	fp := keyforms.Fingerprint(newKey(t, m, "demo", ecKey("old")))
	if err := m.Keys.Look(t.Context(), "demo"); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m.Keys.Changed = func(string, string) { cancel() }
	err := m.Keys.Rename(ctx, console, "demo", fp, inventory.NewNames{Label: "new"})
	if label := m.State().Keys["demo"]["node1"].List().Get(fp).Label; err != nil || ctx.Err() == nil || label != "new" {
		t.Fatalf("after a canceled rename, the key is called %q: %v", label, err)
	}

	err = nodetest.RemoveKey(t.Context(), m.Keys, console, "demo", fp, "new")
	if listed := m.State().Keys["demo"]["node1"].List().Has(fp); err != nil || listed {
		t.Errorf("after its removal, the key is listed: %t, %v", listed, err)
	}
}
