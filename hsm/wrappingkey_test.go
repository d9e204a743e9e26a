package hsm_test

import (
	"bytes"
	"fmt"
	"reflect"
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

// A preparedYubiHSM has old firmware, a limited login and the owner's wrap key.
type preparedYubiHSM struct {
	*hsmtest.YubiHSM
	tok *hsm.Token
}

func prepareYubiHSM(t *testing.T) preparedYubiHSM {
	y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{OldFirmware: true})
	y.LoadWrapKey(t, 1)
	return preparedYubiHSM{y, y.Open(t, hsmtest.YubiHSMLimitedCode)}
}

func (y preparedYubiHSM) choose(t *testing.T) (hsm.WrappingKey, error) {
	return y.tok.TestWrappingKey(t.Context(), hsm.WrappingKey{Name: hsmtest.YubiHSMWrapKey})
}

func (y preparedYubiHSM) create(t *testing.T, id string, extractable bool) hsm.Key {
	return need(y.tok.Generate(t.Context(), hsm.KeySpec{
		Type:        "EC",
		Curve:       "P-256",
		ID:          []byte(id),
		Label:       "first",
		Usage:       hsm.UseSign,
		Extractable: extractable,
	}))(t)
}

func (y preparedYubiHSM) send(t *testing.T, under hsm.WrappingKey, k hsm.Key) (hsm.Incoming, error) {
	exp := need(y.tok.ExportUnder(t.Context(), under))(t)
	defer exp.Close()
	wrapped, err := exp.Wrap(t.Context(), []hsm.Ref{k.Ref})
	if err != nil {
		return hsm.Incoming{}, err
	} else if wrapped[0].Err != nil {
		return hsm.Incoming{}, wrapped[0].Err
	}
	return hsm.Incoming{Key: k, Blob: wrapped[0].Blob}, nil
}

func (y preparedYubiHSM) receive(t *testing.T, k hsm.Incoming, keep bool) error {
	imp := need(y.tok.ImportUnder(t.Context(), hsmtest.YubiHSMWrapKey))(t)
	defer imp.Close()
	unwrap := imp.Try
	if keep {
		unwrap = imp.Unwrap
	}
	arrived, err := unwrap(t.Context(), challenge, []hsm.Incoming{k})
	if err == nil && arrived[0].Err != nil {
		return arrived[0].Err
	}
	return err
}

func TestYubiHSMWithTakenNumberOfTestKey(t *testing.T) {
	t.Parallel()
	under := need(prepareYubiHSM(t).choose(t))(t)
	other := prepareYubiHSM(t)
	other.create(t, string(under.Blob[:2]), true)

	before := other.Objects()
	proved, err := other.tok.TestWrappingKey(t.Context(), under)
	if err != nil || !reflect.DeepEqual(proved, under) || !reflect.DeepEqual(before, other.Objects()) {
		t.Errorf("%v; %d objects became %d", err, len(before), len(other.Objects()))
	}

	other.LoadWrapKey(t, 2)
	if _, err := other.tok.TestWrappingKey(t.Context(), under); hsm.CodeOf(err) != hsm.NoWrappingKey {
		t.Errorf("with another wrap key: %v", err)
	}
}

