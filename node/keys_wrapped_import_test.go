package node

import (
	"bytes"
	"crypto"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestWrappedKeyArrives imports a key that OpenSSL has wrapped. node2 gets it automatically, and node3 from the next backup.
func TestWrappedKeyArrives(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	first := members[0]
	ctx := t.Context()
	newSlot(t, members, "ca", model.Generated)
	travellers(t, first, "ca", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}})

	importKey := need(first.ImportKeys.Create(ctx, console, "ca", 0, ""))(t)
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	file := keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), private, crypto.SHA1), Public: public}
	n := issuing.NewKey{Label: "root", Uncertified: true}
	if _, err := members[1].Issuing.UploadWrapped(ctx, console, "ca", n, file); err == nil || !strings.Contains(err.Error(), "another node has created it") {
		t.Errorf("on another node: %v", err)
	}

	newSlot(t, members[:1], "other", model.Generated) // this restarts the module
	made := need(first.Issuing.UploadWrapped(ctx, console, "ca", n, file))(t)

	code := recoveryCode(t, first)
	backup := downloaded(t, first)
	nodetest.CatchUp(t, first, members[2])
	opened := need(members[2].Restores.Open(ctx, console, bytes.NewReader(backup), int64(len(backup)), []byte(code), nil))(t)
	need(restoreKeys(t, members[2], restore.Choice{ID: opened.ID}))(t)

	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" has the key and no other", func() bool {
			keys := m.State().Keys["ca"][m.Name()].List().Map()
			_, has := keys[made.Fingerprint]
			return has && len(keys) == 1
		})
		signs(t, need(m.Slots.Token("ca"))(t), "root")

		if keys := need(m.ImportKeys.List(ctx, "ca"))(t); (len(keys) == 1) != (m == first) {
			t.Errorf("%s has %d import keys", m.Name(), len(keys))
		}
	}
}

// TestWrappedKeyInDomain: the key gets the protection of the domain, and the import key, which could open the file again, is gone.
func TestWrappedKeyInDomain(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	recoveryCode(t, m)
	newDomain(t, m)

	importKey := need(m.ImportKeys.Create(ctx, console, vault, 0, ""))(t)
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	file := keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), private, crypto.SHA1), Public: public}
	made := need(m.Issuing.UploadWrapped(ctx, console, vault, issuing.NewKey{Label: "root"}, file))(t)

	if key := listed(t, tokenIn(t, m, vault), "root"); !key.Protected {
		t.Errorf("the key is not protected: %+v", key)
	}
	if left := need(m.ImportKeys.List(ctx, vault))(t); !importKey.SingleUse || !made.ImportKeyEnded || len(left) > 0 {
		t.Errorf("%+v has left %d import keys", importKey, len(left))
	}

	// A script runs again, with a new import key. It finds the key and leaves out the import, or the import is refused.
	wrapAgain := func() keywrap.WrappedKey {
		next := need(m.ImportKeys.Create(ctx, console, vault, 0, ""))(t)
		return keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(next.PublicKey), private, crypto.SHA1), Public: public}
	}
	if checked := need(m.Issuing.CheckWrapped(ctx, console, vault, wrapAgain()))(t); !checked.ImportKeyEnded {
		t.Errorf("after a check: %+v", checked)
	}
	_, err := m.Issuing.UploadWrapped(ctx, console, vault, issuing.NewKey{Label: "root"}, wrapAgain())
	if acts.ReasonOf(err) != acts.KeyImported || !strings.Contains(err.Error(), "import key was destroyed") {
		t.Errorf("a repeated import: %v", err)
	}
	if left := m.State().ImportKeys; len(left) > 0 {
		t.Errorf("the token still has %+v", left)
	}

	// The file of an AES key is recognized without its import key.
	importKey = need(m.ImportKeys.Create(ctx, console, vault, 0, ""))(t)
	secret, checkValue := wraptest.NewAES(t, 32)
	file = keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), secret, crypto.SHA1), CheckValue: checkValue}
	if made := need(m.Issuing.UploadWrapped(ctx, console, vault, issuing.NewKey{Label: "data"}, file))(t); !made.ImportKeyEnded {
		t.Errorf("the import key has stayed: %+v", made)
	}
	if _, err := m.Issuing.UploadWrapped(ctx, console, vault, issuing.NewKey{Label: "data"}, file); acts.ReasonOf(err) != acts.KeyImported {
		t.Errorf("the same file again: %v", err)
	}
	if _, err := m.Issuing.UploadWrapped(ctx, console, vault, issuing.NewKey{Label: "root"}, file); err == nil || acts.ReasonOf(err) == acts.KeyImported {
		t.Errorf("the same file with the label of another key: %v", err)
	}
}

// The node stops between storing the key and destroying the import key.
func TestImportKeyInDomainEndsAfterACrash(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1, func(c *Config) {
		c.Fault = func(point string) {
			if point == "wrapped import: stored" {
				runtime.Goexit()
			}
		}
	})[0]
	ctx := t.Context()
	recoveryCode(t, m)
	newDomain(t, m)

	used := need(m.ImportKeys.Create(ctx, console, vault, 0, ""))(t)
	unused := need(m.ImportKeys.Create(ctx, console, vault, 0, ""))(t)
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	file := keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(used.PublicKey), private, crypto.SHA1), Public: public}

	var importing sync.WaitGroup
	importing.Go(func() {
		_, err := m.Issuing.UploadWrapped(ctx, console, vault, issuing.NewKey{Label: "root"}, file)
		t.Errorf("the import was not interrupted: %v", err)
	})
	importing.Wait()

	nodetest.Eventually(t, "only the unused import key is left", func() bool {
		left, err := m.ImportKeys.List(ctx, vault)
		return err == nil && len(left) == 1 && left[0].Fingerprint == unused.Fingerprint && len(m.State().ImportKeys) == 1
	})
	if key := listed(t, tokenIn(t, m, vault), "root"); !key.Protected {
		t.Errorf("the key is not protected: %+v", key)
	}
}

func TestImportKeyEndsWithItsSlot(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	m := members[0]
	newSlot(t, members, "ca", model.Generated)
	need(m.ImportKeys.Create(t.Context(), console, "ca", 0, ""))(t)
	if known := m.State().ImportKeys; len(known) != 1 {
		t.Fatalf("the cluster knows %+v", known)
	}

	need(m.Slots.Remove(t.Context(), console, "ca", true))(t)
	if left := m.State().ImportKeys; len(left) > 0 { // a record stays while the token has the import key
		t.Errorf("the token still has %+v", left)
	}
}
