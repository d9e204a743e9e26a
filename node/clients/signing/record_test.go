package signing

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
	"go.etcd.io/bbolt"
)

// A fragileSite can lose its majority and the answers of the cluster, and its writes can fail.
type fragileSite struct {
	*site
	acts.Replica
	alone, losesAnswers bool

	writes atomic.Int64
	fault  func(write func() error) error
}

func (s *fragileSite) Status() cluster.Status {
	status := s.Replica.Status()
	status.Quorum = !s.alone
	return status
}

func (s *fragileSite) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	index, err := s.Replica.Apply(ctx, cmd, caller)
	if s.losesAnswers {
		return 0, model.Uncertain
	}
	return index, err
}

func (s *fragileSite) Close() error { return s.Replica.Close() }

func newFragileSite(t *testing.T) *fragileSite {
	s := &fragileSite{site: newSite(t)}
	disk, err := store.Open(t.TempDir(), func(_ string, write func() error) error {
		s.writes.Add(1)
		if s.fault != nil {
			return s.fault(write)
		}
		return write()
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { disk.Close() })
	disk.NoSync()

	host := *s.h // the fixture still closes its own parts
	s.Replica = host.Cluster
	host.Cluster = s
	host.Store = disk
	s.Signing = New(&host, s.site, s.site, nobody{})
	return s
}

// crash drops all that is in memory, once a write in the background has ended.
func (s *fragileSite) crash() {
	s.stored.mu.Lock()
	s.Signing = New(s.h, s.site, s.site, nobody{})
}

// sign returns the error of a request for a signature.
func (s *fragileSite) sign(t *testing.T, c Credential) *Error {
	t.Helper()
	made, err := s.Sign(t.Context(), c, digestOf("a release", "p256", ECDSA, "sha256"))
	if (err == nil) == (made.Signature == nil) {
		t.Fatalf("%+v, %v", made, err)
	}
	refusal, _ := errors.AsType[*Error](err)
	return refusal
}

// signCounted has a client without a record sign, and waits until the counts are stored.
func (s *fragileSite) signCounted(t *testing.T, c Credential, n int) {
	t.Helper()
	s.counts.mu.Lock()
	s.counts.open = true // no write in the background, which would race with the faults of a test
	s.counts.mu.Unlock()
	for range n {
		if err := s.sign(t, c); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.storeCounts(nil); err != nil {
		t.Fatal(err)
	}
}

func (s *site) entriesOf(act string) []model.Entry {
	return slices.DeleteFunc(slices.Clone(s.h.State().Audit), func(e model.Entry) bool { return e.Act != act })
}

func TestCountsSurviveCrash(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	c := s.client(t, NewClient{Name: "web"})
	expect := func(when string, signatures, gaps int) {
		t.Helper()
		s.report(t.Context(), true)
		if total := s.h.State().Clients["web"].Total(); total.Count != signatures || len(s.entriesOf(model.ActCountGap)) != gaps {
			t.Fatalf("%s: %d signatures, and the gaps %+v", when, total.Count, s.entriesOf(model.ActCountGap))
		}
	}

	s.crash()
	expect("a crash before any use", 0, 0)
	s.Signing.Stop()
	if s.writes.Load() != 0 {
		t.Errorf("an idle node has written %d times", s.writes.Load())
	}

	s.signCounted(t, c, 3)
	before := s.writes.Load()
	s.storeCounts(nil)
	s.sign(t, c)
	if s.writes.Load() != before {
		t.Error("unchanged counts or a later signature have caused a write")
	}

	s.crash()
	expect("a crash", 3, 1)
	s.crash()
	expect("a crash without a use since the last one", 3, 1)

	s.signCounted(t, c, 2)
	s.alone = true
	s.ReportLast()
	s.Signing.Stop()
	s.crash()
	s.alone = false
	expect("an orderly stop without a majority", 5, 1)
}

func TestCountsOfClosedClientAreReportedAtOnce(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	c := s.client(t, NewClient{Name: "web"})
	reported := func() int {
		s.report(t.Context(), false)
		return s.h.State().Clients["web"].Total().Count
	}

	s.signCounted(t, c, 1)
	first := reported()
	s.signCounted(t, c, 2)
	withinHour := reported()
	s.close(t, "web")
	if closed := reported(); first != 1 || withinHour != 1 || closed != 3 {
		t.Errorf("the log has %d signatures, then %d, and %d after closing; want 1, 1 and 3", first, withinHour, closed)
	}
}

// TestFailingWritesOfUses interrupts each write on the way to the audit log in each way, and loses each answer of the cluster.
func TestFailingWritesOfUses(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	counted := s.client(t, NewClient{Name: "web"})
	recorded := s.client(t, NewClient{Name: "build", Record: true})
	rounds := 0
	for choices := range 32 {
		chosen := func(bit int) bool { return choices>>bit&1 == 1 }
		s.signCounted(t, counted, 2)
		if err := s.sign(t, recorded); err != nil {
			t.Fatal(err)
		}

		failing := s.writes.Load() + 1 + int64(choices>>3) // the move to the outbox, the removal from there, or none
		s.losesAnswers = chosen(0)
		s.fault = func(write func() error) error {
			if s.writes.Load() != failing {
				return write()
			}
			if chosen(1) {
				write()
			}
			return errors.New("the disk fails")
		}

		s.report(t.Context(), true)
		s.fault = nil
		s.losesAnswers = false
		if chosen(2) {
			s.crash()
		}
		s.report(t.Context(), true)

		rounds++
		clients := s.h.State().Clients
		if clients["web"].Total().Count != 2*rounds || len(s.entriesOf(model.ActUse)) != rounds || s.Undelivered() != 0 {
			t.Fatalf("after the faults %05b: %+v, %d records, %d waiting", choices, clients["web"].Total(), len(s.entriesOf(model.ActUse)), s.Undelivered())
		}
	}
}

func TestNoResultWithoutRecord(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	c := s.client(t, NewClient{Name: "build", Record: true})
	s.fault = func(func() error) error { return errors.New("no space left") }
	for range 2 {
		if err := s.sign(t, c); err == nil || err.Status != http.StatusServiceUnavailable || !strings.Contains(err.Message, "no space left") {
			t.Fatalf("with a full disk: %v", err)
		}
		s.retryRecords()
	}
	if alerts := s.Unrecordable(); len(alerts) != 1 || alerts[0].What != model.ActUse {
		t.Errorf("the alerts are %+v", alerts)
	}

	s.fault = nil
	s.alone = true
	s.retryRecords()
	if err := s.sign(t, c); err != nil || len(s.Unrecordable()) > 0 {
		t.Fatalf("with space, and without a majority: %v, %v", err, s.Unrecordable())
	}

	s.report(t.Context(), true)
	if s.Undelivered() != 1 {
		t.Fatalf("%d records wait", s.Undelivered())
	}

	s.crash()
	s.alone = false
	s.report(t.Context(), true)
	if len(s.entriesOf(model.ActUse)) != 1 || len(s.entriesOf(model.ActCounts))+len(s.entriesOf(model.ActCountGap)) > 0 {
		t.Errorf("the audit log has %+v", s.h.State().Audit)
	}
}

// TestFailureLastsWhileDiskIsFull uses a file that cannot grow, in which small writes still succeed.
func TestFailureLastsWhileDiskIsFull(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	s.client(t, NewClient{Name: "build", Record: true})
	retryWithin := func(size int) []acts.Overdue {
		err := s.h.Store.ViewUses(func(b *bbolt.Bucket) error {
			b.Tx().DB().MaxSize = size
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}

		s.retryRecords()
		return s.Unrecordable()
	}

	began := time.Now().Add(-time.Minute)
	s.records.setFailure(errors.New("no space left"), began)
	if alerts := retryWithin(1); len(alerts) != 1 || !alerts[0].Since.Equal(began) {
		t.Errorf("with a full disk: %+v", alerts)
	}
	if alerts := retryWithin(0); len(alerts) > 0 {
		t.Errorf("with space: %+v", alerts)
	}
}

func TestPaddingHidesNoDigest(t *testing.T) {
	digest := sha256.Sum256([]byte("malware"))
	for name, c := range map[string]struct {
		data      []byte
		curveSize int
	}{
		"a byte after it, on P-256":  {slices.Concat(digest[:], []byte{1}), 32},
		"a zero before it, on P-384": {slices.Concat([]byte{0}, digest[:]), 48},
	} {
		o := operation{scheme: p11client.ECDSA, input: c.data, result: make([]byte, 2*c.curveSize)}
		if u := o.record(model.Client{}, model.Held{}, time.Now()); !strings.HasSuffix(u.Digest, hex.EncodeToString(digest[:])) {
			t.Errorf("%s: %+v", name, u)
		}
	}
}

func TestLimitOfRecords(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	build := s.client(t, NewClient{Name: "build", Record: true})
	other := s.client(t, NewClient{Name: "other", Record: true})
	used := allowance{}.on(s.now)
	used.All = model.MaxNodeRecords - 2
	used.Clients = map[string]int{"build": model.MaxClientRecords - 1}
	if err := s.h.Store.UpdateUses(func(b *bbolt.Bucket) error { return putJSON(b, allowanceKey, used) }); err != nil {
		t.Fatal(err)
	}

	for _, limit := range []struct {
		client Credential
		says   string
	}{{build, "the client build has reached the limit of 1000"}, {other, "its clients have reached the limit of 5000"}} {
		if err := s.sign(t, limit.client); err != nil {
			t.Fatal(err)
		}

		s.crash()
		err := s.sign(t, limit.client)
		if err == nil || err.Status != http.StatusTooManyRequests || err.Retry <= 0 || !strings.Contains(err.Message, limit.says) {
			t.Fatalf("beyond the limit: %+v", err)
		}
		if alerts := s.Unrecordable(); len(alerts) != 1 || !strings.Contains(alerts[0].Why, limit.says) {
			t.Errorf("the alerts are %+v", alerts)
		}
	}

	s.now = used.Until
	if err := s.sign(t, build); err != nil || len(s.Unrecordable()) > 0 {
		t.Errorf("on the next day: %v, %v", err, s.Unrecordable())
	}

	s.report(t.Context(), true)
	if limits := s.entriesOf(model.ActUseLimit); len(limits) != 2 || limits[0].Alert == "" || len(s.entriesOf(model.ActUse)) != 3 {
		t.Errorf("the audit log has %+v", s.h.State().Audit)
	}
}

// TestForwardedRecord has a node that does not know of the record yet serve a request from one that does.
func TestForwardedRecord(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	q := peerRequest{Credential: s.client(t, NewClient{Name: "build"}), Request: digestOf("a release", "p256", ECDSA, "sha256"), Record: true}
	if a := s.handle(t.Context(), q, false); a.Error != nil || s.Undelivered() != 1 {
		t.Errorf("%v, and %d records", a.Error, s.Undelivered())
	}
}

// TestRecordsOfAllOperations also requires that no record has a digest of something secret.
func TestRecordsOfAllOperations(t *testing.T) {
	t.Parallel()
	s := newSite(t, "ed")
	keys := map[string]hsm.Key{}
	ref := map[string]string{}
	for label, spec := range map[string]hsm.KeySpec{
		"rsa":  {Type: "RSA", Bits: 2048, Usage: hsm.UseSign | hsm.UseDecrypt},
		"ecdh": {Type: "EC", Curve: "P-256", Usage: hsm.UseDerive},
		"aes":  {Type: hsm.AES, Bits: 256, Usage: hsm.UseEncrypt | hsm.UseDecrypt},
		"kek":  {Type: hsm.AES, Bits: 256, Usage: hsm.UseWrap | hsm.UseUnwrap},
		"data": {Type: hsm.AES, Bits: 256, Usage: hsm.UseEncrypt | hsm.UseDecrypt, Extractable: true},
		"mac":  {Type: hsm.Generic, Bits: 256, Usage: hsm.UseSign},
	} {
		spec.ID = []byte(label)
		spec.Label = label
		if _, err := s.token.Generate(t.Context(), spec); err != nil {
			t.Fatal(label, err)
		}
	}

	s.list(t)
	objects, err := s.token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range objects.Keys {
		keys[k.Label] = k
		ref[k.Label] = keyforms.Fingerprint(k)
	}

	s.Temporary = func(_ model.Client, fingerprint string) (hsm.Key, bool) {
		return keys["data"], fingerprint == "session"
	}
	s.Release = s.Temporary
	mux := new(p11client.Mux)
	s.Handle(mux)
	c := p11clienttest.Enroll(t, s.h.Cluster, mux, model.Client{Name: "app", Slot: "code",
		Rights: []string{model.RightSign, model.RightDecrypt, model.RightDerive, model.RightAES, model.RightWrap, model.RightHMAC}})
	if err := s.Change(t.Context(), nodetest.Console, "app", ClientChange{Record: new(true)}); err != nil {
		t.Fatal(err)
	}

	useAll(t, s, agent{c, c.Conn(t, mux)}, keys, ref)
}

// useAll sends one request of each kind, and compares the records.
func useAll(t *testing.T, s *site, a agent, keys map[string]hsm.Key, ref map[string]string) {
	var want []string
	result := func(d p11client.Data, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return d.Bytes
	}
	expect := func(format string, hashed ...[]byte) {
		for _, data := range hashed {
			format = strings.Replace(format, "#", "SHA-256 "+acts.DigestHex(data), 1)
		}
		want = append(want, format)
	}

	secret := []byte("a guessable text")
	digest := sha256.Sum256(secret)
	info := hsm.DigestInfo(crypto.SHA256, digest[:])
	signed := result(p11client.OpSign.Call(a.conn, a.Proof, p11client.Sign{Key: ref["rsa"], Scheme: p11client.RSAPKCS1, Data: info}))
	expect("signature rsa by rsa-pkcs1; digest "+hex.EncodeToString(digest[:])+"; result #", signed)
	signed = result(p11client.OpSign.Call(a.conn, a.Proof, p11client.Sign{Key: ref["ed"], Scheme: p11client.EdDSA, Data: secret}))
	expect("signature ed by eddsa; input #; result #", secret, signed)

	sealed, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, publicRSA(t, keys["rsa"]), secret, nil)
	if err != nil {
		t.Fatal(err)
	}
	result(p11client.OpDecrypt.Call(a.conn, a.Proof, p11client.Decrypt{Key: ref["rsa"], Scheme: p11client.RSAOAEP, Data: sealed,
		Hash: crypto.SHA1, MGFHash: crypto.SHA1}))
	expect("decryption rsa by rsa-oaep; input #", sealed)

	gcm := p11client.Secret{Key: ref["aes"], Scheme: p11client.AESGCM, Data: secret, IV: bytes.Repeat([]byte{1}, 12), Tag: 16}
	back := gcm
	back.Decrypt = true
	back.Data = result(p11client.OpSecret.Call(a.conn, a.Proof, gcm))
	expect("encryption aes by aes-gcm; result #", back.Data)
	result(p11client.OpSecret.Call(a.conn, a.Proof, back))
	expect("decryption aes by aes-gcm; input #", back.Data)
	result(p11client.OpSecret.Call(a.conn, a.Proof, p11client.Secret{Key: ref["mac"], Scheme: p11client.HMAC, Hash: crypto.SHA256, Data: secret}))
	expect("MAC mac by hmac")

	point := keys["p256"].Public[len(keys["p256"].Public)-65:]
	result(p11client.OpDerive.Call(a.conn, a.Proof, p11client.Derive{Key: ref["ecdh"], Point: point}))
	expect("key agreement ecdh by ecdh; input #", point)

	wrapped := result(p11client.OpWrap.Call(a.conn, a.Proof, p11client.Wrap{Key: "session", Scheme: p11client.AESKW, Under: ref["kek"]}))
	expect("wrapping kek by aes-kw; result #", wrapped)
	result(p11client.OpUnwrap.Call(a.conn, a.Proof, p11client.Unwrap{Key: p11client.Wrapped{Bytes: wrapped, Scheme: p11client.AESKW, Under: ref["kek"]},
		Use: &gcm}))
	expect("unwrapping kek by aes-kw for aes-gcm; input #", wrapped)

	want = append(want, useBadCiphertexts(t, a, ref)...)

	s.report(t.Context(), true)
	var got []string
	for _, e := range s.entriesOf(model.ActUse) {
		if (e.Result == model.Failed) != strings.HasSuffix(e.Detail, "does not decrypt") {
			t.Errorf("%s: %s", e.Result, e.Detail)
		}
		got = append(got, strings.Replace(e.Detail, fmt.Sprintf("at %s with key ", stamp(s.now).Format(time.RFC3339)), "", 1))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the records are\n%s\ninstead of\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	if used, err := load[allowance](s.Signing, allowanceKey); err != nil || used.Clients["app"] != len(want) {
		t.Errorf("%d records have used the allowance %+v: %v", len(want), used, err)
	}
}

// useBadCiphertexts sends each kind of request that decrypts, and returns the details of the records that it expects.
func useBadCiphertexts(t *testing.T, a agent, ref map[string]string) []string {
	rejected := refusedWith(t, p11client.BadCiphertext, errCiphertext.Message)
	garbage := bytes.Repeat([]byte{1}, 256)
	gcm := p11client.Secret{Key: ref["aes"], Scheme: p11client.AESGCM, Decrypt: true, Data: garbage, IV: garbage[:12], Tag: 16}
	wrapped := p11client.Wrapped{Bytes: garbage[:40], Scheme: p11client.AESKW, Under: ref["kek"]}

	oaep := p11client.Decrypt{Key: ref["rsa"], Scheme: p11client.RSAOAEP, Data: garbage, Hash: crypto.SHA1, MGFHash: crypto.SHA1}
	_, err := p11client.OpDecrypt.Call(a.conn, a.Proof, oaep)
	rejected(nil, err)
	_, err = p11client.OpSecret.Call(a.conn, a.Proof, gcm)
	rejected(nil, err)
	_, err = p11client.OpUnwrap.Call(a.conn, a.Proof, p11client.Unwrap{Key: wrapped})
	rejected(nil, err)

	return []string{
		"decryption rsa by rsa-oaep; input SHA-256 " + acts.DigestHex(garbage) + "; it does not decrypt",
		"decryption aes by aes-gcm; input SHA-256 " + acts.DigestHex(garbage) + "; it does not decrypt",
		"unwrapping kek by aes-kw; input SHA-256 " + acts.DigestHex(wrapped.Bytes) + "; it does not decrypt",
	}
}
