package hsm_test

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/schsm"
	"github.com/keyferry/keyferry/tools/hsmcard"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// A cardToken is an open SmartCard-HSM, with the test key of its DKEK.
type cardToken struct {
	*hsm.Token
	t     *testing.T
	under hsm.WrappingKey
}

func cardModule(t *testing.T, d *hsmcard.Device) *hsm.Module {
	cfg := d.Config
	cfg.Lock = t.TempDir() + "/lock"
	return hsmtest.Start(t, cfg)
}

func openCard(t *testing.T, m *hsm.Module, serial string) cardToken {
	c := cardToken{Token: m.Token(serial), t: t}
	c.must(c.Login(t.Context(), []byte(hsmcard.PIN), false))
	found, err := c.WrappingKeys(t.Context())
	if len(found) > 0 {
		c.under, err = c.TestWrappingKey(t.Context(), hsm.WrappingKey{Name: found[0].Name})
	}
	c.must(err)
	return c
}

func (c cardToken) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// key waits until a key is listed.
func (c cardToken) key(label string) (k hsm.Key) {
	c.t.Helper()
	await.Until(c.t, time.Minute, "the card lists "+label, func() bool {
		o, _ := c.Objects(c.t.Context(), 0, true)
		return slices.ContainsFunc(o.Keys, func(one hsm.Key) bool { k = one; return k.Label == label })
	})
	return k
}

func (c cardToken) send(label string) hsm.Incoming {
	c.t.Helper()
	e, err := c.ExportUnder(c.t.Context(), c.under)
	c.must(err)
	defer e.Close()
	k := c.key(label)
	wrapped, err := e.Wrap(c.t.Context(), []hsm.Ref{k.Ref})
	c.must(err)
	if k.Extractable != (wrapped[0].Err == nil) {
		c.t.Fatalf("%s is extractable: %v; wrapping it: %v", label, k.Extractable, wrapped[0].Err)
	}
	return hsm.Incoming{Key: k, Blob: wrapped[0].Blob}
}

func (c cardToken) receive(keys ...hsm.Incoming) error {
	i, err := c.ImportUnder(c.t.Context(), c.under.Name)
	if err != nil {
		return err
	}
	arrived, err := i.Unwrap(c.t.Context(), make([]byte, 32), keys)
	for _, a := range arrived {
		if a.Err != nil {
			err = a.Err
		}
	}
	return cmp.Or(err, i.Finish(c.t.Context()))
}

