package hsmtest

import (
	_ "embed"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

//go:embed testdata/service.c
var serviceSource []byte

var serviceLibrary = sync.OnceValues(func() ([]byte, error) { return compile(serviceSource, "-ldl") })

// A Service adds to a stand-in how some network HSMs behave: they throttle calls, keep destroyed keys, or need a login for each session.
// testdata/service.c has its behaviors and events.
type Service struct{ dir string }

// DeviceNamed returns one of Devices.
func DeviceNamed(name string) Device {
	return Devices[slices.IndexFunc(Devices, func(d Device) bool { return d.Name == name })]
}

// StartService is Start with a Service in front, whose behaviors are all off.
func (d Device) StartService(t testing.TB, dir, label string) (hsm.Config, hsm.TokenInfo, Service) {
	t.Helper()
	cfg, token := d.Start(t, dir, label)
	cfg.Env["SERVICE_MODULE"] = cfg.Path
	cfg.Env["SERVICE_DIR"] = dir
	cfg.Env["SERVICE_CODE"] = d.Code
	cfg.Path = filepath.Join(dir, "service.so")

	library, err := serviceLibrary()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(cfg.Path, library, 0o700); err != nil {
		t.Fatal(err)
	}
	return cfg, token, Service{dir}
}

// NetHSM starts a stand-in for Nitrokey's module, whose operator has the passphrase Code.
func NetHSM(t testing.TB, dir, label string) (hsm.Config, hsm.TokenInfo, Service) {
	t.Helper()
	d := Device{Name: "nethsm", Code: Code, Limits: `manufacturer Nitrokey GmbH
model NetHSM
missing C_InitToken
missing C_CopyObject
missing C_WrapKey
missing C_UnwrapKey
missing C_DeriveKey
`}
	cfg, token, s := d.StartService(t, dir, label)
	s.SetPassphrase(t, Code)
	return cfg, token, s
}

// On switches a behavior on.
func (s Service) On(t testing.TB, behavior string) {
	t.Helper()
	s.write(t, behavior, "")
}

// Off switches a behavior off.
func (s Service) Off(t testing.TB, behavior string) {
	t.Helper()
	if err := os.Remove(filepath.Join(s.dir, behavior)); err != nil {
		t.Fatal(err)
	}
}

// SetPassphrase changes the code of a NetHSM's operator, as its administrator does.
func (s Service) SetPassphrase(t testing.TB, code string) {
	t.Helper()
	s.write(t, "passphrase", code)
}

func (s Service) write(t testing.TB, name, text string) {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := errors.Join(os.WriteFile(path+".next", []byte(text), 0o600), os.Rename(path+".next", path)); err != nil {
		t.Fatal(err)
	}
}

// Count returns how often an event has happened.
func (s Service) Count(t testing.TB, event string) int {
	t.Helper()
	events, err := os.ReadFile(filepath.Join(s.dir, "events"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return strings.Count(string(events), event)
}
