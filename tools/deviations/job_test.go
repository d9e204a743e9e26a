package deviations

import (
	"cmp"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/miekg/pkcs11"
)

// A job is the main job between a device with deviations and a plain peer, which is also the admin token.
type job struct {
	*result
	t            *testing.T
	device, peer *device
	switches     combination
	incoming     []key  // of the peer
	preferred    string // the scheme of the peer, if the device has it
	tested       []hsm.Ability
	testWrites   int // of the self-test
}

var challenge = []byte("a challenge of thirty-two bytes.")

func newJob(t *testing.T, c combination, r *result) *job {
	j := &job{result: r, t: t, switches: c, device: newDevice(t, c, r), peer: newDevice(t, nil, r), preferred: c.value("peer-prefers")}
	j.peer.fill(peerPool())
	check(j.peer.start(never))
	for _, spec := range specs("peer") {
		j.incoming = append(j.incoming, must(j.peer.create(spec)))
	}
	j.peer.equip()
	j.device.plant(foreign(t, j.incoming[0]))
	return j
}

// run does each part of the job, whatever the self-test says, and compares the results.
func (j *job) run() {
	d := j.device
	d.fill(selfTestPool())
	err := d.start(never)
	if err == nil {
		j.tested, err = d.SelfTest(j.t.Context())
	}

	if e, is := errors.AsType[*hsm.Error](err); is && e.RV == pkcs11.CKR_DEVICE_MEMORY { // the reference path must find it full too
		j.refusals = append(j.refusals, "self-test: "+err.Error())
		d.audit("self-test")
		return
	}

	if err != nil {
		j.fail("no answer", "self-test: %v", err)
		return
	}
	j.testWrites = d.writes()
	d.audit("self-test")

	d.fill(devicePool())
	for _, o := range d.equip() {
		if !identity.IsTransport([]byte(o[pkcs11.CKA_ID])) {
			j.fail("left over", "transport keys: %s", objects{o})
		}
	}

	var own []key
	for _, spec := range specs("device") {
		if k, err := d.create(spec); err != nil {
			j.compare("create", spec, j.says(spec, hsm.OnlySend), err)
		} else {
			own = append(own, k)
		}
	}

	d.audit("create", own...)
	j.copyAll(hsm.OnlySend, d, j.peer, own)
	j.copyAll(hsm.OnlyReceive, j.peer, d, j.incoming)
	own = slices.DeleteFunc(own, func(k key) bool { return !j.says(k.KeySpec, hsm.OnlySend) || !j.says(k.KeySpec, hsm.OnlyReceive) })
	own = slices.DeleteFunc(own, j.failsBackup)
	j.works = j.restoreAll(own) == len(j.incoming)
}

// failsBackup returns whether the self-test rules out a backup of a key. If so, it checks that a backup does fail.
func (j *job) failsBackup(k key) bool {
	ruledOut := slices.ContainsFunc(j.tested, func(a hsm.Ability) bool { return a.Kind() == k.Kind() && a.BackupNote != "" })
	if ruledOut {
		_, err := j.backUp(k, rewrap.Address{Transport: must(ecdh.P521().GenerateKey(rand.Reader)).PublicKey().Bytes()})
		j.compare("back up", k.KeySpec, false, err)
	}
	return ruledOut
}

// says returns whether keys of a kind go one way, according to the self-test.
func (j *job) says(spec hsm.KeySpec, way string) bool {
	return hsm.Travels(j.tested, way) == "" && slices.ContainsFunc(j.tested, func(a hsm.Ability) bool {
		return a.Name == "export and import "+spec.Kind() && (a.OK || a.Only == way)
	})
}

func (j *job) compare(step string, spec hsm.KeySpec, predicted bool, err error) {
	switch {
	case predicted && err != nil:
		j.fail("false yes", "%s, %s: %v", step, spec.Type, err)
	case !predicted && err == nil:
		j.fail("false no", "%s, %s: %v", step, spec.Type, slices.DeleteFunc(slices.Clone(j.tested), func(a hsm.Ability) bool { return a.OK }))
	case err != nil:
		j.refusals = append(j.refusals, fmt.Sprintf("as predicted: %s, %s: %v", step, spec.Type, err))
	}
}

// common returns the scheme by which keys go one way, according to the self-test.
func (j *job) common(way string) string {
	schemes := hsm.SchemesOf(j.tested, way)
	return cmp.Or(hsm.CommonScheme(schemes, []string{j.preferred}), hsm.CommonScheme(schemes, hsm.Schemes()))
}

// copyAll copies keys by the common scheme and by each that the self-test rules out, and removes the copies.
func (j *job) copyAll(way string, from, to *device, keys []key) {
	for _, scheme := range hsm.Schemes() {
		passed := slices.Contains(hsm.SchemesOf(j.tested, way), scheme)
		step := way + " by " + scheme
		if passed && scheme != j.common(way) {
			continue
		}
		for i, err := range to.receive(step, keys, func(k key) error { return from.copy(to, scheme, k) }) {
			j.compare(step, keys[i].KeySpec, passed && j.says(keys[i].KeySpec, way), err)
		}
	}
}

// receive brings keys to the device, audits them, signs with them in a new worker, and destroys them. It returns an error for each.
func (d *device) receive(step string, keys []key, bring func(key) error) []error {
	errs := make([]error, len(keys))
	var arrived []key
	for i, k := range keys {
		if errs[i] = bring(k); errs[i] == nil {
			arrived = append(arrived, k)
		}
	}

	d.audit(step, arrived...)
	if len(arrived) == 0 {
		return errs
	}

	started := d.start(never)
	for i, k := range keys {
		if errs[i] == nil {
			errs[i] = cmp.Or(started, d.sign(k), d.destroy(k))
		}
	}
	return errs
}