// TestSmartCardHSMCopies copies keys between the two readers of one module.
func TestSmartCardHSMCopies(t *testing.T) {
	t.Parallel()
	first := hsmcard.New(t, "ours")
	second := first.Beside(t, "ours")
	first.Generate(t, "EC:secp521r1", "ec", "01")
	first.Generate(t, "rsa:4096", "rsa", "02")
	m := cardModule(t, first)
	a := openCard(t, m, first.Serial)
	b := openCard(t, m, second.Serial)
	ec := a.send("ec")
	rsa := a.send("rsa")
	if seen, _ := first.PINs(); seen != 3 {
		t.Errorf("%d PINs for three logins", seen)
	}

	other := ec
	damaged := ec
	forged := ec
	other.Blob, damaged.Blob, forged.Blob = bytes.Clone(ec.Blob), bytes.Clone(ec.Blob), a.under.Blob
	other.Blob[10]++
	damaged.Blob[50]++
	before := second.Files()
	second.LeaveRoom(400) // for the key, but not its other files

	for want, k := range map[string]hsm.Incoming{"another DKEK": other, "6A80": damaged, hsm.NotProved.String(): forged, "CKR_DEVICE_MEMORY": ec} {
		if err := b.receive(k); err == nil || !strings.Contains(err.Error(), want) || !maps.EqualFunc(before, second.Files(), bytes.Equal) {
			t.Errorf("want %q and an unchanged card: %v", want, err)
		}
	}

	second.LeaveRoom(1 << 16)
	ec.Label = "renamed"
	ec.ID = []byte("another ID")
	b.must(b.receive(ec, rsa, ec))

	for _, sent := range []hsm.Incoming{ec, rsa} {
		k := b.key(sent.Label)
		if _, err := b.Prove(k, []byte("again")); err != nil || !bytes.Equal(k.Public, sent.Public) || !bytes.Equal(k.ID, sent.ID) ||
			len(second.Files()) != len(before)+6 {
			t.Errorf("%+v: %v", k, err)
		}
	}

	old := certificate(t, b.Token, b.key("renamed"))
	renewed := certificate(t, b.Token, b.key("renamed"))
	b.must(b.StoreCertificates(t.Context(), []hsm.Certificate{old}))
	for _, room := range []int{-100, 1 << 16} {
		k := b.key("renamed")
		second.LeaveRoom(room)
		done, err := b.Adapt(t.Context(), []hsm.Adaptation{{Key: k, Beside: [][]byte{old.DER}, Replaced: [][]byte{old.DER},
			Like: hsm.Incoming{Key: k, Certificates: []hsm.Certificate{renewed}}}})
		if err != nil || (done[0].Err == nil) != (room > 0) || bytes.Equal(second.Files()[0xceff], old.DER) {
			t.Fatalf("replacing a certificate with room for %d bytes: %v, %v", room, err, done)
		}
		second.LeaveRoom(1 << 16) // for the old one, which the next round needs
	}

	if o, err := b.Objects(t.Context(), 0, false); err != nil || !bytes.Equal(o.Certificates[0].DER, renewed.DER) ||
		b.Destroy(t.Context(), o.Certificates[0].Ref) == nil {
		t.Errorf("the new certificate is not listed, or was destroyed: %v", err)
	}

	old.ID = rsa.ID
	if b.StoreCertificates(t.Context(), []hsm.Certificate{old}) == nil {
		t.Error("a certificate has replaced the public key of another key")
	}
	if done, err := b.Seal(t.Context(), []hsm.Key{b.key("rsa")}); err != nil || done[0].Err == nil {
		t.Errorf("the card cannot seal: %v", err)
	}

	k, err := a.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", Label: "new", ID: []byte{3}, Usage: hsm.UseSign})
	a.must(cmp.Or(err, a.Rename(t.Context(), k, []byte{4}, "stays"), m.Restart(t.Context())))
	if k.Extractable || a.send("stays").Blob != nil {
		t.Error("a key that was created to stay can leave")
	}

	first.LeaveRoom(200)
	if _, err := a.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{5}, Usage: hsm.UseSign}); err == nil {
		t.Error("a full card has created a key")
	}
	first.LeaveRoom(1 << 16)
	a.must(m.Restart(t.Context()))
	if k, err := a.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{5}, Usage: hsm.UseSign, Extractable: true}); !k.Extractable {
		t.Errorf("the next key with that ID is not extractable: %v", err)
	}

	file := t.TempDir() + "/blob"
	a.must(os.WriteFile(file, ec.Blob, 0o600))
	second.Run(t, "sc-hsm-tool", "--unwrap-key", file, "--key-reference", "7") // which leaves the card logged in
	b.key("ec")
}

// TestSmartCardHSMCertifiedKey changes a key whose public key OpenSC has read from its certificate.
func TestSmartCardHSMCertifiedKey(t *testing.T) {
	t.Parallel()
	d := hsmcard.New(t, "ours")
	d.Generate(t, "EC:prime256v1", "ec", "01")
	m := cardModule(t, d)
	c := openCard(t, m, d.Serial)
	_, err := m.Lacks(t.Context(), "C_SetPIN")
	c.must(err)
	first := c.key("ec")
	if seen, _ := d.PINs(); seen != 2 {
		t.Errorf("%d PINs for two logins", seen)
	}

	old := certificate(t, c.Token, first)
	c.must(cmp.Or(c.StoreCertificates(t.Context(), []hsm.Certificate{old}), m.Restart(t.Context())))
	c.must(c.Rename(t.Context(), c.key("ec"), []byte{2}, "renamed"))
	for _, id := range [][]byte{{2}, {3}} {
		k := c.key("renamed")
		like := k
		like.ID = id
		renewed := certificate(t, c.Token, like)
		done, err := c.Adapt(t.Context(), []hsm.Adaptation{{Key: k, Beside: [][]byte{old.DER}, Replaced: [][]byte{old.DER},
			Like: hsm.Incoming{Key: like, Certificates: []hsm.Certificate{renewed}}}})
		c.must(err)
		o, err := c.Objects(t.Context(), 0, true)
		c.must(err)
		if done[0].Err != nil || !bytes.Equal(d.Files()[0xce01], renewed.DER) ||
			!slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return bytes.Equal(k.Public, first.Public) && bytes.Equal(k.ID, id) }) {
			t.Fatalf("renewing under the ID %x: %v, %+v", id, done[0].Err, o.Keys)
		}
		old = renewed
	}
}

