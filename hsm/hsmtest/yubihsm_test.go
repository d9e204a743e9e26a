package hsmtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Yubico's own client agrees with the emulator on the numbers of commands, types, algorithms, capabilities and errors.
func TestYubiHSMWithYubicosShell(t *testing.T) {
	y := NewYubiHSM(t, YubiHSMOptions{})
	y.AddOwnersKeys(t, 0x10)
	shell := func(code, action, want string) {
		t.Helper()
		args := []string{"--connector", y.URL, "--noproxy", "127.0.0.1", "--authkey", code[:4], "--password", code[4:], "--action"}
		if out, err := NewerCommand(t, "yubihsm-shell", append(args, strings.Fields(action)...)...).CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, and no %q in:\n%s", action, err, want, out)
		}
	}

	message := filepath.Join(t.TempDir(), "message")
	if err := os.WriteFile(message, []byte("message"), 0o600); err != nil {
		t.Fatal(err)
	}

	const generate = "generate-asymmetric-key -A ecp256 -c sign-ecdsa -i "
	shell(YubiHSMCode, "get-device-info", "2.4.0")
	shell("0001incorrect", "list-objects", "Failed to create session")
	shell(YubiHSMCode, "get-object-info -i 16 -t wrap-key", "aes256-ccm-wrap")
	shell(YubiHSMCode, "get-object-info -i 2 -t authentication-key", "delete-asymmetric-key:delete-opaque:export-wrapped:exportable-under-wrap")
	shell(YubiHSMLimitedCode, generate+"16", "0x0010")
	shell(YubiHSMLimitedCode, generate+"16", "already exists")
	shell(YubiHSMLimitedCode, "sign-ecdsa -A ecdsa-sha256 -i 16 --in "+message, "\nME") // a SEQUENCE in base64
	shell(YubiHSMLimitedCode, "delete-object -i 16 -t wrap-key", "Wrong permissions")
	y.LeaveRoom(t, 0)
	shell(YubiHSMCode, generate+"17", "torage")
	y.Unplug()
	shell(YubiHSMCode, "get-device-info", "Unable to find a suitable connector")
}
