package hsm_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/hsm/hsmtest/yubihsm"
)

// A yubiImport is a key with a certificate on its way from SoftHSM to a YubiHSM.
type yubiImport struct {
	*hsmtest.YubiHSM
	tok      *hsm.Token
	envelope hsm.Envelope
	keys     []hsm.Incoming
}

func newYubiImport(t *testing.T) *yubiImport {
	y := &yubiImport{YubiHSM: hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})}
	y.AddOwnersKeys(t, 1)
	y.tok = y.Open(t, hsmtest.YubiHSMCode)
	from := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	key := generate(t, from, kinds[0], 1)
	y.envelope, y.keys = send(t, from, newRSAReceiver(t, y.tok), key)
	y.keys[0].Certificates = []hsm.Certificate{certificate(t, from, key)}
	y.keys[0].Certificates[0].Label = strings.Repeat("long ", 10)
	return y
}

func (y *yubiImport) run(t *testing.T) error {
	imp, err := y.tok.Import(t.Context(), y.envelope)
	if err != nil {
		return err
	}
	defer imp.Close()
	arrived, err := imp.Unwrap(t.Context(), challenge, y.keys)
	if err == nil && arrived[0].Err != nil {
		return arrived[0].Err
	}
	return err
}

// Whichever object finds no room, the error says so and nothing stays.
func TestFullYubiHSM(t *testing.T) {
	t.Parallel()
	y := newYubiImport(t)
	for name, job := range map[string]func() error{
		"import":    func() error { return y.run(t) },
		"self-test": func() error { _, err := y.tok.SelfTest(t.Context()); return err },
		"creation": func() error {
			_, err := y.tok.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("long ID"), Label: "new", Usage: hsm.UseSign})
			return err
		},
	} {
		for room := 0; ; room++ {
			y.LeaveRoom(t, room)
			before := len(y.Objects())
			err := job()
			if err == nil && room > 0 {
				t.Logf("%s needs room for %d objects", name, room)
				break
			}
			if !strings.Contains(fmt.Sprint(err), "256 objects") || room == 10 { // the manual asks for that many
				t.Fatalf("%s with room for %d: %v", name, room, err)
			}
			if left := y.Objects()[before:]; len(left) > 0 {
				t.Errorf("%s with room for %d leaves %v", name, room, left)
			}
		}
	}
}

func TestYubiHSMLosesSessions(t *testing.T) {
	t.Parallel()
	y := newYubiImport(t)
	y.After(func(yubihsm.Command) { y.DropSessions() })
	if err := y.run(t); err != nil {
		t.Fatal(err)
	}
	if o := objects(t, y.tok); len(o.Keys) != 2 || len(o.Certificates) != 1 {
		t.Errorf("%+v", o)
	}
}

// A listing during which the device is unplugged fails, instead of showing less. The token opens again in a new worker, which checks
// the serial number.
func TestUnpluggedYubiHSM(t *testing.T) {
	t.Parallel()
	y := newYubiImport(t)
	if err := y.run(t); err != nil {
		t.Fatal(err)
	}

	before := objects(t, y.tok)
	for last := int32(1); ; last += 1 + last/2 {
		var commands atomic.Int32
		y.After(func(yubihsm.Command) {
			if commands.Add(1) == last {
				y.Unplug()
			}
		})

		o, err := y.tok.Objects(t.Context(), 0, true)
		if err == nil && commands.Load() < last {
			return
		}
		if code := hsm.CodeOf(err); code != hsm.NoToken && code != hsm.NotLoggedIn {
			t.Fatalf("unplugged at command %d: %+v, %v", last, o, err)
		}

		y.Plug()
		await.Until(t, time.Minute, "the token is open", func() bool { o, err = y.tok.Objects(t.Context(), 0, true); return err == nil })
		renewed := func(a, b hsm.Key) bool { return slices.Equal(a.Public, b.Public) && a.Ref.Epoch < b.Ref.Epoch }
		if !slices.EqualFunc(before.Keys, o.Keys, renewed) {
			t.Fatalf("before: %+v\nafter: %+v", before.Keys, o.Keys)
		}
		before = o
	}
}
