package hsm_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// largeKeys are enough key pairs for the worker to consult the files of a token.
const largeKeys = 130

// largeSoftToken returns a token that another program has filled, behind a faulty module.
func largeSoftToken(t *testing.T) (*hsm.Token, *hsmtest.Foreign, *hsmtest.Faulty) {
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, dir)
	config, faulty := hsmtest.NewFaulty(t, t.TempDir(), soft)
	named := filepath.Join(dir, "faulty-softhsm.so") // SoftHSM is recognized by its name
	if err := os.Symlink(config.Path, named); err != nil {
		t.Fatal(err)
	}

	config.Path = named
	token := hsmtest.NewToken(t, hsmtest.Start(t, config), "large")
	other := hsmtest.NewForeign(t, soft, "large", hsmtest.Code)
	other.Make([]byte("old"), "old", largeKeys)
	return token, other, faulty
}

// The files of a large token save searches and comparisons, and hide no change. The faulty module only shows which calls are made.
func TestFilesOfLargeToken(t *testing.T) {
	t.Parallel()
	token, other, faulty := largeSoftToken(t)

	look := func(depth hsm.Depth) hsm.Objects {
		t.Helper()
		o, err := token.Scan(t.Context(), 0, depth)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}

	find := func(o hsm.Objects, id []byte) hsm.Key {
		t.Helper()
		i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return string(k.ID) == string(id) })
		if i < 0 {
			t.Fatalf("no key has the ID %q", id)
		}
		return o.Keys[i]
	}

	look(hsm.ScanAll)
	look(hsm.ScanAll)

	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjectsInit", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	if o, err := token.ScanWithin(t.Context(), 0, hsm.ScanAll, time.Nanosecond); err != nil || o.More || len(o.Keys) != largeKeys {
		t.Fatalf("no file changed, but the token is searched or compared: %d keys, more: %v, %v", len(o.Keys), o.More, err)
	}
	if _, err := token.Scan(t.Context(), 0, hsm.ScanNames); err == nil {
		t.Error("the periodic look relies on the files")
	}

	other.Make([]byte("new"), "new", 1)
	if _, err := token.Scan(t.Context(), 0, hsm.ScanAll); err == nil {
		t.Error("a new file causes no search")
	}

	faulty.Set(t)
	if o, err := token.ScanWithin(t.Context(), 0, hsm.ScanAll, time.Nanosecond); err != nil || o.More || !hasLabel(o, "new") {
		t.Errorf("after a failed search the new key is missing, or old keys are compared for it: more: %v, %v", o.More, err)
	}

	for n, label := range []string{"one", "two", "six", "ten"} { // at once, and with files of the same size
		other.Relabel(oldID(7), label)
		other.Relabel(oldID(20+n), label+"!")
		look(hsm.ScanFound) // it sees the files change, and compares no old key
		if o := look(hsm.ScanAll); find(o, oldID(7)).Label != label || !hasLabel(o, label+"!") {
			t.Errorf("the label %q is not noticed", label)
		}
	}
	other.Delete(oldID(8))
	if o := look(hsm.ScanAll); len(o.Keys) != largeKeys {
		t.Errorf("%d keys after a deletion", len(o.Keys))
	}

	other.AllowDerive(oldID(9))
	key := find(look(hsm.ScanFound), oldID(9))
	if o, err := token.Reread(t.Context(), []hsm.Ref{key.Ref}); err != nil || find(o, oldID(9)).Usage&hsm.UseDerive == 0 {
		t.Errorf("a new usage is not read: %v", err)
	}

	fresh := func() hsm.Objects {
		t.Helper()
		o, err := token.Objects(t.Context(), 0, true)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}

	fresh()
	for n := range 3 {
		id := []byte{'n', byte(n)}
		other.Make(id, "newer", 1)
		fresh()
		other.AllowDerive(oldID(30 + n))
		other.AllowDerive(id)
		for range n { // looks that see the files change, and read no usage
			look(hsm.ScanFound)
		}
		if o := fresh(); find(o, oldID(30+n)).Usage&find(o, id).Usage&hsm.UseDerive == 0 {
			t.Errorf("after %d other looks, a fresh listing lacks a new usage", n)
		}
	}

	listed := func() hsm.Objects {
		t.Helper()
		o, err := token.Objects(t.Context(), 0, false)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}

	before := listed()
	clear(before.Keys)
	if !hasLabel(listed(), "newer") {
		t.Error("a caller has changed the listing of another")
	}

	other.Make([]byte("newest"), "newest", 1)
	if !hasLabel(listed(), "newest") {
		t.Error("a listing that reads no old file lacks a new key")
	}

	other.Delete([]byte("newest"))
	if hasLabel(listed(), "newest") {
		t.Error("a listing that reads no old file has a deleted key")
	}

	look(hsm.ScanAll)
	other.SetID(oldID(10), []byte("taken"))
	if err := token.Rename(t.Context(), key, []byte("taken"), "renamed"); hsm.CodeOf(err) != hsm.BadInput {
		t.Errorf("a key gets the ID that another one has just taken: %v", err)
	}
	look(hsm.ScanAll)
	if err := token.Rename(t.Context(), key, []byte("free"), "renamed"); err != nil {
		t.Fatal(err)
	}
	if k := find(look(hsm.ScanAll), []byte("free")); k.Label != "renamed" || k.PublicStored.Label != "renamed" {
		t.Errorf("after the rename: %+v", k)
	}
}
