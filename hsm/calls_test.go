package hsm_test

import (
	"bytes"
	"crypto/elliptic"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/miekg/pkcs11"
)

// withoutSessions returns the calls that do not open, check or close a session. How many parallel sessions are opened depends on timing.
func withoutSessions(got hsmtest.Traffic) map[string]int {
	by := maps.Clone(got.By)
	for _, name := range []string{"C_OpenSession", "C_GetSessionInfo", "C_CloseSession"} {
		delete(by, name)
	}
	return by
}

// The table in tools/bench/PROFILES.md explains these calls.
func TestCallsForOneCopy(t *testing.T) {
	t.Parallel()
	source := newRemote(t, 0)
	r := newRemote(t, 0)
	to := newReceiver(t, r.Token)

	var sent, received hsmtest.Traffic
	for id := range byte(2) { // the first copy shows how the module treats such keys and names
		key := generate(t, source.Token, kinds[0], id+1)
		var envelope hsm.Envelope
		var keys []hsm.Incoming
		sent = source.calls(func() { envelope, keys = send(t, source.Token, to, key) })

		envelope.NoSecrets = true
		envelope.Listed = objects(t, r.Token).Generation
		received = r.calls(func() {
			if a := receive(t, to, envelope, keys)[0]; a.Err != nil || !a.Final {
				t.Fatalf("the key arrives as %+v", a)
			}
		})
	}

	want := map[string]int{"C_GenerateKeyPair": 1, "C_GenerateKey": 1, "C_DeriveKey": 2, "C_WrapKey": 2, "C_DestroyObject": 5, "C_GetAttributeValue": 17}
	if got := withoutSessions(sent); !maps.Equal(got, want) {
		t.Errorf("sending a key takes %v", got)
	}

	want = map[string]int{"C_DeriveKey": 2, "C_UnwrapKey": 3, "C_CreateObject": 1, "C_SignInit": 2, "C_Sign": 2, "C_DestroyObject": 4, "C_GetAttributeValue": 17}
	if got := withoutSessions(received); !maps.Equal(got, want) {
		t.Errorf("receiving a key takes %v", got)
	}
}

// An import relies on the caller's listing only until something is written: otherwise a public key would be stored twice.
func TestImportListsAfterAWrite(t *testing.T) {
	t.Parallel()
	source := newRemote(t, 1)
	r := newRemote(t, 0)
	to := newReceiver(t, r.Token)
	envelope, keys := send(t, source.Token, to, objects(t, source.Token).Keys...)
	envelope.Listed = objects(t, r.Token).Generation
	before := len(r.other.Objects())

	for range 2 {
		if a := receive(t, to, envelope, keys)[0]; a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	if added := len(r.other.Objects()) - before; added != 3 {
		t.Errorf("two copies of a key and their public key are %d objects", added)
	}
}

// newFaultyRemote returns a token across a simulated network, behind a module that can be told to fail.
func newFaultyRemote(t *testing.T, limits ...string) (remote, *hsmtest.Faulty, hsm.Config) {
	dir := hsmtest.InMemory(t)
	soft := hsmtest.SoftHSM(t, dir)
	cfg, network := hsmtest.NewNetwork(t, dir, soft, limits...)
	cfg, faulty := hsmtest.NewFaulty(t, dir, cfg)
	token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
	return remote{token, network, hsmtest.NewForeign(t, soft, "remote", hsmtest.Code)}, faulty, soft
}

// contentOf returns the keys and certificates of a listing without their handles, and in the order of their IDs.
func contentOf(o hsm.Objects) (content []string) {
	for _, k := range o.Keys {
		content = append(content, fmt.Sprint(k.ID, k.Label, k.Kind(), k.Usage, k.Extractable, k.Mechanisms, k.Public, k.PublicObject, k.Rules))
	}
	for _, c := range o.Certificates {
		content = append(content, fmt.Sprint(c.ID, c.Label, c.DER))
	}
	slices.Sort(content)
	return content
}

// Attributes are read with one call where that is conclusive. Objects that lack different ones, values that exceed their buffers, and
// modules that deviate give the same listing as the long way does in SoftHSM.
func TestAttributesAtOnce(t *testing.T) {
	testenv.Extended(t)
	for name, c := range map[string]struct {
		limit string
		fault hsmtest.Fault
	}{
		"as the standard says":      {},
		"stops at a missing one":    {limit: "stops-reading"},
		"fails the whole template":  {limit: "hides * 111 5"},
		"reports an absurd length":  {fault: hsmtest.Fault{Call: "C_GetAttributeValue", Do: hsmtest.Garbage, Value: 1 << 26, Once: true}},
		"marks all as not readable": {fault: hsmtest.Fault{Call: "C_GetAttributeValue", Do: hsmtest.Garbage, Value: ^uint(0), Once: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, faulty, soft := newFaultyRemote(t, c.limit)
			for i, kind := range []hsm.KeySpec{kinds[0], kinds[3], kinds[4], kinds[1]} {
				generate(t, r.Token, kind, byte(i+1))
			}

			pair := hsmtest.NewECPair(t, elliptic.P256())
			private, public := pair.Halves(string(bytes.Repeat([]byte("id"), 150)), "long ID")
			r.other.Create(private)
			r.other.Create(public)
			r.other.Create(pair.Certificate(t, "certificate", "certificate"))
			if c.fault.Call != "" {
				faulty.Set(t, c.fault)
			}
			got := contentOf(objects(t, r.Token))

			r.Module().Close()
			local := hsmtest.Start(t, soft).Token(r.Serial)
			if err := local.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
				t.Fatal(err)
			}
			if want := contentOf(objects(t, local)); len(want) != 6 || !reflect.DeepEqual(got, want) {
				t.Errorf("the listing has\n%q\ninstead of\n%q", got, want)
			}
		})
	}
}

