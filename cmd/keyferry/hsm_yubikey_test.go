package main

import (
	"crypto/ecdsa"
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// The commands of the guide for a key that stays on its device, with Yubico's module on an emulated card.
func TestCommandsForPIVSlots(t *testing.T) {
	t.Parallel()
	readers := pivcard.Start(t)
	card := pivcard.NewYubiKey(t, pivcard.Firmware{5, 2, 7})
	dir := t.TempDir()
	readers.Insert(t, 0, card)
	m := hsm.Start(hsm.Config{Name: "yubikey", Path: pivcard.YKCS11(t), Env: readers.Env})
	info, err := m.Info(t.Context())
	m.Close()
	if err != nil || len(info.Tokens) != 1 {
		t.Fatalf("%+v, %v", info, err)
	}

	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, dir), func(c *config.File, _ int) {
		c.Modules = append(c.Modules, config.Module{Name: "yubikey", Path: pivcard.YKCS11(t), Env: readers.Env})
	})

	n.start()
	n.must("", "init", "--name", "pki")
	n.must(pivcard.DefaultPIN+"\n", "slots", "create", "yubikey", "--module", "yubikey", "--mode", "kept", "--serial", info.Tokens[0].Serial)
	const key = pivcard.ManagementKey + "\r\n"
	create := []string{"keys", "create", "yubikey", "--piv-slot", "9A", "--non-extractable"}

	refuses := func(says string, args ...string) {
		t.Helper()
		if _, err := n.keyferry(key, args...); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v", args, err)
		}
	}

	refuses("choose a PIV slot", "keys", "create", "yubikey", "--label", "root")
	refuses("possibly a key that the module does not show", create...) // as on all firmware before 5.3
	_, refusal := n.keyferry(key, create...)
	refuses("add --accept-loss", "keys", "create", "yubikey", "--piv-slot", "9d", "--non-extractable", // an ID is for one PIV slot
		"--accept-loss", lossFlag.FindStringSubmatch(refusal.Error())[1])
	refuses("add --non-extractable", "keys", "create", "yubikey", "--piv-slot", "9a")
	n.losing(key, create...)
	first := card.PublicKey(pivcard.Authentication).(*ecdsa.PublicKey)
	if out := n.must("", "keys", "certify", "yubikey", "01", "--name", "Root"); !strings.Contains(out, "applications do not find it on the token") {
		t.Error(out)
	}

	var s issuing.Status
	if err := json.Unmarshal([]byte(n.must(key, "keys", "write-certificate", "yubikey", "01", "-o", "json")), &s); err != nil ||
		s.NotOnToken || len(s.Chain) != 1 {
		t.Errorf("%+v, %v", s, err)
	}

	refuses("add --accept-loss", create...)
	if !first.Equal(card.PublicKey(pivcard.Authentication)) {
		t.Fatal("the key was replaced unasked")
	}

	n.losing(key, create...)
	if first.Equal(card.PublicKey(pivcard.Authentication)) {
		t.Error("the key was not replaced")
	}
}
