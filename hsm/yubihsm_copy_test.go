package hsm_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/hsm/hsmtest/yubihsm"
)

func newWholeReceiver(t *testing.T, tok *hsm.Token) receiver {
	t.Helper()
	to := newRSAReceiver(t, tok)
	to.scheme = hsm.SchemeWhole
	return to
}

// Yubico's module ignores the names of an unwrapped key, and swaps two of its usages.
func TestYubiHSMKeepsNamesAndUsages(t *testing.T) {
	t.Parallel()
	y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})
	y.AddOwnersKeys(t, 1)
	from := y.Open(t, hsmtest.YubiHSMCode)
	before := len(y.Objects())
	if tested := selfTest(t, from); hsm.Travels(tested, hsm.OnlySend)+hsm.Travels(tested, hsm.OnlyReceive) != "" || len(y.Objects()) != before {
		t.Errorf("the self-test says %+v, and leaves %v", tested, y.Objects())
	}
	if o := objects(t, from); o.Unsupported != 2 || o.Loose+len(o.Keys) != 0 || !from.HidesOwnKeys() {
		t.Errorf("the owner's keys are listed as %+v", o)
	}

	var keys []hsm.Key
	for i, spec := range []hsm.KeySpec{{Type: "EC", Curve: "P-256", Usage: hsm.UseSign | hsm.UseDerive},
		{Type: "RSA", Bits: 2048, Usage: hsm.UseSign | hsm.UseDecrypt | hsm.UseUnwrap}} {
		spec.ID, spec.Label, spec.Extractable = []byte{0, byte(i + 1)}, spec.Type, true
		if keys = append(keys, need(from.Generate(t.Context(), spec))(t)); keys[i].Usage != spec.Usage&^hsm.UseUnwrap {
			t.Errorf("the new %s key may %s", spec.Type, keys[i].Usage)
		}
	}

	for name, tok := range map[string]*hsm.Token{
		"YubiHSM": hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{}).Open(t, hsmtest.YubiHSMCode),
		"NSS":     hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NSS(t, t.TempDir())), "nss"),
	} {
		to := newWholeReceiver(t, tok)
		envelope, incoming := send(t, from, to, keys...)
		incoming[1].Rules = hsm.NotModifiable
		for i, a := range receive(t, to, envelope, incoming) {
			if a.Err != nil {
				t.Errorf("%s to %s: %v", keys[i].Label, name, a.Err)
			} else if k := newest(t, tok, keys[i].ID); k.Label != keys[i].Label || k.PublicStored.Label != k.Label || k.Usage&keys[i].Usage != keys[i].Usage {
				t.Errorf("%s has %+v", name, k)
			} else if k.Rules != incoming[i].Rules || keys[i].Rules != 0 { // the module's own would keep other copies from being renamed
				t.Errorf("%s has the rules %v, and the original %v", name, k.Rules.Names(), keys[i].Rules.Names())
			}
		}
	}

	if err := from.Rename(t.Context(), keys[0], keys[0].ID, "CA"); err != nil || newest(t, from, keys[0].ID).Label != "CA" {
		t.Errorf("a new label of the same length: %v", err)
	}

	restricted := keys[1]
	restricted.ID = []byte("only PKCS #1")
	restricted.Mechanisms = []uint32{1}
	to := newWholeReceiver(t, from)
	envelope, incoming := send(t, from, to, restricted)
	before = len(y.Objects())
	if a := receive(t, to, envelope, incoming)[0]; !strings.Contains(fmt.Sprint(a.Err), "CKA_ALLOWED_MECHANISMS") || len(y.Objects()) != before {
		t.Errorf("a restriction that the device does not keep: %v, with %v", a.Err, y.Objects())
	}
}

// The worker is killed after each write of an import. The device has the same key already, without a label, as a new copy is at first.
func TestYubiHSMKilledAtEachWrite(t *testing.T) {
	t.Parallel()
	y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})
	y.AddOwnersKeys(t, 0x10)
	m := hsmtest.Start(t, y.Config)
	tok := m.Token(y.Serial)
	if err := tok.Login(t.Context(), []byte(hsmtest.YubiHSMCode), false); err != nil {
		t.Fatal(err)
	}

	to := newWholeReceiver(t, tok)
	envelope, incoming := send(t, tok, to, generate(t, tok, kinds[0], 1))
	rename := func(id []byte, label string) {
		incoming[0].ID = id
		incoming[0].Label = label
		incoming[0].PublicStored = hsm.Stored{ID: id, Label: label}
	}

	rename(nil, "")
	if a := receive(t, to, envelope, incoming)[0]; a.Err != nil {
		t.Fatal(a.Err)
	}

	rename([]byte{0, 0x10}, "copy")
	keys := func() string {
		return fmt.Sprint(slices.DeleteFunc(y.Objects(), func(o yubihsm.Object) bool { return o.Type == yubihsm.Opaque }))
	}

	before := keys()
	var writes, pid atomic.Int64
	y.After(func(c yubihsm.Command) {
		if c.Writes() && writes.Add(-1) == 0 {
			syscall.Kill(int(pid.Load()), syscall.SIGKILL)
		}
	})

	for n := int64(1); ; n++ {
		envelope.Transport = newest(t, tok, to.transport.ID).Ref
		imp := need(tok.Import(t.Context(), envelope))(t)
		pid.Store(int64(m.PID()))
		writes.Store(n)
		arrived, err := imp.Unwrap(t.Context(), challenge, incoming)
		writes.Store(0)
		imp.Close()
		if err == nil {
			if arrived[0].Err != nil || n < 5 {
				t.Errorf("after %d writes: %v", n, arrived[0].Err)
			}
			return
		}

		var o hsm.Objects
		await.Until(t, time.Minute, "the token is open again", func() bool { o, err = tok.Objects(t.Context(), 0, true); return err == nil })
		for _, k := range o.Keys {
			if k.Label == "copy" && k.PublicStored.Label == "copy" {
				tok.Destroy(t.Context(), k.Ref) // it was complete
			}
		}

		if after := keys(); after != before {
			t.Fatalf("killed after write %d, the device has %s, want %s", n, after, before)
		}
	}
}