// Listings share a session. One that the device has closed, or in which a search has not ended, is replaced.
func TestSpareSession(t *testing.T) {
	t.Parallel()
	r, faulty, _ := newFaultyRemote(t)
	list := func() { objects(t, r.Token) }
	list()
	if got := r.calls(list); got.Calls != 4 || got.By["C_GetSessionInfo"] != 1 {
		t.Errorf("listing an empty token again takes %v", got.By)
	}

	for _, call := range []string{"C_GetSessionInfo", "C_FindObjectsFinal"} {
		faulty.Set(t, hsmtest.Fault{Call: call, Do: hsmtest.Return, Value: pkcs11.CKR_SESSION_HANDLE_INVALID, Once: true})
		got := r.calls(func() {
			list()
			list()
		})
		if got.By["C_CloseSession"] != 1 || got.By["C_OpenSession"] != 1 {
			t.Errorf("after a failure of %s: %v", call, got.By)
		}
	}
}

// The calls with which a new key is prepared and created.
func TestCallsForANewKey(t *testing.T) {
	t.Parallel()
	r := newRemote(t, 70)
	objects(t, r.Token)
	ask := func() {
		_, errKinds := r.Creates(t.Context())
		_, errNames := r.Named(t.Context(), hsm.NamesOf([]byte("new"), "new"))
		if errKinds != nil || errNames != nil {
			t.Fatal(errKinds, errNames)
		}
	}

	ask() // this also tests the searches
	want := map[string]int{"C_GetMechanismList": 2, "C_GetTokenInfo": 1, "C_FindObjectsInit": 3, "C_FindObjects": 4, "C_FindObjectsFinal": 3}
	if got := withoutSessions(r.calls(ask)); !maps.Equal(got, want) {
		t.Errorf("asking for the kinds of keys and for two names takes %v", got)
	}

	subject := []byte{0x30, 0}
	key, err := r.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("new"), Usage: hsm.UseSign, PublicSubject: subject})
	if err != nil || !bytes.Equal(key.PublicStored.Subject, subject) {
		t.Errorf("the public key has the subject %x: %v", key.PublicStored.Subject, err)
	}
}

func TestNewKeyWithoutPublicSubject(t *testing.T) {
	t.Parallel()
	r := newRemote(t, 0, "refuses C_GenerateKeyPair 101")
	spec := hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("new"), Usage: hsm.UseSign, PublicSubject: []byte{0x30, 0}}
	if key, err := r.Generate(t.Context(), spec); err != nil || !key.PublicObject {
		t.Errorf("a module that refuses the subject creates %+v: %v", key, err)
	}
}

// A fresh listing computes the check values again. If the device goes away meanwhile, a secret key must not seem to be another one.
func TestDeviceLostInFreshListing(t *testing.T) {
	t.Parallel()
	r, faulty, _ := newFaultyRemote(t)
	key := generate(t, r.Token, kinds[4], 1)

	faulty.Set(t, hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Lose, Value: pkcs11.CKR_DEVICE_REMOVED, Once: true})
	o, err := r.Objects(t.Context(), 0, true)
	if !faulty.Happened() {
		t.Fatalf("no check value was computed: %v", err)
	}
	if err == nil && !bytes.Equal(keyWithID(t, o, key.ID).Check, key.Check) {
		t.Errorf("the listing succeeds with %+v", o.Keys)
	}
}

// The budget is charged with the effort of a look, so that must include the calls in parallel sessions.
func TestEffortOfParallelCalls(t *testing.T) {
	t.Parallel()
	r := newRemote(t, 70)
	objects(t, r.Token)
	r.Delay(time.Millisecond) // so that the first session does not do all the work
	r.Take()

	o, err := r.Scan(t.Context(), 0, hsm.ScanAll)
	if got := r.Take(); err != nil || got.Calls < 140 || o.Effort.Calls != got.Calls {
		t.Errorf("%d calls were counted of %v: %v", o.Effort.Calls, got.By, err)
	}
}

// A MAC that fails may stay active in its session, and would make the next listing fail.
func TestSpareSessionAfterFailedMAC(t *testing.T) {
	t.Parallel()
	r, faulty, _ := newFaultyRemote(t)
	generate(t, r.Token, kinds[4], 1)

	faulty.Set(t, hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Return, Value: pkcs11.CKR_GENERAL_ERROR, Once: true})
	_, err := r.Objects(t.Context(), 0, true)
	if !faulty.Happened() {
		t.Fatalf("no check value was computed: %v", err)
	}
	objects(t, r.Token)
}
