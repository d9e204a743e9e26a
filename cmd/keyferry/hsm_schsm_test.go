package main

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/tools/hsmcard"
)

func preparedCard(t *testing.T, d *hsmcard.Device) preparedDevice {
	return preparedDevice{module: d.Config, serial: d.Serial, token: "SmartCard-HSM", code: hsmcard.PIN, unplug: func() { d.Unplug(t) }}
}

func TestWrappingKeyOnSmartCardHSMs(t *testing.T) {
	hsmtest.NeedNewer(t, "more time")
	deviceFamily{drill: "verified", prepare: func(t *testing.T, secret byte) preparedDevice {
		return preparedCard(t, hsmcard.New(t, fmt.Sprint(secret)))
	}}.testMainJob(t)
}

// Each obstacle has a reason, and both cards follow a key from its creation to its restore.
func TestLifeOfKeyOnSmartCardHSMs(t *testing.T) {
	hsmtest.NeedNewer(t, "more time")
	t.Parallel()
	a := hsmcard.New(t, "ours")
	b := hsmcard.New(t, "ours")
	first := preparedCard(t, a).start(t, "node1")
	second := preparedCard(t, b).start(t, "node2")
	formDeviceCluster(first, second)
	first.must("", first.chooseWrappingKey()...)
	second.says("node2 has it", "slots", "wrapping-key", "ca")
	why := []string{"keys", "list", "ca", "--why"}

	b.LeaveRoom(300)
	first.must("", "keys", "create", "ca", "key 1", "--type", "rsa-2048", "--decrypt")
	first.says("is full", why...)
	b.LeaveRoom(1 << 16)
	second.covered(1)
	for _, name := range []string{"First Root", "Second Root"} {
		first.must("", "keys", "certify", "ca", "key 1", "--purpose", "ca", "--name", name, "--replace", "--confirm")
		second.until("it has "+name, func() bool { return bytes.Contains(b.Files()[0xceff], []byte(name)) })
	}
	second.must("", "keys", "rename", "ca", "key 1", "key 2")
	first.until("it has the new label", func() bool { return bytes.Contains(a.Files()[0xc401], []byte("key 2")) })
	first.covered(1)

	code := first.recoveryCode()
	first.says("under the wrapping key", "backup", "coverage")
	first.must("", "keys", "destroy", "ca", "key 2", "--confirm", "key 2", "--reason", "a test")
	first.until("both cards are empty", func() bool { return len(a.Files())+len(b.Files()) == 4 })
	first.must(code, "keys", "restore", "ca", "key 2", "--destroyed")
	second.covered(1)

	second.must("", "keys", "create", "ca", "stays", "--non-extractable")
	first.says("not extractable", why...)
	preparedCard(t, hsmcard.New(t, "theirs")).start(t, "node3").join(first)
	first.says("node3: the device does not have the wrapping key", why...)
}

// TestReplacedSmartCardHSM follows the guide with two cards that show their device keys, and a replacement with the old serial number.
func TestReplacedSmartCardHSM(t *testing.T) {
	t.Parallel()
	a := hsmcard.New(t, "ours")
	b := hsmcard.New(t, "ours")
	a.ImitatePico(t)
	b.ImitatePico(t)
	first := preparedCard(t, a).start(t, "node1")
	second := preparedCard(t, b).start(t, "node2")
	formDeviceCluster(first, second)
	first.must("", first.chooseWrappingKey()...)
	proved := func() { // until then, node2 rightly reports that it copies no keys
		second.says("Token on node1 has it Token on node2 has it", "slots", "wrapping-key", "ca")
	}

	proved()
	first.must("", "keys", "create", "ca", "key 1")
	second.covered(1) // and no device key

	code := first.recoveryCode()
	file := filepath.Join(t.TempDir(), "backup.tar")
	first.must("", "backup", "create", "--file", file)
	if out := first.finds("keys only", code, "backup", "drill", file); strings.Contains(out, "Incomplete") || strings.Contains(out, hsmcard.PicoKey) {
		t.Errorf("the drill:\n%s", out)
	}

	b.Erase(t)
	first.says("the token of node2 was found erased", "keys", "list", "ca", "--why")
	second.losing("", "slots", "remove", "ca", "--yes")
	second.createSlot()
	proved()
	second.covered(1)
}
