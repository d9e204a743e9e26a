package hsm_test

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// freshKey returns the key with an ID from a fresh listing, or the zero key.
func freshKey(t *testing.T, token *hsm.Token, id []byte) hsm.Key {
	t.Helper()
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}

	if i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return string(k.ID) == string(id) }); i >= 0 {
		return o.Keys[i]
	}
	return hsm.Key{}
}

// A rename on a large SoftHSM token needs no search, and reads no other key.
func TestCallsForARenameAmongMany(t *testing.T) {
	t.Parallel()
	token, other, faulty := largeSoftToken(t)
	key := freshKey(t, token, oldID(1))

	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjectsInit", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	before := token.Module().Calls()
	if err := token.Rename(t.Context(), key, key.ID, "renamed"); err != nil {
		t.Fatal(err)
	}

	faulty.Set(t)
	if k := freshKey(t, token, key.ID); k.Label != "renamed" || k.PublicStored.Label != "renamed" {
		t.Errorf("after the rename: %+v", k)
	}
	if calls := token.Module().Calls() - before; calls >= largeKeys {
		t.Errorf("a rename and a fresh listing take %d calls", calls)
	}

	key = freshKey(t, token, oldID(2))
	other.AllowDerive(oldID(3))
	if err := token.Rename(t.Context(), key, key.ID, "renamed too"); err != nil {
		t.Fatal(err)
	}
	if freshKey(t, token, oldID(3)).Usage&hsm.UseDerive == 0 {
		t.Error("a rename hides what another program has changed")
	}
}

// A destruction needs one search, which shows that the key is gone.
func TestCallsForADestructionAmongMany(t *testing.T) {
	t.Parallel()
	token, _, faulty := largeSoftToken(t)
	key := freshKey(t, token, oldID(1))

	before := token.Module().Calls()
	if _, err := token.DestroyKeys(t.Context(), []hsm.Key{key}); err != nil {
		t.Fatal(err)
	}

	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjectsInit", Every: 3, Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	if k := freshKey(t, token, key.ID); k.ID != nil {
		t.Errorf("after the destruction: %+v", k)
	}
	if calls := token.Module().Calls() - before; calls >= largeKeys {
		t.Errorf("a destruction and a fresh listing take %d calls", calls)
	}
}