func TestWrapKeyOfYubiHSMRefuses(t *testing.T) {
	t.Parallel()
	from := prepareYubiHSM(t)
	to := prepareYubiHSM(t)
	under := need(from.choose(t))(t)
	key := need(from.send(t, under, from.create(t, "\x00\x07", true)))(t)

	refuses := func(why string, k hsm.Incoming) {
		t.Helper()
		before := to.Objects()
		if err := to.receive(t, k, true); !strings.Contains(fmt.Sprint(err), why) || !reflect.DeepEqual(before, to.Objects()) {
			t.Errorf("want %q, got %v; %d objects became %d", why, err, len(before), len(to.Objects()))
		}
	}

	stays := from.create(t, "stays", false)
	other := key
	if _, err := from.send(t, under, stays); hsm.CodeOf(err) != hsm.NotExtractable {
		t.Errorf("a key that is not extractable: %v", err)
	}

	other.Public = stays.Public
	refuses("failed its proof", other)
	key.Certificates = []hsm.Certificate{certificate(t, from.tok, key.Key)}
	key.ID = []byte("a long ID")
	for room := range 3 {
		to.LeaveRoom(t, room)
		refuses("is full", key)
	}

	to.LeaveRoom(t, yubihsm.MaxObjects)
	to.create(t, "\x00\x07", true)
	refuses("has its number on the device: asymmetric key 0x0007", key)
	to.LoadWrapKey(t, 2)
	refuses("is another key", key)
	to.Delete("Wrap key")
	refuses("Load yubihsm:0010", key)

	for needs, can := range map[string]yubihsm.Capability{"export-wrapped": yubihsm.CanExport, "import-wrapped": yubihsm.CanImport,
		"sign-ecdsa": yubihsm.CanSignECDSA, "generate-asymmetric-key": yubihsm.CanManage(yubihsm.PrivateKey)} {
		y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})
		y.LoadWrapKey(t, 1)
		y.Put(yubihsm.Login(3, "password", yubihsm.All&^can, yubihsm.All))
		before := len(y.Objects())
		if _, err := (preparedYubiHSM{y, y.Open(t, "0003password")}).choose(t); !strings.Contains(fmt.Sprint(err), needs) || len(y.Objects()) != before {
			t.Errorf("without %s: %v, and the device has %v", needs, err, y.Objects())
		}
	}

	from.LoadWrapKey(t, 2)
	if _, err := from.send(t, under, key.Key); hsm.CodeOf(err) != hsm.NoWrappingKey {
		t.Errorf("after the wrap key was replaced: %v", err)
	}
}

// The worker is killed after each write. All earlier objects stay as they were, and no key is left unless it is complete.
func TestWrapKeyOfYubiHSMKilledAtEachWrite(t *testing.T) {
	t.Parallel()
	from := prepareYubiHSM(t)
	key := need(from.send(t, need(from.choose(t))(t), from.create(t, "\x00\x07", true)))(t)
	renamed := key
	long := key

	// the module ignores a label of the same length
	renamed.Label = "other"
	renamed.PublicStored.Label = "other"
	long.ID = []byte("a long ID")
	long.PublicStored.ID = []byte("a long ID")
	for name, k := range map[string]hsm.Incoming{"test key": {}, "trial": key, "import": key, "new label": renamed, "long ID": long} {
		y := prepareYubiHSM(t)
		keep := name != "trial" && name != "test key"
		y.AddOwnersKeys(t, 7)
		y.create(t, "a neighbor", true)
		before := y.Objects()

		var writes, pid atomic.Int64
		y.After(func(c yubihsm.Command) {
			if c.Writes() && writes.Add(-1) == 0 {
				syscall.Kill(int(pid.Load()), syscall.SIGKILL)
			}
		})

		for n, killed := int64(1), true; killed; n++ {
			pid.Store(int64(y.tok.Module().PID()))
			writes.Store(n)
			var err error
			if k.Blob == nil {
				_, err = y.choose(t)
			} else {
				err = y.receive(t, k, keep)
			}

			if killed = writes.Swap(0) <= 0; !killed && (err != nil || n == 1) {
				t.Fatalf("%s with %d writes: %v", name, n-1, err)
			}

			var o hsm.Objects
			await.Until(t, time.Minute, "the token is open", func() bool { o, err = y.tok.Objects(t.Context(), 0, true); return err == nil })
			if i := slices.IndexFunc(o.Keys, func(has hsm.Key) bool {
				return keep && bytes.Equal(has.ID, k.ID) && has.Label == k.Label && bytes.Equal(has.PublicStored.ID, k.ID) && has.PublicStored.Label == k.Label
			}); i >= 0 {
				y.tok.Destroy(t.Context(), o.Keys[i].Ref)
			} else if keep && !killed {
				t.Fatalf("%s: the token has %+v", name, o.Keys)
			}

			after := y.Objects() // the module deletes the object with a key's names after the key, so that can stay
			if len(after) < len(before) || !reflect.DeepEqual(before, after[:len(before)]) ||
				slices.ContainsFunc(after[len(before):], func(o yubihsm.Object) bool { return o.Type != yubihsm.Opaque }) {
				t.Fatalf("%s, killed after write %d: the device has %v, want %v", name, n, after, before)
			}
		}
	}
}
