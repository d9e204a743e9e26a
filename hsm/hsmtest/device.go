package hsmtest

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

//go:embed testdata/device.c
var deviceSource []byte

//go:embed testdata/*.h
var headers embed.FS

// A Device is a stand-in for a vendor's HSM: SoftHSM with the limits that the maker documents.
type Device struct {
	Name   string
	Label  string // of its only token; if empty, Keyferry may create tokens, or users label them
	Code   string // a code that it accepts
	Limits string // see testdata/device.c
}

// Devices lists the stand-ins. Tests with them show how Keyferry handles such responses, not that a real device gives them.
var Devices = []Device{
	{Name: "luna", Code: Code, Limits: `manufacturer SafeNet
model Luna K7
code 8 FF
code-locks A
first-code
calls 80000171 210A
lacks 210A
lacks 2109
oaep
refuses C_UnwrapKey 180
keeps-private 69
no-known-secrets
`},
	{Name: "nshield", Code: Code, Limits: `manufacturer nCipher Corp. Ltd
model nShield
code 0 100
missing C_InitToken
missing C_InitPIN
missing C_SetPIN
oaep
calls 210B 210A
lacks 2109
`},
	{Name: "securosys", Code: Code, Limits: `manufacturer Securosys SA
model Primus HSM
code 0 20
missing C_InitToken
missing C_InitPIN
missing C_SetPIN
lacks 2109
oaep
keeps-private 6A
`},
	{Name: "cloudhsm", Label: "hsm1", Code: "crypto_user:" + Code, Limits: `manufacturer Marvell Semiconductors, Inc.
model CloudHSM
label hsm1
code 8 40
code-form colon
missing C_InitToken
missing C_InitPIN
missing C_SetPIN
missing C_CopyObject
missing C_SetAttributeValue
calls 8000216F 210A
lacks 210A
lacks 2109
lacks 1105
oaep
lists 1054
whole
lacks-kdf 1
only-private
`},
	{Name: "yubihsm2", Label: "YubiHSM", Code: "0001" + Code, Limits: `manufacturer Yubico (www.yubico.com)
model YubiHSM
label YubiHSM
code C 44
code-form hex4
missing C_InitToken
missing C_InitPIN
missing C_SetPIN
missing C_CopyObject
lacks 210A
lacks 2109
lacks 1105
lacks 9
lacks 108A
lists 1054
whole
terse
no-session-objects
only-secrets
`},
	{Name: "sc-hsm", Label: "SmartCard-HSM (UserPIN)", Code: "648219", Limits: `module OpenSC Project
manufacturer www.CardContact.de
model PKCS#15 emulated
label SmartCard-HSM (UserPIN)
code 6 F
code-locks 3
missing C_InitToken
missing C_CopyObject
missing C_WrapKey
missing C_UnwrapKey
lacks 210A
lacks 2109
lacks 1105
lacks 9
stores-session-keys
only-secrets
`},
}

// Without returns the device with a limit lifted, as its administrator can do.
func (d Device) Without(limit string) Device {
	var kept strings.Builder
	for line := range strings.Lines(d.Limits) {
		if !strings.HasPrefix(line, limit) {
			kept.WriteString(line)
		}
	}
	d.Limits = kept.String()
	return d
}

// Start sets up the device in dir, with a token as the maker's tools would create it. The token gets label, unless the
// device has a fixed one.
func (d Device) Start(t testing.TB, dir, label string) (hsm.Config, hsm.TokenInfo) {
	t.Helper()
	cfg := SoftHSM(t, dir)
	tool := hsm.Start(cfg)
	_, err := tool.InitToken(t.Context(), label, []byte(OfficerCode), []byte(d.Code))
	tool.Close()
	if err != nil {
		t.Fatal(err)
	}

	cfg = d.wrap(t, dir, cfg)
	m := hsm.Start(cfg)
	defer m.Close()

	info, err := m.Info(t.Context())
	if err != nil || len(info.Tokens) == 0 {
		t.Fatalf("%+v, %v", info, err)
	}
	return cfg, info.Tokens[0]
}

// wrap wraps a SoftHSM in the device's limits.
func (d Device) wrap(t testing.TB, dir string, soft hsm.Config) hsm.Config {
	t.Helper()
	cfg := soft
	cfg.Name = d.Name
	cfg.Path = filepath.Join(dir, "device.so")
	Tool(t, "gcc")
	library, err := deviceLibrary()
	if err = errors.Join(err, os.WriteFile(cfg.Path, library, 0o700), os.WriteFile(filepath.Join(dir, "limits"), []byte(d.Limits), 0o600)); err != nil {
		t.Fatal(err)
	}
	cfg.Env = maps.Clone(soft.Env)
	cfg.Env["DEVICE_MODULE"] = soft.Path
	cfg.Env["DEVICE_DIR"] = dir
	return cfg
}

// deviceLibrary is the stand-in as a library, which is compiled once.
var deviceLibrary = sync.OnceValues(func() ([]byte, error) { return compile(deviceSource, "-ldl") })

// compile turns C into a shared library that is linked with another.
func compile(source []byte, link string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "device")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	if err := os.CopyFS(dir, headers); err != nil {
		return nil, err
	}

	path := filepath.Join(dir, "device.so")
	gcc := exec.Command("gcc", "-Wall", "-shared", "-fPIC", "-I", filepath.Join(dir, "testdata"), "-o", path, "-x", "c", "-", link)
	gcc.Stdin = bytes.NewReader(source)
	if out, err := gcc.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	return os.ReadFile(path)
}