// equip creates the transport keys that the device allows, and returns the new objects.
func (d *device) equip() objects {
	_, byECDH := tokens.EnsureTransport(d.t.Context(), d.Token, "node")
	_, byRSA := tokens.EnsureRSA(d.t.Context(), d.Token, "node")
	if err := errors.Join(byECDH, byRSA); err != nil {
		d.refusals = append(d.refusals, "transport keys: "+err.Error())
	}
	return d.added("transport keys")
}

// copy makes the calls of node/keys/keysync.
func (d *device) copy(to *device, scheme string, k key) error {
	ctx := d.t.Context()
	transports, err := tokens.TransportKeys(ctx, to.Token)
	i := slices.IndexFunc(transports, func(k tokens.TransportKey) bool { return k.Scheme == hsm.TransportScheme(scheme) })
	if i < 0 {
		return errors.Join(err, errors.New("no transport key"))
	}

	exp, err := d.ExportBy(ctx, scheme)
	if err != nil {
		return fmt.Errorf("beginning the export: %w", err)
	}
	defer exp.Close()

	address := rewrap.Address{Transport: transports[i].Public}
	bundle, err := address.Wrap(ctx, exp)
	if err != nil {
		return fmt.Errorf("addressing: %w", err)
	}

	packaged, head, err := d.wrap(k, exp.Wrap)
	if err != nil {
		return fmt.Errorf("wrapping: %w", err)
	}

	envelope := address.Envelope(bundle, transports[i].Ref)
	envelope.Scheme = scheme
	imp, err := to.Import(ctx, envelope)
	if err != nil {
		return fmt.Errorf("beginning the import: %w", err)
	}
	defer imp.Close()
	return to.unwrap(packaged, head, imp.Unwrap)
}

func (d *device) wrap(k key, wrap func(context.Context, []hsm.Ref) ([]hsm.Wrapped, error)) (packaged syncpkg.Key, head []byte, err error) {
	listed, all, err := d.find(k)
	if err != nil {
		return packaged, nil, err
	}
	if why := keyforms.Obstacle(listed); why != "" {
		return packaged, nil, errors.New(why)
	}
	wrapped, err := wrap(d.t.Context(), []hsm.Ref{listed.Ref})
	if err != nil {
		return packaged, nil, err
	}
	packaged, err = keyforms.Wrapped(listed, wrapped[0], keyforms.NewCertificateIndex(all))
	return packaged, wrapped[0].Head, err
}

func (d *device) unwrap(k syncpkg.Key, head []byte, unwrap func(context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error)) error {
	in := must(keyforms.Incoming(k))
	in.Head = head
	arrived, err := unwrap(d.t.Context(), challenge, []hsm.Incoming{in})
	if err == nil && arrived[0].Err != nil {
		err = arrived[0].Err
	}
	if err != nil {
		return fmt.Errorf("unwrapping: %w", err)
	}
	return hsm.VerifyProof(k.Public, challenge, arrived[0].Proof)
}

// restoreAll backs keys up, destroys them and restores them, and returns how many came back.
func (j *job) restoreAll(keys []key) (restored int) {
	ctx := j.t.Context()
	d := j.device
	defer d.audit("destroy")

	if len(keys) == 0 {
		return 0
	}

	holder := must(ecdh.P521().GenerateKey(rand.Reader))
	lock := must(j.peer.MakeLock(ctx, 1, [][]byte{holder.PublicKey().Bytes()}))
	opening := must(j.peer.OpenLock(ctx, lock))
	defer opening.Close()

	check(cmp.Or(opening.TakeWith(ctx, 0, holder.Bytes()), opening.Open(ctx)))
	address := rewrap.Address{Transport: lock.Public}
	for i, err := range d.receive("restore", keys, func(k key) error {
		bundles, err := j.backUp(k, address)
		if err != nil {
			return fmt.Errorf("backing up: %w", err)
		}
		if err := d.destroy(k); err != nil {
			return err
		}

		transport, err := rewrap.EnsureTransportKey(ctx, d.Token, "node", hsm.SchemesOf(j.tested, hsm.OnlyReceive), hsm.Scheme)
		if err != nil {
			return err
		}

		imp, err := transport.Open(ctx, opening, address, bundles[0])
		if err != nil {
			return err
		}
		defer imp.Close()
		return d.unwrap(bundles[0].Keys[0], nil, imp.Unwrap)
	}) {
		j.compare("restore", keys[i].KeySpec, true, err)
		if err == nil {
			restored++
		}
	}

	return restored
}

// backUp makes the calls of node/backups.
func (j *job) backUp(k key, to rewrap.Address) ([]rewrap.Bundle, error) {
	admin := func() (*hsm.Token, error) { return j.peer.Token, nil }
	exp, err := rewrap.Source{Token: j.device.Token, Node: "node", Schemes: hsm.SchemesOf(j.tested, hsm.OnlySend), Admin: admin}.Export(j.t.Context(), to)
	if err != nil {
		return nil, err
	}
	defer exp.Close()

	packaged, _, err := j.device.wrap(k, exp.Wrap)
	if err == nil {
		err = j.device.unwrap(packaged, nil, exp.Try)
	}
	if err != nil {
		return nil, err
	}
	return exp.Bundles(j.t.Context(), []syncpkg.Key{packaged})
}
