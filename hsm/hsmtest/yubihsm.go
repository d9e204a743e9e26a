package hsmtest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest/yubihsm"
)

// The label of a YubiHSM's token, and its authentication codes.
const (
	YubiHSMLabel       = "YubiHSM"
	YubiHSMCode        = "0001password"    // from the factory; it may do everything
	YubiHSMLimitedCode = "0002application" // it manages and uses key pairs and certificates, but creates no wrap keys
)

// A YubiHSM is an emulated YubiHSM 2 with Yubico's real module. It needs `make test-devices`.
type YubiHSM struct {
	*yubihsm.Device
	Config hsm.Config // with its Env, any program can load the module
	Serial string
	URL    string // of the connector
}

// YubiHSMOptions choose other versions than firmware 2.4 and the current module.
type YubiHSMOptions struct {
	OldFirmware bool // 2.3
	OldModule   bool // 2.6, from Debian 13
}

var yubiHSMs atomic.Uint32

// NewYubiHSM runs a device that has only its two authentication keys, until the test ends.
func NewYubiHSM(t testing.TB, o YubiHSMOptions) *YubiHSM {
	t.Helper()
	suite := "unstable"
	minor := byte(4)
	serial := 20000000 + yubiHSMs.Add(1)
	if o.OldModule {
		suite = "trixie"
	}
	if o.OldFirmware {
		minor = 3
	}

	path := findNewer(t, "the YubiHSM's module", "yubihsm/"+suite+"/yubihsm_pkcs11.so")
	dir := t.TempDir()
	device := yubihsm.New(serial, minor)
	conf := filepath.Join(dir, "yubihsm_pkcs11.conf")
	server := httptest.NewServer(device)
	t.Cleanup(server.Close)
	if err := os.WriteFile(conf, []byte("connector = "+server.URL+"\nnoproxy = 127.0.0.1\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	y := &YubiHSM{Device: device, Serial: fmt.Sprint(serial), URL: server.URL, Config: hsm.Config{Name: "yubihsm", Path: path,
		Lock: filepath.Join(dir, "lock"), Env: map[string]string{"YUBIHSM_PKCS11_CONF": conf, "LD_LIBRARY_PATH": filepath.Dir(path)}}}
	can := yubihsm.CanManage(yubihsm.PrivateKey) | yubihsm.CanManage(yubihsm.Opaque) | yubihsm.CanGetOpaque |
		yubihsm.CanSignPKCS1 | yubihsm.CanSignPSS | yubihsm.CanSignECDSA | yubihsm.CanDecryptPKCS1 | yubihsm.CanDecryptOAEP |
		yubihsm.CanExport | yubihsm.CanImport | yubihsm.Exportable
	y.put(t, yubihsm.Login(2, YubiHSMLimitedCode[4:], can, can))
	return y
}

func (y *YubiHSM) put(t testing.TB, o yubihsm.Object) {
	t.Helper()
	o.Domains = yubihsm.AllDomains
	if err := y.Put(o); err != nil {
		t.Fatal(err)
	}
}

// Open starts the module and logs in.
func (y *YubiHSM) Open(t testing.TB, code string) *hsm.Token {
	t.Helper()
	tok := Start(t, y.Config).Token(y.Serial)
	if err := tok.Login(t.Context(), []byte(code), false); err != nil {
		t.Fatal(err)
	}
	return tok
}

// AddOwnersKeys stores an AES wrap key and an HMAC key with one ID and the label "owner". The test fails unless they are unchanged at its end.
func (y *YubiHSM) AddOwnersKeys(t testing.TB, id uint16) {
	t.Helper()
	value := make([]byte, 32)
	rand.Read(value)
	y.put(t, yubihsm.Object{Type: yubihsm.HMACKey, ID: id, Label: "owner", Algorithm: yubihsm.HMACSHA256, Value: value, Can: yubihsm.CanSignHMAC})
	y.put(t, yubihsm.Object{Type: yubihsm.WrapKey, ID: id, Label: "owner", Algorithm: yubihsm.WrapAES256, Value: value,
		Can: yubihsm.CanExport | yubihsm.CanImport, Delegated: yubihsm.All})
	owners := func() []yubihsm.Object {
		return slices.DeleteFunc(y.Objects(), func(o yubihsm.Object) bool { return o.ID != id || o.Label != "owner" })
	}

	before := owners()
	t.Cleanup(func() {
		if after := owners(); !reflect.DeepEqual(before, after) {
			t.Errorf("the owner's keys were %v, and are %v", before, after)
		}
	})
}

// YubiHSMWrapKey is the name of the key that LoadWrapKey stores.
const YubiHSMWrapKey = "yubihsm:0010"

// LoadWrapKey stores or replaces the owner's wrap key. Devices that get the same secret share it.
func (y *YubiHSM) LoadWrapKey(t testing.TB, secret byte) {
	t.Helper()
	y.Delete("Wrap key")
	y.put(t, yubihsm.Object{Type: yubihsm.WrapKey, ID: 0x10, Label: "Wrap key", Algorithm: yubihsm.WrapAES256, Value: bytes.Repeat([]byte{secret}, 32),
		Can: yubihsm.CanExport | yubihsm.CanImport, Delegated: yubihsm.All})
}

// LeaveRoom adds or removes objects until there is room for n more, or as near to that as possible. The module does not list them.
func (y *YubiHSM) LeaveRoom(t testing.TB, n int) {
	t.Helper()
	filler := yubihsm.Login(0, rand.Text(), 0, 0)
	filler.Label = "filler"
	y.Delete(filler.Label)
	for range yubihsm.MaxObjects - n - len(y.Objects()) {
		y.put(t, filler)
	}
}