// TestSmartCardHSMSigns: signatures wait for the card, and a PIN that another program has changed costs one try.
func TestSmartCardHSMSigns(t *testing.T) {
	t.Parallel()
	d := hsmcard.New(t, "ours")
	d.Generate(t, "EC:prime256v1", "ec", "01")
	c := openCard(t, cardModule(t, d), d.Serial)

	k := c.key("ec")
	signed := make(chan error, 1)
	d.Watch(func(instruction byte) pivcard.Action {
		if instruction == hsmcard.Wrap {
			go func() { _, err := c.Prove(k, []byte("meanwhile")); signed <- err }()
			time.Sleep(200 * time.Millisecond)
		}
		return 0
	})

	c.send("ec")
	c.must(<-signed)
	d.Run(t, "pkcs11-tool", "--change-pin", "--new-pin", "314159")
	d.Run(t, "sc-hsm-tool") // ends its login

	await.Until(t, time.Minute, "the code is given up", func() bool {
		_, err := c.Prove(k, []byte("afterwards"))
		_, tries := d.PINs()
		return err != nil && tries < 3
	})

	if await.Within(4*time.Second, func() bool { c.WrappingKeys(t.Context()); _, tries := d.PINs(); return tries < 2 }) {
		t.Error("the old PIN was tried again")
	}
}

// TestSmartCardHSMInterrupted kills the worker, or pulls the card, at each write of a test and an import.
func TestSmartCardHSMInterrupted(t *testing.T) {
	hsmtest.NeedNewer(t, "a minute for its restarts")
	t.Parallel()
	source := hsmcard.New(t, "ours")
	source.Generate(t, "EC:prime256v1", "neighbor", "01")
	source.Generate(t, "rsa:3072", "new", "02")
	a := openCard(t, cardModule(t, source), source.Serial)
	neighbor := a.send("neighbor")

	k := a.send("new")
	k.ID = bytes.Repeat([]byte{2}, 250) // so that its description takes two commands
	for name, action := range map[string]pivcard.Action{"kill": 0, "pull": pivcard.PullAfter} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := hsmcard.New(t, "ours")
			m := cardModule(t, d)
			b := openCard(t, m, d.Serial)
			b.must(b.receive(neighbor))

			before := d.Files()
			for step := int32(1); len(d.Files()) != len(before)+3; step++ {
				if !maps.EqualFunc(before, d.Files(), bytes.Equal) {
					t.Fatalf("before step %d, the card has the files %x", step, slices.Sorted(maps.Keys(d.Files())))
				}

				var writes atomic.Int32
				d.Watch(func(instruction byte) pivcard.Action {
					if !slices.Contains([]byte{hsmcard.Generate, hsmcard.Unwrap, hsmcard.Write, hsmcard.Delete}, instruction) || writes.Add(1) != step {
						return 0
					}
					if pid := m.PID(); action == 0 && pid > 0 {
						syscall.Kill(pid, syscall.SIGKILL)
					}
					return action
				})

				_, err := b.TestWrappingKey(t.Context(), hsm.WrappingKey{Name: b.under.Name})
				if err == nil {
					err = b.receive(k)
				}
				if err == nil || writes.Load() < step {
					t.Fatalf("step %d was not interrupted: %v", step, err)
				}
				if action != 0 {
					d.Plug(t)
				}
				b.key("neighbor")
			}

			for _, label := range []string{"neighbor", "new"} {
				_, err := b.Prove(b.key(label), []byte("at last"))
				b.must(err)
			}
		})
	}
}

