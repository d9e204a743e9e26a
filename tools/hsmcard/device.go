package hsmcard

import (
	"crypto/sha256"
	"maps"
	"os/exec"
	"strconv"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// PIN is that of the cards from New.
const PIN = "648219"

// A Device is a card in a reader of a private pcscd.
type Device struct {
	*Card
	Config hsm.Config // of OpenSC's module

	readers *pivcard.Readers
	reader  int
}

// New returns an initialized card without keys. Its DKEK is derived from a name; it has none if that is empty.
func New(t testing.TB, dkek string) *Device {
	t.Helper()
	return plugged(t, pivcard.Start(t), 0, initialized(dkek))
}

// Beside is New for the second reader of the same pcscd.
func (d *Device) Beside(t testing.TB, dkek string) *Device {
	t.Helper()
	return plugged(t, d.readers, 1, initialized(dkek))
}

func initialized(dkek string) *Card {
	c := NewCard()
	c.pins = map[byte]*pin{userPIN: {[]byte(PIN), 3, 3}, officerPIN: {random(8), 15, 15}}
	if dkek != "" {
		c.dkek = sha256.Sum256([]byte(dkek))
		c.shares = 1
	}
	return c
}

func plugged(t testing.TB, readers *pivcard.Readers, reader int, c *Card) *Device {
	d := &Device{c, hsm.Config{Name: "opensc", Path: pivcard.OpenSC(t), Env: readers.Env}, readers, reader}
	d.Plug(t)
	return d
}

// Plug puts the card into its reader.
func (d *Device) Plug(t testing.TB) { d.readers.Insert(t, d.reader, d.Card) }

// Unplug takes it out.
func (d *Device) Unplug(t testing.TB) { d.readers.Remove(t, d.reader) }

// Erase leaves the card as after a new initialization with the same PIN and DKEK. It is out of its reader meanwhile.
func (d *Device) Erase(t testing.TB) {
	d.Unplug(t)
	unlock := d.lock()
	maps.DeleteFunc(d.files, func(id uint16, _ []byte) bool { return id != deviceFile && id&0xff != 0 })
	unlock()
	d.Plug(t)
}

// Try runs pkcs11-tool or sc-hsm-tool on the card with its PIN, and returns the output.
func (d *Device) Try(t testing.TB, tool string, args ...string) (string, error) {
	t.Helper()
	reader := "--reader"
	if tool == "pkcs11-tool" {
		reader = "--slot-index"
	}
	cmd := exec.Command(hsmtest.Tool(t, tool), append([]string{reader, strconv.Itoa(d.reader), "--pin", PIN}, args...)...)
	cmd.Env = d.readers.Environ()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// Run is Try for a command that must succeed.
func (d *Device) Run(t testing.TB, tool string, args ...string) string {
	t.Helper()
	out, err := d.Try(t, tool, args...)
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", tool, args, err, out)
	}
	return out
}

// Generate has pkcs11-tool create a key pair, such as "EC:prime256v1" or "rsa:2048". The ID is in hexadecimal.
func (d *Device) Generate(t testing.TB, kind, label, id string) {
	t.Helper()
	d.Run(t, "pkcs11-tool", "--keypairgen", "--key-type", kind, "--label", label, "--id", id)
}
