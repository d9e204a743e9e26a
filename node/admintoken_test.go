package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/miekg/pkcs11"
)

// TestForeignAdminToken founds a cluster where the module has an admin token that somebody else has made, with an owner key in
// it perhaps. No code is tried on it, however often that is repeated: it would lock.
func TestForeignAdminToken(t *testing.T) {
	t.Parallel()
	n := open(t, testConfig(t, t.TempDir(), "node1"))
	foreign, err := n.modules[0].InitToken(t.Context(), identity.AdminLabel, []byte("officer-0123456789"), []byte("somebody else's"))
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, err := n.Found(t.Context(), console, "test"); err == nil || !strings.Contains(err.Error(), "did not create") {
			t.Fatalf("found: %v", err)
		}
	}
	info, err := n.modules[0].Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range info.Tokens {
		if token.Serial == foreign.Serial && (token.CodeCountLow || token.CodeFinalTry || token.CodeLocked) {
			t.Errorf("wrong codes were tried on the token: %+v", token)
		}
	}
}

// TestNoTokenIsOverwritten founds a cluster and makes a slot at a device that does not call its tokens initialized, and has no
// free slot (a stand-in before SoftHSM). Nothing is initialized, and the message says what to do.
func TestNoTokenIsOverwritten(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	cfg := testConfig(t, t.TempDir(), "node1")
	misbehaving(t, "node1", &faulty)(&cfg)
	n := open(t, cfg)
	mod := n.modules[0]
	if _, err := mod.InitToken(t.Context(), "payroll", []byte("officer-0123456789"), []byte(manualCode)); err != nil {
		t.Fatal(err)
	}
	noFree := func() hsmtest.Fault {
		info, err := mod.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		free, err := info.Free()
		if err != nil {
			t.Fatal(err)
		}
		return hsmtest.Fault{Call: "C_GetTokenInfo", Slot: free.SlotID, Do: hsmtest.Return, Value: pkcs11.CKR_TOKEN_NOT_PRESENT}
	}
	refused := func(what string, err error, parts ...string) {
		t.Helper()
		if !errors.Is(err, hsm.NoFreeSlot) {
			t.Fatalf("%s: %v", what, err)
		}
		for _, part := range append(parts, "counts as in use, because it has an authentication code", "--serial", "the HSM's own tool") {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%s: the message does not say %q: %v", what, part, err)
			}
		}
	}
	faulty.Disguise(t, hsmtest.Disguise{Hide: pkcs11.CKF_TOKEN_INITIALIZED})
	faulty.Set(t, noFree())
	_, err := n.Found(t.Context(), console, "test")
	refused("founding", err, "admin_module")

	faulty.Set(t)
	if _, err := n.Found(t.Context(), console, "test"); err != nil {
		t.Fatal("with a free slot: ", err)
	}
	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}
	faulty.Set(t, noFree())
	refused("a slot", m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "demo", Mode: model.Generated}))
	for _, v := range shownTokens(t, m) {
		if v.Use == modules.UseFree {
			t.Errorf("the overview offers to make a slot in %+v", v)
		}
	}
	faulty.Set(t)
	newSlot(t, []*Member{m}, "demo", model.Generated)
	if err := mod.Token(slotSerial(t, mod, "payroll")).TryCode(t.Context(), []byte(manualCode)); err != nil {
		t.Errorf("the token that was there: %v", err)
	}
}

// slotSerial is the address of the token with a label.
func slotSerial(t *testing.T, mod *hsm.Module, label string) string {
	t.Helper()
	info, err := mod.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range info.Tokens {
		if token.Label == label {
			return token.Serial
		}
	}
	t.Fatalf("there is no token %s", label)
	return ""
}