func TestSmartCardHSMWithoutSecondConnection(t *testing.T) {
	t.Parallel()
	d := hsmcard.New(t, "ours")
	conf := t.TempDir() + "/opensc.conf"
	if err := os.WriteFile(conf, []byte("app default { reader_driver pcsc { connect_exclusive = true; } }\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	d.Config.Env["OPENSC_CONF"] = conf
	c := cardToken{Token: cardModule(t, d).Token(d.Serial), t: t}
	c.must(c.Login(t.Context(), []byte(hsmcard.PIN), false))

	_, listing := c.WrappingKeys(t.Context())
	_, creating := c.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", Label: "stays", ID: []byte{1}, Usage: hsm.UseSign})
	for _, err := range []error{listing, creating} {
		if err == nil || !strings.Contains(err.Error(), "connect_exclusive") {
			t.Errorf("the cause is not named: %v", err)
		}
	}
}

// TestSmartCardHSMInSmallReader copies keys with long names through a reader that takes the smallest commands known.
func TestSmartCardHSMInSmallReader(t *testing.T) {
	t.Parallel()
	first := hsmcard.New(t, "ours")
	second := first.Beside(t, "ours")
	first.ImitatePico(t)
	first.Generate(t, "rsa:2048", "rsa", "01")
	m := cardModule(t, first)
	a := openCard(t, m, first.Serial)
	b := openCard(t, m, second.Serial)

	// copyKey lifts the limit before the module restarts, because OpenSC does not learn it from this reader.
	copyKey := func(from, to cardToken, label, newLabel string) {
		t.Helper()
		from.key(label)
		first.LimitFileCommands(262)
		second.LimitFileCommands(262)
		k := from.send(label)
		k.Label = newLabel
		k.ID = []byte(newLabel)
		i, err := to.ImportUnder(t.Context(), to.under.Name)
		to.must(err)
		arrived, err := i.Unwrap(t.Context(), make([]byte, 32), []hsm.Incoming{k})
		to.must(err)
		if arrived[0].Err != nil {
			t.Fatal(arrived[0].Err)
		}

		first.LimitFileCommands(0)
		second.LimitFileCommands(0)
		to.must(i.Finish(t.Context()))
		_, err = to.Prove(to.key(newLabel), []byte("again"))
		to.must(err)
	}

	long := strings.Repeat("long", 50)
	copyKey(a, b, "rsa", long)
	copyKey(b, a, long, long)

	request := first.Files()[0xce01]
	if len(request) < 262 || !bytes.Equal(first.Files()[0xceff], request) {
		t.Errorf("the file with the public key had %d bytes, and has come back as %x", len(request), first.Files()[0xceff])
	}
}

func TestSmartCardHSMDeviceKeyIsLeftOut(t *testing.T) {
	t.Parallel()
	d := hsmcard.New(t, "ours")
	d.ImitatePico(t)
	d.Generate(t, "EC:prime256v1", hsmcard.PicoKey, "01")
	c := openCard(t, cardModule(t, d), d.Serial)

	o, err := c.Objects(t.Context(), 0, true)
	c.must(err)
	if len(o.Keys) != 1 || !bytes.Equal(o.Keys[0].ID, []byte{1}) || !o.Keys[0].Extractable {
		t.Errorf("only the owner's key with the same label should be listed: %+v", o.Keys)
	}
	if len(o.DeviceKeys) != 1 || o.Loose+o.Unsupported > 0 {
		t.Errorf("%+v", o)
	}
}

// TestSmartCardHSMKeepsManyMarks reuses the ID of a failed attempt, when the later marks no longer fit one command.
func TestSmartCardHSMKeepsManyMarks(t *testing.T) {
	t.Parallel()
	d := hsmcard.New(t, "ours")
	d.ImitatePico(t)
	m := cardModule(t, d)
	c := openCard(t, m, d.Serial)
	create := func(id byte, extractable bool) error {
		_, err := c.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{id}, Usage: hsm.UseSign, Extractable: extractable})
		return err
	}

	d.LeaveRoom(50)
	if create(100, false) == nil {
		t.Fatal("a full card has created a key")
	}
	d.LeaveRoom(1 << 16)
	c.must(m.Restart(t.Context()))
	const later = schsm.MaxPart / 16
	for id := range byte(later) {
		c.must(create(id+1, false))
	}

	if err := create(100, true); hsm.CodeOf(err) != hsm.BadInput {
		t.Errorf("the first mark cannot be erased safely: %v", err)
	}
	c.must(create(100, false))
	o, err := c.Objects(t.Context(), 0, true)
	c.must(err)
	if len(o.Keys) != later+1 || slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Extractable }) {
		t.Errorf("not all keys are listed and marked: %+v", o.Keys)
	}
}
