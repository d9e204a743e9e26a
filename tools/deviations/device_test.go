package deviations

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// plain is an unknown HSM with all schemes. It cannot tell the type of DES3 keys, which only other programs have there.
const plain = "manufacturer Example\nmodel One\noaep\nwhole\nlists 1054\nrsa-pool\nhides */4 100=15\n"

// never is more writes than any test makes.
const never = 1 << 30

// A device is a stand-in with one token.
type device struct {
	*hsm.Token
	*result
	t                   *testing.T
	dir, serial, limits string
	cfg, behind         hsm.Config
	expected            objects // what the token should have
}

func newDevice(t *testing.T, c combination, r *result) *device {
	d := &device{result: r, t: t, dir: t.TempDir(), limits: plain + strings.Join(c, "\n") + "\n"}
	cfg, info := hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: plain}.Start(t, d.dir, "ca")
	d.cfg = cfg
	d.behind = hsmtest.SoftHSM(t, d.dir)
	d.serial = info.Serial
	return d
}

// start logs in with a new worker, which dies after a number of writes.
func (d *device) start(writes int) error {
	d.stop()
	d.write("limits", fmt.Appendf(nil, "%sdies-after %X\n", d.limits, writes))
	d.write("writes", nil)
	d.Token = hsmtest.Start(d.t, d.cfg).Token(d.serial)
	return d.Login(d.t.Context(), []byte(hsmtest.Code), false)
}

func (d *device) stop() {
	if d.Token != nil {
		d.Module().Close()
	}
}

func (d *device) write(name string, content []byte) {
	check(os.WriteFile(filepath.Join(d.dir, name), content, 0o600))
}

// writes counts those of the worker.
func (d *device) writes() int { return int(must(os.Stat(filepath.Join(d.dir, "writes"))).Size()) }

// save stops the device, and returns a function that stops it again and brings back its present state.
func (d *device) save() (restore func()) {
	d.stop()
	saved := d.t.TempDir()
	expected := slices.Clone(d.expected)
	check(os.CopyFS(saved, os.DirFS(d.dir)))
	return func() {
		d.stop()
		check(os.RemoveAll(d.dir))
		check(os.CopyFS(d.dir, os.DirFS(saved)))
		d.expected = slices.Clone(expected)
	}
}

// Generating RSA keys would take most of the time. Keys that can meet on a token come from different pools.
var selfTestPool, devicePool, peerPool = pool(2048, 2048, 2048, 2048, 3072), pool(2048, 3072), pool(2048, 3072)

func pool(sizes ...int) func() map[int][]byte {
	return sync.OnceValue(func() map[int][]byte {
		files := map[int][]byte{}
		for _, bits := range sizes {
			k := must(rsa.GenerateKey(rand.Reader, bits))
			for _, n := range []*big.Int{k.N, big.NewInt(int64(k.E)), k.D, k.Primes[0], k.Primes[1], k.Precomputed.Dp, k.Precomputed.Dq, k.Precomputed.Qinv} {
				files[bits] = append(files[bits], n.FillBytes(make([]byte, bits/8))...)
			}
		}
		return files
	})
}

func (d *device) fill(pool map[int][]byte) {
	for bits, keys := range pool {
		d.write(fmt.Sprint("rsa-", bits), bytes.Repeat(keys, 16))
	}
}

type objects []hsmtest.Object

// without removes one equal object for each of the others.
func (all objects) without(others objects) objects {
	all = slices.Clone(all)
	for _, other := range others {
		if i := slices.IndexFunc(all, func(o hsmtest.Object) bool { return maps.Equal(o, other) }); i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}

func (all objects) String() string {
	var names []string
	for _, o := range all {
		names = append(names, fmt.Sprintf("class %.1x, type %.1x, ID %q, label %q",
			o[pkcs11.CKA_CLASS], o[pkcs11.CKA_KEY_TYPE], o[pkcs11.CKA_ID], o[pkcs11.CKA_LABEL]))
	}
	return strings.Join(names, "; ")
}

// tool starts a program that uses the SoftHSM behind the stand-in. One that is running already can miss changes.
func (d *device) tool() *hsmtest.Foreign {
	return hsmtest.NewForeign(d.t, d.behind, "ca", hsmtest.Code)
}

func read(tool *hsmtest.Foreign) objects { return slices.Collect(maps.Values(tool.Objects())) }

// plant creates objects as another program.
func (d *device) plant(foreign objects) {
	tool := d.tool()
	defer tool.Close()
	before := read(tool)
	for _, o := range foreign {
		tool.Create(o)
	}
	d.expected = append(d.expected, read(tool).without(before)...)
}

// added returns the objects that have come since the last call. None may have gone or changed.
func (d *device) added(step string) objects {
	tool := d.tool()
	defer tool.Close()
	now := read(tool)
	before := d.expected
	if lost := before.without(now); len(lost) > 0 {
		d.fail("harmed", "%s: %s", step, lost)
	}
	d.expected = now
	return now.without(before)
}

// audit checks that exactly the objects of some keys have come, and returns them.
func (d *device) audit(step string, keys ...key) (theirs objects) {
	added := d.added(step)
	for _, k := range keys {
		theirs = append(theirs, d.auditKey(step, k, added)...)
	}
	if left := added.without(theirs); len(left) > 0 {
		d.fail("left over", "%s: %s", step, left)
	}
	return theirs
}

func (d *device) auditKey(step string, k key, among objects) (found objects) {
	for _, want := range k.objects() {
		i := slices.IndexFunc(among, func(o hsmtest.Object) bool {
			return o[pkcs11.CKA_CLASS] == want[pkcs11.CKA_CLASS] && o[pkcs11.CKA_ID] == want[pkcs11.CKA_ID]
		})
		if i < 0 && want[pkcs11.CKA_CLASS] == hsmtest.Number(pkcs11.CKO_CERTIFICATE) && d.keepsCertificate(k) {
			continue
		}
		if i < 0 {
			d.fail("wrong result", "%s: missing: %s", step, objects{want})
			continue
		}

		found = append(found, among[i])
		for a, value := range want {
			if among[i][a] != value {
				d.fail("wrong result", "%s: %s: attribute %X is %.40q, want %.40q", step, objects{want}, a, among[i][a], value)
			}
		}
	}

	return found
}
