package hsm_test

import (
	"bytes"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/miekg/pkcs11"
)

func TestCallsForASignature(t *testing.T) {
	dir := t.TempDir()
	cfg, network := hsmtest.NewNetwork(t, dir, hsmtest.SoftHSM(t, dir))
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
	key := generate(t, tok, hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign}, 1)
	for range 2 { // the first opens a session
		network.Take()
		if _, err := tok.Prove(key, challenge); err != nil {
			t.Fatal(err)
		}
	}
	if got := network.Take(); got.Calls != 2 {
		t.Errorf("a signature takes %v", got.By)
	}
}

// A remote is a token across a simulated network, with another program whose calls are not counted.
type remote struct {
	*hsm.Token
	*hsmtest.Network
	other *hsmtest.Foreign
}

// newRemote returns a token with key pairs that it has not listed yet.
func newRemote(t *testing.T, pairs int, limits ...string) remote {
	dir := hsmtest.InMemory(t)
	soft := hsmtest.SoftHSM(t, dir)
	cfg, network := hsmtest.NewNetwork(t, dir, soft, limits...)
	r := remote{hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote"), network, hsmtest.NewForeign(t, soft, "remote", hsmtest.Code)}
	if pairs > 0 {
		r.other.Make([]byte("old"), "old", pairs)
	}
	return r
}

func (r remote) calls(f func()) hsmtest.Traffic {
	r.Take()
	f()
	return r.Take()
}

func keyWithID(t *testing.T, o hsm.Objects, id []byte) hsm.Key {
	t.Helper()
	i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return bytes.Equal(k.ID, id) })
	if i < 0 {
		t.Fatalf("no key has the ID %q", id)
	}
	return o.Keys[i]
}

// The steps of a new key take the same calls on tokens of any size. Half of the old keys have no label, like Java's.
func TestCallsForOneKey(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	source := newRemote(t, 1)
	var counts []string
	for _, pairs := range []int{40, 300} {
		r := newRemote(t, pairs)
		for i := range pairs {
			private, public := hsmtest.NewECPair(t, elliptic.P256()).Halves(fmt.Sprint("java ", i), "")
			r.other.Create(private)
			r.other.Create(public)
		}

		if got := r.calls(func() { objects(t, r.Token) }); got.Calls > 7*2*pairs+50 {
			t.Errorf("the first listing of %d pairs takes %v", 2*pairs, got.By)
		}

		to := newReceiver(t, r.Token)
		envelope, keys := send(t, source.Token, to, objects(t, source.Token).Keys...)
		keys[0].ID = []byte("new")
		keys[0].Label = "new"
		keys[0].PublicStored.ID = []byte("new")

		keys[0].PublicStored.Label = "new"
		var key hsm.Key
		got := r.calls(func() {
			if _, err := r.Named(t.Context(), hsm.Names{IDs: [][]byte{keys[0].ID}, Labels: []string{"new"}}); err != nil {
				t.Fatal(err)
			}
			if a := receive(t, to, envelope, keys)[0]; a.Err != nil {
				t.Fatal(a.Err)
			}
			if err := r.Rename(t.Context(), keyWithID(t, objects(t, r.Token), keys[0].ID), []byte("newer"), "newer"); err != nil {
				t.Fatal(err)
			}

			o, err := r.Scan(t.Context(), 0, hsm.ScanRecent)
			if err != nil {
				t.Fatal(err)
			}
			key = keyWithID(t, o, []byte("newer"))
		})

		// The clock decides how often the four new objects are read again.
		if reads := got.By["C_GetAttributeValue"]; reads > 80 || !key.PublicObject {
			t.Errorf("among %d objects: %d readings, and the result is %+v", 4*pairs, reads, key)
		}

		others := withoutSessions(got)
		delete(others, "C_GetAttributeValue")
		counts = append(counts, fmt.Sprint(others))

		idle := withoutSessions(r.calls(func() { objects(t, r.Token) }))
		delete(idle, "C_GetAttributeValue")
		if !maps.Equal(idle, map[string]int{"C_FindObjectsInit": 1, "C_FindObjects": 2, "C_FindObjectsFinal": 1}) {
			t.Errorf("a search among %d objects takes %v", 4*pairs, idle)
		}
	}

	if counts[0] != counts[1] {
		t.Errorf("a small token takes %s, and a large one %s", counts[0], counts[1])
	}
}

// What another program has changed in old objects is found, also if the module's searches cannot be trusted.
func TestChangesOnALargeToken(t *testing.T) {
	testenv.Extended(t)
	for _, limit := range []string{"", "finds-no-labels", "finds-only-keys", "stops-reading"} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			r := newRemote(t, 70, limit)
			before := objects(t, r.Token)
			listed := func(o hsm.Objects, err error) hsm.Objects {
				if err != nil {
					t.Fatal(err)
				}
				return o
			}

			for _, label := range []string{"wanted", "free again"} {
				r.other.Relabel(oldID(1), label)
				if k := keyWithID(t, listed(r.Named(t.Context(), hsm.Names{Labels: []string{"wanted"}})), oldID(1)); k.Label != label {
					t.Errorf("the key %q is listed as %q", label, k.Label)
				}
			}

			r.other.SetID(oldID(2), []byte("taken"))
			if err := r.Rename(t.Context(), keyWithID(t, before, oldID(3)), []byte("taken"), "second"); hsm.CodeOf(err) != hsm.BadInput {
				t.Errorf("giving a key the new ID of another: %v", err)
			}

			r.other.SetID(oldID(4), []byte("moved"))
			r.other.SetClassID(oldID(7), []byte("half"), pkcs11.CKO_PUBLIC_KEY)
			for id, want := range map[string]bool{"moved": true, "half": true, string(oldID(4)): false} {
				if has, err := r.HasID(t.Context(), []byte(id)); has != want || err != nil {
					t.Errorf("the ID %q: %v, %v", id, has, err)
				}
			}

			r.other.Relabel(oldID(5), "unasked")
			if k := keyWithID(t, listed(r.Scan(t.Context(), 0, hsm.ScanAll)), oldID(5)); k.Label != "unasked" {
				t.Errorf("a look at all names lists %q", k.Label)
			}

			r.other.AllowDerive(oldID(6))
			if k := keyWithID(t, listed(r.Objects(t.Context(), 0, true)), oldID(6)); k.Usage&hsm.UseDerive == 0 {
				t.Error("a fresh listing has the old usage")
			}
		})
	}
}

