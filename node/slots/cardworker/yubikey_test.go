package cardworker_test

import (
	"crypto/elliptic"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// give has a card give some shares, and checks them.
func give(t *testing.T, r *cardworker.Readers, point []byte, pin string, shares int) error {
	t.Helper()
	request := card.Request{Until: time.Now().Add(time.Hour), Cards: [][]byte{point}}
	for i := range shares {
		w := card.Wanted{Place: card.Place{Slot: "IssuingCA", Index: i}, Copies: make([]card.Copy, 1)}
		var err error
		if w.Copies[0], err = w.Seal(point, []byte{byte(i)}); err != nil {
			t.Fatal(err)
		}
		request.Wanted = append(request.Wanted, w)
	}

	var desk card.Desk
	asked, err := desk.Give(request, time.Now())
	if err != nil {
		t.Fatal(err)
	}

	text, err := r.Answer(t.Context(), point, []byte(pin), asked)
	if err != nil {
		return err
	}
	if taken, err := desk.Take([]byte(text), "", time.Now(), func(card.Asked) bool { return true }); err != nil || taken.Shares[shares-1][0] != byte(shares-1) {
		t.Errorf("the answer has the shares %v: %v", taken.Shares, err)
	}
	return nil
}

// TestKeyPolicies uses a key with each policy of a YubiKey, with both libraries.
func TestKeyPolicies(t *testing.T) {
	t.Parallel()
	for _, module := range []string{pivcard.OpenSC(t), pivcard.YKCS11(t)} {
		t.Run(filepath.Base(module), func(t *testing.T) {
			t.Parallel()
			readers := pivcard.Start(t)
			c := pivcard.NewCard(t, elliptic.P256(), pin)
			readers.Insert(t, 0, c)
			cfg := cardworker.Config{Module: module, Env: readers.Env}
			r := cardworker.New(cfg)
			point := c.Point()

			c.SetPINPolicy(pivcard.PINNever)
			want(t, "registration without a PIN", answer(t, r, point, pin), reader.Unfit, `PIN policy "never"`)
			if c.PINsSeen() != 0 {
				t.Error("a PIN was tried on a card that cannot be registered")
			}
			want(t, "a card that was registered so", give(t, r, point, pin, 1), "", "")

			c.SetPINPolicy(pivcard.PINAlways)
			want(t, "registration with a PIN for each use", answer(t, r, point, pin), "", "")
			want(t, "more shares than OpenSC repeats a PIN for", give(t, r, point, pin, 12), "", "")

			c.SetPINPolicy(pivcard.PINOnce)
			var touches atomic.Int32
			c.NeedTouch(func() bool { return touches.Add(1) == 1 })
			if k, _ := look(t, cfg)[0].Key(point); !k.Touch || k.NoPIN {
				t.Errorf("the key is listed as %+v", k)
			}
			want(t, "registration with one touch only", answer(t, r, point, pin), reader.Failed, "touch it each time")

			c.RefuseSimplePINs()
			want(t, "a simple PIN", change(t, r, point, pin, "77777777"), reader.BadPIN, "keeps the old one")
			if c.PIN() != pin || c.Tries() != pivcard.MaxTries || c.Open() {
				t.Errorf("the card has the PIN %s and %d tries; open: %v", c.PIN(), c.Tries(), c.Open())
			}
		})
	}
}

// TestTimeForEachTouch: the time limit is for one key agreement, and its error mentions the touch.
func TestTimeForEachTouch(t *testing.T) {
	t.Parallel()
	readers, c, r := inserted(t)
	cfg := readers.Config(t)
	cfg.Timeout = 4 * time.Second
	r.Configure(cfg)
	c.NeedTouch(func() bool { time.Sleep(cfg.Timeout / 8); return true })
	want(t, "touches that take longer together", give(t, r, c.Point(), pin, 8), "", "")
	c.Fail(pivcard.Fault{At: pivcard.UseKey, Do: pivcard.Hang})
	want(t, "no touch", give(t, r, c.Point(), pin, 1), reader.Hangs, "touch")
}

// TestPINForEachUseAtPad: a card that is registered can give shares. OpenSC 0.23 cannot use this key at a pad, so it is refused there.
func TestPINForEachUseAtPad(t *testing.T) {
	t.Parallel()
	readers := pivcard.StartWithPINPads(t)
	c := pivcard.NewCard(t, elliptic.P256(), pin)
	c.SetPINPolicy(pivcard.PINAlways)
	readers.Insert(t, 0, c)
	c.Type(slices.Repeat([]string{pin}, 8)...)
	r := cardworker.New(readers.Config(t))
	if err := answer(t, r, c.Point(), ""); err != nil {
		want(t, "registration", err, reader.Failed, "without a PIN pad")
	} else {
		want(t, "shares", give(t, r, c.Point(), "", 2), "", "")
	}
}

// TestPIVSlots: each wrong way to put a key on a PIV card is named, and the way of the guide works.
func TestPIVSlots(t *testing.T) {
	t.Parallel()
	readers, c, r := inserted(t)
	point := c.Point()
	c.MoveKey(pivcard.Authentication)
	c.Certify(t, pivcard.Authentication)
	want(t, "a key in slot 9a", answer(t, r, point, pin), reader.Unfit, "slot 9d, with a certificate")

	dir := t.TempDir()
	tool := func(args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "yubico-piv-tool"), append(args, "-s", "9d")...)
		cmd.Env = readers.Environ()
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}

	c = pivcard.NewYubiKey(t, pivcard.Firmware54)
	readers.Insert(t, 0, c)
	tool("-a", "generate", "-A", "ECCP384", "-o", "public.pem")
	_, err := look(t, readers.Config(t))[0].ForBackups()
	want(t, "a key without a certificate", err, reader.Failed, "slot 9d, with a certificate")

	c.Certify(t, pivcard.KeyManagement)
	want(t, "registration", answer(t, r, c.Point(), pivcard.DefaultPIN), "", "")
	want(t, "a share", give(t, r, c.Point(), pivcard.DefaultPIN, 1), "", "")

	point = c.Point()
	tool("-a", "generate", "-A", "ECCP384", "-o", "public.pem")
	want(t, "the certificate of a replaced key", answer(t, r, point, pivcard.DefaultPIN), reader.Unfit, "new certificate")
}
