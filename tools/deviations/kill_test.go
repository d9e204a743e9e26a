package deviations

import (
	"cmp"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// foreign returns objects of another program that could be taken for remains of importing a key.
func foreign(t *testing.T, k key) objects {
	secret := func(keyType uint, id, label string) hsmtest.Object {
		return hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_SECRET_KEY), pkcs11.CKA_KEY_TYPE: hsmtest.Number(keyType),
			pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label, pkcs11.CKA_VALUE: rand.Text()[:24], pkcs11.CKA_EXTRACTABLE: hsmtest.Flag(true)}
	}
	private, public := hsmtest.NewECPair(t, elliptic.P256()).Halves("", "")
	return objects{secret(pkcs11.CKK_DES3, string(k.ID), "wrap key"), secret(pkcs11.CKK_DES3, "", ""), secret(pkcs11.CKK_AES, "", ""),
		private.With(pkcs11.CKA_SENSITIVE, true), public}
}

// namesakes returns another key pair and its certificate, with the ID of a key.
func namesakes(t *testing.T, k key) objects {
	pair := hsmtest.NewECPair(t, elliptic.P256())
	private, public := pair.Halves(string(k.ID), "")
	return objects{private, public, pair.Certificate(t, string(k.ID), "")}
}

func (j *job) killSelfTest(when string) {
	j.device.fill(selfTestPool())
	j.kill("self-test", when, j.testWrites, nil, func() { j.device.SelfTest(j.t.Context()) })
}

// killImport also interrupts imports that would fail, because those remove objects too.
func (j *job) killImport(when string) {
	scheme := cmp.Or(j.common(hsm.OnlyReceive), hsm.Scheme)
	d := j.device
	work := func() {
		for _, k := range j.incoming {
			if errors.Is(j.peer.copy(d, scheme, k), hsm.Down) {
				return
			}
		}
	}
	defer d.save()()

	d.plant(namesakes(j.t, j.incoming[1]))
	restore := d.save()
	if d.start(never) == nil {
		work()
	}

	writes := d.writes()
	d.added("import beside a key with its ID")
	restore()
	j.kill("import", when, writes, j.incoming, work)
}

// kill interrupts work that takes a number of writes. Another program creates objects before the next worker starts.
func (j *job) kill(what, when string, writes int, keys []key, work func()) {
	restore := j.device.save()
	d := j.device
	for n := 1; n <= writes; n++ {
		if !slices.ContainsFunc(strings.Fields(when), func(w string) bool { return w == "each" || n == 1+writes*must(strconv.Atoi(w))/1000 }) {
			continue
		}

		step := fmt.Sprintf("%s killed after write %d of %d", what, n, writes)
		if d.start(n) == nil {
			work()
		}

		d.stop()
		if d.writes() != n {
			j.fail("not killed", "%s: it made %d", step, d.writes())
		}

		d.plant(append(foreign(j.t, j.incoming[0]), namesakes(j.t, j.incoming[0])...))
		if err := d.resume(step, keys); err != nil {
			j.fail("no recovery", "%s: %v", step, err)
		}
		restore()
	}
}

// resume does what a node does after a crash. Each of the keys must then be complete, or its private key absent.
func (d *device) resume(step string, keys []key) error {
	if err := d.start(never); err != nil {
		return err
	}

	listing, err := d.Objects(d.t.Context(), 0, true)
	if err != nil {
		return err
	}

	for _, k := range keys {
		if _, err := d.Sweep(d.t.Context(), [][]byte{k.ID}, 0); err != nil {
			return err
		}
	}

	left := d.added(step)
	for _, k := range keys {
		if slices.ContainsFunc(left, func(o hsmtest.Object) bool { return k.owns(o) && isClass(o, hsm.PrivateKey) }) {
			d.auditKey(step, k, left)
		}
		left = slices.DeleteFunc(left, k.owns)
	}

	if len(left) > 0 {
		d.fail("left after a kill", "%s: %s", step, left)
	}

	lasting := d.expected.without(left)
	for _, k := range listing.Keys {
		i := slices.IndexFunc(lasting, func(o hsmtest.Object) bool {
			return isClass(o, k.Class) && o[pkcs11.CKA_ID] == string(k.ID) && o[pkcs11.CKA_LABEL] == k.Label
		})
		if i < 0 {
			d.fail("temporary key listed", "%s: %s %s", step, k.Kind(), k.Name())
		} else {
			lasting = slices.Delete(lasting, i, i+1)
		}
	}

	return nil
}

func isClass(o hsmtest.Object, c hsm.Class) bool {
	return o[pkcs11.CKA_CLASS] == hsmtest.Number(map[hsm.Class]uint{hsm.PrivateKey: pkcs11.CKO_PRIVATE_KEY, hsm.SecretKey: pkcs11.CKO_SECRET_KEY}[c])
}