// Many keys are imported at once, beside signatures, and nothing fails for lack of a session.
func TestLanes(t *testing.T) {
	testenv.Extended(t)
	for _, c := range []struct {
		name     string
		sessions int
		told     bool
		limit    string
	}{{name: "no limit"}, {"stated limit", 8, true, ""}, {"unstated limit", 5, false, ""}, {name: "ignored labels", limit: "ignores C_UnwrapKey 3"}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			const damaged = 9
			source := newRemote(t, 24)
			r := newRemote(t, 0, c.limit)
			r.Limit(c.sessions, c.told)
			if err := r.Module().Restart(t.Context()); err != nil {
				t.Fatal(err)
			}

			to := newReceiver(t, r.Token)
			signing := generate(t, r.Token, hsm.KeySpec{Type: "EC", Curve: "P-256"}, 1)
			envelope, keys := send(t, source.Token, to, objects(t, source.Token).Keys...)
			issuer := hsm.Certificate{ID: []byte("ca"), DER: []byte(hsmtest.NewECPair(t, elliptic.P256()).Certificate(t, "ca", "")[pkcs11.CKA_VALUE])}
			for i := damaged; i < len(keys); i++ {
				keys[i].Certificates = []hsm.Certificate{issuer}
			}

			keys[damaged].Blob = keys[0].Blob
			envelope.Listed = objects(t, r.Token).Generation // a listing would read in parallel on any network HSM
			r.Delay(2 * time.Millisecond)
			r.Take()

			var signers sync.WaitGroup
			for range 2 * c.sessions {
				signers.Go(func() {
					for range 30 {
						if _, err := r.Prove(signing, challenge); err != nil {
							t.Errorf("signing meanwhile: %v", err)
						}
					}
				})
			}

			for i, a := range receive(t, to, envelope, keys) {
				if (a.Err != nil) != (i == damaged) || (a.Err == nil && hsm.VerifyProof(keys[i].Public, challenge, a.Proof) != nil) {
					t.Errorf("key %d: %+v", i, a)
				}
			}

			signers.Wait()
			if got := r.Take(); (c.told && got.Refused > 0) || (got.AtOnce == 1) != (c.limit != "") {
				t.Errorf("%d calls at once, %d sessions refused", got.AtOnce, got.Refused)
			}
			if got, want := len(r.other.Objects()), 2*(len(keys)-1)+2*2+1; got != want {
				t.Errorf("the token has %d objects instead of %d", got, want)
			}
		})
	}
}

// A listing that makes progress outlasts its deadline, and single keys can be found and used before it ends.
func TestLongListing(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	const patience = 9 * time.Second // the first search reads all files, which takes SoftHSM seconds on a busy machine
	dir := hsmtest.InMemory(t)
	soft := hsmtest.SoftHSM(t, dir)
	cfg, network := hsmtest.NewNetwork(t, dir, soft)
	cfg.Patience = patience
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
	other := hsmtest.NewForeign(t, soft, "remote", hsmtest.Code)
	other.Make([]byte("old"), "old", 300)
	secret, err := rsa.GenerateKey(rand.Reader, 2048)
	for _, id := range []string{"first", "second"} {
		private, _ := hsmtest.NewPair(t, secret, err).Halves(id, id)
		other.Create(private)
	}

	network.Delay(75 * time.Millisecond)
	began := time.Now()
	var listing sync.WaitGroup
	defer listing.Wait()

	listing.Go(func() {
		if o, err := tok.Objects(t.Context(), 0, false); err != nil || len(o.Keys) != 302 || time.Since(began) < patience {
			t.Errorf("%d keys after %v: %v", len(o.Keys), time.Since(began), err)
		}
	})

	await.Until(t, time.Minute, "the listing runs", func() bool { return !tok.Module().Progressed().IsZero() })
	found, err := tok.Find(t.Context(), []byte("first"), oldID(7))
	if err != nil || len(found.Keys) != 3 {
		t.Fatalf("found %d keys: %v", len(found.Keys), err)
	}
	if _, err := tok.Prove(keyWithID(t, found, oldID(7)), challenge); err != nil || !tok.Unread() {
		t.Errorf("the signature has failed, or has waited for the listing: %v", err)
	}
	defer time.AfterFunc(time.Until(began.Add(patience+2*time.Second)), func() { network.Delay(0) }).Stop()

	if has, err := tok.HasID(t.Context(), oldID(7)); !has || err != nil {
		t.Errorf("asking for an ID meanwhile: %v, %v", has, err)
	}
	if got := network.Take(); got.By["C_GetAttributeValue"] > 7*300+100 {
		t.Errorf("a question during the listing has compared all objects again: %v", got.By)
	}
}
