package node

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/miekg/pkcs11"
)

// downloaded is a backup as somebody takes it away.
func downloaded(t testing.TB, m *Member) []byte {
	t.Helper()
	_, f, err := m.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func drill(t testing.TB, m *Member, file []byte, code string) (acts.Job, error) {
	t.Helper()
	job, _, err := m.Restores.Drill(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	if err != nil {
		return acts.Job{}, err
	}
	return m.Jobs.Wait(t.Context(), job)
}

// TestDrill opens each key of a backup after its slot is gone. Another node reads the signed result, and nothing is left on a token.
func TestDrill(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	newSlot(t, members[:1], "demo", model.Generated)
	newKey(t, a, "demo", ecKey("ca-2026"))
	newKey(t, a, "demo", hsm.KeySpec{
		Type:        "AES",
		Bits:        256,
		ID:          []byte("aes"),
		Label:       "data",
		Usage:       hsm.UseEncrypt | hsm.UseDecrypt | hsm.UseSign | hsm.UseVerify,
		Extractable: true,
	})
	fixed := ecKey("fixed")
	fixed.Extractable = false
	newKey(t, a, "demo", fixed)
	nodetest.Eventually(t, "the keys are known", func() bool {
		return a.Keys.Look(t.Context(), "demo") == nil && a.State().Keys["demo"]["node1"].List().Len() == 3
	})

	code := recoveryCode(t, a)
	file := downloaded(t, a)
	admin, err := b.Identity.adminToken()
	if err != nil {
		t.Fatal(err)
	}
	before := len(objectsOf(t, admin).Keys)

	job, err := drill(t, b, file, code) // it has no such slot
	if err != nil {
		t.Fatal(err)
	}
	if now := len(objectsOf(t, admin).Keys); now != before {
		t.Errorf("%d keys are on the token, and %d before", now, before)
	}

	id := strings.TrimPrefix(job.Object, "drill/")
	nodetest.Eventually(t, "all know of the drill", func() bool { return len(a.State().Backup.Drills) == 1 })
	if d := a.State().Backup.Drills[0]; d.ID != id || d.Node != "node2" || d.From != "node1" || d.Proved != 2 ||
		d.OpenedOnly != 2 || d.Failed != 0 || d.Absent != 1 || d.By != console.String() {
		t.Errorf("the cluster knows %+v", d)
	}

	d, _, err := a.Restores.Drilled(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	if len(d.Tokens) != 1 || d.Tokens[0].Serial != admin.Serial || !strings.Contains(d.Tokens[0].Unproved, "node2 has no token in the slot") {
		t.Errorf("the keys were opened by %+v", d.Tokens)
	}
	if v := backups.Overview(a.State(), time.Now()); v.Drilled() != nil || v.Coverage.Drilled.Verified != 0 {
		t.Errorf("a restore counts as proved: %+v", v.Coverage.Drilled)
	}

	want := map[string]syncpkg.DrillResult{"ca-2026": syncpkg.Proved, "data": syncpkg.Proved, "fixed": syncpkg.Missing}
	for _, k := range d.Keys {
		if k.Result != want[k.Label] || (k.Label == "fixed" && !strings.Contains(k.Error, "not extractable")) {
			t.Errorf("%q: %s, %s", k.Label, k.Result, k.Error)
		}
		delete(want, k.Label)
	}

	if len(want) > 0 {
		t.Errorf("the result does not tell of %v", want)
	}

	for name, c := range map[string]struct {
		file []byte
		code string
		says string
	}{
		"another recovery code": {file, string(backup.NewCode().Text()), "does not open this backup"},
		"half a file":           {file[:len(file)/2], code, "too early"},
		"no code":               {file, "", "32 characters"},
	} {
		if _, err := drill(t, b, c.file, c.code); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}

	if _, _, err := a.Restores.Drilled(t.Context(), "other"); !errors.Is(err, model.NotFound) {
		t.Errorf("a drill that there was not: %v", err)
	}
	if n := len(a.State().Backup.Drills); n != 1 {
		t.Errorf("%d drills count", n)
	}
}

// lastDrill returns the signed result of the last drill.
func lastDrill(t *testing.T, m *Member) syncpkg.Drill {
	t.Helper()
	all := m.State().Backup.Drills
	if len(all) == 0 {
		t.Fatal("no drill has a result")
	}
	d, _, err := m.Restores.Drilled(t.Context(), all[len(all)-1].ID)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestFailedDrill: a key that its slot's token does not take back is not restorable, until a drill in that token says so.
func TestFailedDrill(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, eager, misbehaving(t, "node1", &faulty))
	a := members[0]
	b := members[1]
	newSlot(t, members[:1], "ca", model.Generated)
	fp := listedKey(t, a, "ca", "root")
	code := recoveryCode(t, a)
	awaitBackedUp(t, a, "ca", fp, catalog.Local)

	file := downloaded(t, a)
	drillWith := func(f hsmtest.Fault) error {
		nodetest.Eventually(t, "a drill in the slot passes", func() bool {
			_, err := drill(t, a, file, code)
			return err == nil && lastDrill(t, a).Tokens[0].Unproved == ""
		})
		f.Slot = slotID(t, a, "ca")
		faulty.Set(t, f)
		defer faulty.Set(t)
		_, err := drill(t, a, file, code)
		return err
	}

	for _, f := range []hsmtest.Fault{
		{Call: "C_UnwrapKey", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR, Once: true},
		{Call: "C_UnwrapKey", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_MEMORY},
		{Call: "C_UnwrapKey", Do: hsmtest.Lose, Value: pkcs11.CKR_DEVICE_REMOVED},
		{Call: "*", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR},
	} {
		err := drillWith(f)
		if k := catalog.OfKey(a.State(), "ca", fp); !k.Restorable() || (f.Once && err != nil) {
			t.Fatalf("%+v is a verdict: %+v, %v", f, k, err)
		}
	}

	// The key opens and signs, but cannot be stored.
	err := drillWith(hsmtest.Fault{Call: "C_CopyObject", Do: hsmtest.Return, Value: pkcs11.CKR_ATTRIBUTE_VALUE_INVALID})
	if k := lastDrill(t, a).Keys[0]; err == nil || !strings.Contains(k.Error, "CKR_ATTRIBUTE_VALUE_INVALID") {
		t.Fatalf("%+v, %v", k, err)
	}

	err = drillWith(hsmtest.Fault{Call: "C_UnwrapKey", Do: hsmtest.Return, Value: pkcs11.CKR_WRAPPED_KEY_INVALID})
	d := lastDrill(t, a)
	if by := d.TokenOf(d.Keys[0]); err == nil || d.Keys[0].Result != syncpkg.Broken || !strings.Contains(by.HSM, "SoftHSM") ||
		by.Serial != a.State().Slots["ca"].Seats["node1"].Serial {
		t.Fatalf("%+v, %v", d, err)
	}

	stillFailed := func(when string, m *Member) {
		t.Helper()
		f := catalog.FallbackOf(m.State(), "ca", fp)
		if f.Restorable() || f.Cause != catalog.FailedDrill || !strings.Contains(f.Words(), "failed in a drill") || catalog.Of(m.State()).Complete() {
			t.Errorf("%s, the key %s: %+v", when, f.Words(), f)
		}
	}

	stillFailed("at once", a)
	awaitBackedUp(t, a, "ca", listedKey(t, a, "ca", "later"), catalog.Local)
	stillFailed("after another backup", a)
	if _, err := drill(t, b, downloaded(t, a), code); err != nil {
		t.Fatal(err)
	}

	stillFailed("after a drill in an admin token", b)
	b = startedWith(t, b)
	nodetest.CatchUp(t, a, b)
	stillFailed("after a restart", b)
	nodetest.Eventually(t, "the drill passes", func() bool { _, err := drill(t, a, file, code); return err == nil })
	awaitBackedUp(t, b, "ca", fp, catalog.Local)
}

// TestDrillOfAnotherHSMsKeys: a node tests the backup of another in its slot. A key that its HSM cannot take has not failed.
func TestDrillOfAnotherHSMsKeys(t *testing.T) {
	t.Parallel()
	c := newRSACluster(t, []rsaHSM{standInByRSA("yubihsm2")})
	newKey(t, c.soft, "pki", hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte("aes"), Label: "data", Usage: hsm.UseEncrypt | hsm.UseSign, Extractable: true})
	code := recoveryCode(t, c.soft)
	m := c.devices[0]
	if _, err := drill(t, m, downloaded(t, c.soft), code); err != nil {
		t.Fatal(err)
	}

	d := lastDrill(t, m)
	for _, k := range d.Keys {
		if secret := k.Label == "data"; d.OpenedOnly(k) != secret || strings.Contains(d.TokenOf(k).HSM, "YubiHSM") == secret {
			t.Errorf("%s is %s by %+v", k.Label, k.Result, d.TokenOf(k))
		}
	}

	if sum := m.State().Backup.Drills[0]; sum.Proved != 4 || sum.OpenedOnly != 1 {
		t.Errorf("%+v", sum)
	}
}

// TestDrillReplacesNoApproval: a token gets no keys in a drill that it would get only with an approval.
func TestDrillReplacesNoApproval(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	d := newDesk(t, b)
	newSlot(t, members, "ca", model.Manual)
	travellers(t, a, "ca", model.SyncPolicy{Mode: model.ByHand})
	listedKey(t, a, "ca", "root")
	code := recoveryCode(t, a)
	file := downloaded(t, a)
	nodetest.CatchUp(t, a, b)

	inSlot := func(m *Member) bool {
		_, err := drill(t, m, file, code)
		d.must(err)
		return lastDrill(t, m).Tokens[0].Unproved == ""
	}
	if !inSlot(b) {
		t.Error("without a policy, the admin token stands in")
	}

	d.policy("sync.build")
	nodetest.CatchUp(t, b, a)
	if own, other := inSlot(a), inSlot(b); !own || other {
		t.Errorf("under a policy, the key is tested in its own token: %t, and in another: %t", own, other)
	}
}
