package signing

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// A site is node1 with a token in slot "code", which can be closed.
type site struct {
	*Signing
	token  *hsm.Token
	closed bool
	now    time.Time
}

func (s *site) Token(slot string) (*hsm.Token, error) {
	if s.closed {
		return nil, acts.Lasting{Err: acts.Refuse("slot %q is closed on node node1: activate it first", slot)}
	}
	return s.token, nil
}

func (s *site) Status(context.Context, string, string) (issuing.Status, error) {
	return issuing.Status{Chain: []issuing.Certificate{{PEM: "one\n"}, {PEM: "two\n"}}}, nil
}

// nobody is a cluster of one node.
type nobody struct{}

func (nobody) Answers(string) bool { return false }
func (nobody) Post(context.Context, string, string, any, any) error {
	return errors.New("nobody is there")
}

func newSite(t *testing.T, keys ...string) *site {
	t.Helper()
	return newSiteOn(t, hsmtest.SoftHSM(t, t.TempDir()), keys...)
}

func newSiteOn(t *testing.T, module hsm.Config, keys ...string) *site {
	t.Helper()
	s := &site{token: hsmtest.NewToken(t, hsmtest.Start(t, module), "code"), now: time.Now()}
	h := nodetest.Host(t)
	h.Now = func() time.Time { return s.now }
	s.Signing = New(h, s, s, nobody{})
	seat := model.Seat{Module: "softhsm2", Serial: s.token.Serial, Mode: model.Generated, State: model.Active, Receiver: "x"}
	s.apply(t, nodetest.Console, &commands.PutSeat{Slot: "code", Seat: seat})

	specs := map[string]hsm.KeySpec{
		"rsa":  {Type: "RSA", Bits: 2048},
		"p256": {Type: "EC", Curve: "P-256"},
		"p384": {Type: "EC", Curve: "P-384"},
		"ed":   {Type: "Ed25519"},
	}
	for _, label := range append(keys, "p256") {
		spec := specs[label]
		spec.ID = []byte(label)
		spec.Label = label
		spec.Usage = hsm.UseSign
		if _, err := s.token.Generate(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
	}

	s.list(t)
	return s
}

func (s *site) apply(t *testing.T, caller callers.Caller, cmd commands.Command) {
	t.Helper()
	if _, err := s.h.Cluster.Apply(t.Context(), cmd, caller); err != nil {
		t.Fatal(err)
	}
}

// list tells the cluster what is on the token, as package inventory does.
func (s *site) list(t *testing.T) {
	t.Helper()
	o, err := s.token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	held := slices.Collect(maps.Values(keyforms.Held(o)))
	s.apply(t, s.h.Self(), &commands.ReportKeys{Slot: "code", Put: held, Complete: true})
	s.Saw("code", o)
}

// client registers a program.
func (s *site) client(t *testing.T, n NewClient) Credential {
	t.Helper()
	n.Slot = "code"
	n.AllKeys = len(n.Keys) == 0
	added, err := s.Add(t.Context(), nodetest.Console, n)
	if err != nil {
		t.Fatal(err)
	}
	return Credential{Token: added.Token}
}

func base(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

// digestOf asks for a signature of a text.
func digestOf(text, key, mechanism, hash string) Request {
	h := hashes[hash].New()
	h.Write([]byte(text))
	return Request{Key: key, Mechanism: mechanism, Hash: hash, Digest: base(h.Sum(nil))}
}

// TestSign creates signatures of each kind, by keys with each kind of name, and verifies them with the public key that programs get.
func TestSign(t *testing.T) {
	t.Parallel()
	s := newSite(t, "rsa", "p384", "ed")
	c := s.client(t, NewClient{Name: "build"})
	text := []byte("a release")

	sum256 := sha256.Sum256(text)
	sum512 := sha512.Sum512(text)
	for _, q := range []Request{
		digestOf("a release", "rsa", RSAPKCS1, "sha256"), digestOf("a release", "rsa", RSAPKCS1, "sha512"), digestOf("a release", "rsa", RSAPSS, "sha256"),
		digestOf("a release", "p256", ECDSA, "sha256"),
		digestOf("a release", "p256", ECDSA, "sha512"),
		digestOf("a release", fmt.Sprintf("%x", "p256"), ECDSARaw, "sha256"),
		digestOf("a release", "p384", ECDSARaw, "sha512"), {Key: "ed", Mechanism: Ed25519, Message: base(text), Slot: "code"},
	} {
		made, err := s.Sign(t.Context(), c, q)
		if err != nil {
			t.Errorf("%+v: %v", q, err)
			continue
		}
		if made.Node != "node1" {
			t.Errorf("signed on %q", made.Node)
		}

		p, err := s.Public(t.Context(), c, made.Key)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(p.Mechanisms, q.Mechanism) || p.Certificates != "one\ntwo\n" || p.Label == "" || p.ID == "" {
			t.Errorf("%+v", p)
		}

		block, _ := pem.Decode([]byte(p.PublicKey))
		public, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}

		digest := sum256[:]
		hash := crypto.SHA256
		if q.Hash == "sha512" {
			digest = sum512[:]
			hash = crypto.SHA512
		}

		good := false
		switch key := public.(type) {
		case *rsa.PublicKey:
			good = rsa.VerifyPKCS1v15(key, hash, digest, made.Signature) == nil
			if q.Mechanism == RSAPSS {
				good = rsa.VerifyPSS(key, hash, digest, made.Signature, nil) == nil
			}
		case *ecdsa.PublicKey:
			good = ecdsa.VerifyASN1(key, digest, made.Signature)
			half := len(made.Signature) / 2
			if q.Mechanism == ECDSARaw {
				good = half == key.Params().BitSize/8 &&
					ecdsa.Verify(key, digest, new(big.Int).SetBytes(made.Signature[:half]), new(big.Int).SetBytes(made.Signature[half:]))
			}
		case ed25519.PublicKey:
			good = ed25519.Verify(key, text, made.Signature)
		}

		if !good {
			t.Errorf("%+v: the signature is not valid", q)
		}
	}
}

// wants checks the code of an error, and that it says what is wrong.
func wants(t *testing.T, what string, err error, status int, code, says string) {
	t.Helper()
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Status != status || e.Code != code || !strings.Contains(e.Message, says) {
		t.Errorf("%s: %+v, want %d %s: …%s…", what, err, status, code, says)
	}
}

// TestRefused sends what is wrong, and what a program may not do.
func TestRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t, "rsa", "ed")
	for _, id := range []string{"t1", "t2"} {
		if _, err := s.token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte(id), Label: "twin", Usage: hsm.UseSign}); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := s.token.Generate(t.Context(), hsm.KeySpec{Type: "RSA", Bits: 2048, ID: []byte("d"), Label: "decrypts", Usage: hsm.UseDecrypt}); err != nil {
		t.Fatal(err)
	}

	s.list(t)
	all := s.client(t, NewClient{Name: "all"})
	one := s.client(t, NewClient{Name: "one", Keys: []string{"rsa", "twin"}})
	cas := s.client(t, NewClient{Name: "cas", Uses: []string{model.UseCA}})

	good := digestOf("x", "p256", ECDSA, "sha256")
	change := func(f func(*Request)) Request { q := good; f(&q); return q }
	for what, c := range map[string]struct {
		by     Credential
		q      Request
		status int
		code   string
		says   string
	}{
		"no credential":         {Credential{}, good, 401, "no_credential", "Authorization: Bearer"},
		"a wrong token":         {Credential{Token: "kfs_x"}, good, 401, "unknown_client", "revoked"},
		"another slot":          {all, change(func(q *Request) { q.Slot = "payments" }), 403, "slot_denied", `not of slot "payments"`},
		"no key":                {all, change(func(q *Request) { q.Key = "" }), 400, "invalid", "label, ID or fingerprint"},
		"an unknown key":        {all, change(func(q *Request) { q.Key = strings.Repeat("ü", 60) }), 404, "no_key", "no private key"},
		"two keys of one name":  {all, change(func(q *Request) { q.Key = "twin" }), 409, "ambiguous_key", `2 keys of slot "code" are called "twin"`},
		"another key":           {one, good, 403, "key_denied", `may not use the key "p256"`},
		"a key of another kind": {cas, good, 403, "use_denied", `its purpose is "other"`},
		"a key that decrypts":   {all, digestOf("x", "decrypts", RSAPSS, "sha256"), 403, "key_unusable", "CKA_SIGN"},
		"no mechanism":          {all, change(func(q *Request) { q.Mechanism = "" }), 400, "invalid", "rsa-pkcs1, rsa-pss, ecdsa"},
		"a mechanism for RSA":   {all, change(func(q *Request) { q.Mechanism = RSAPSS }), 400, "invalid", "use ecdsa or ecdsa-raw"},
		"no hash":               {all, change(func(q *Request) { q.Hash = "" }), 400, "invalid", "sha256, sha384, sha512"},
		"another hash":          {all, change(func(q *Request) { q.Hash = "sha384" }), 400, "invalid", "has 32 bytes, and a sha384 digest has 48"},
		"hexadecimal digits":    {all, change(func(q *Request) { q.Digest = fmt.Sprintf("%x", sha256.Sum256(nil)) }), 400, "invalid", "not of hexadecimal digits"},
		"no base64":             {all, change(func(q *Request) { q.Digest = "!" }), 400, "invalid", "not base64"},
		"a message for ECDSA":   {all, change(func(q *Request) { q.Message = "eA==" }), 400, "invalid", "only Ed25519 and ML-DSA sign messages"},
		"a digest for Ed25519": {all, change(func(q *Request) {
			q.Key = "ed"
			q.Mechanism = Ed25519
		}), 400, "invalid", "not digests"},
		"no message":     {all, Request{Key: "ed", Mechanism: Ed25519}, 400, "invalid", "0 bytes"},
		"a long message": {all, Request{Key: "ed", Mechanism: Ed25519, Message: base(make([]byte, maxMessage+1))}, 400, "invalid", "1 to 32768"},
	} {
		_, err := s.Sign(t.Context(), c.by, c.q)
		wants(t, what, err, c.status, c.code, c.says)
	}

	if _, err := s.Sign(t.Context(), one, digestOf("x", "rsa", RSAPSS, "sha256")); err != nil {
		t.Errorf("a key that is allowed: %v", err)
	}

	s.apply(t, nodetest.Console, &commands.SetSlotSettings{Slot: "code", Uses: []string{model.UseCA}, Accounts: model.AllAccounts})
	_, err := s.Sign(t.Context(), all, good)
	wants(t, "a slot for other keys", err, 403, "use_denied", `slot "code"`)
	if _, err := s.Add(t.Context(), nodetest.Console, NewClient{Name: "late", Slot: "code", AllKeys: true}); err == nil {
		t.Error("a client was registered for keys that the slot is not for")
	}
	if _, refused := s.Counts(); refused[Refused{"all", "no_key"}] != 1 || refused[Refused{"", "unknown_client"}] != 1 {
		t.Errorf("%v", refused)
	}
}

// TestEnds: a program signs neither when its time is over or its clock is wrong, nor after it was revoked, nor too often.
func TestEnds(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	good := digestOf("x", "p256", ECDSA, "sha256")
	c := s.client(t, NewClient{Name: "build", Days: 2, PerMinute: 3})
	for i := range 4 {
		_, err := s.Sign(t.Context(), c, good)
		if i < 3 && err != nil {
			t.Fatal(err)
		}
		if i == 3 {
			wants(t, "the fourth in a minute", err, 429, "throttled", "3 requests per minute")
			if e, _ := errors.AsType[*Error](err); e.Retry <= 0 || e.Retry > 20*time.Second {
				t.Errorf("try again in %v", e.Retry)
			}
		}
	}

	s.now = s.now.Add(21 * time.Second)
	if _, err := s.Sign(t.Context(), c, good); err != nil {
		t.Errorf("a third of a minute later: %v", err)
	}

	s.now = s.now.AddDate(0, 0, 2)
	_, err := s.Sign(t.Context(), c, good)
	wants(t, "after its end", err, 401, "expired", "on node1")
	s.now = s.now.AddDate(0, 0, -2)
	if err := s.Revoke(t.Context(), nodetest.Console, "build"); err != nil {
		t.Fatal(err)
	}

	_, err = s.Sign(t.Context(), c, good)
	wants(t, "after it was revoked", err, 401, "unknown_client", "was revoked")
	if err := s.Revoke(t.Context(), nodetest.Console, "build"); !errors.Is(err, model.NotFound) {
		t.Errorf("revoked twice: %v", err)
	}
}

// TestApproved: a token is returned before others have approved its client, and can be used from then on.
func TestApproved(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, name := range []string{"anna", "vera"} {
		s.apply(t, nodetest.Console, &commands.PutAccount{
			Name:  name,
			Hash:  nodetest.PasswordHash,
			New:   true,
			Roles: []model.RoleGrant{{Role: model.CryptoOfficer}, {Role: model.Auditor}},
		})
	}

	s.apply(t, nodetest.Console, &commands.SetPolicy{Act: "signing.add", Needs: 1, Role: model.Auditor})
	anna := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "anna"})
	good := digestOf("x", "p256", ECDSA, "sha256")
	made, err := s.Add(t.Context(), anna, NewClient{Name: "build", Slot: "code", AllKeys: true})
	asked, _ := errors.AsType[*model.Error](err)
	if !errors.Is(err, model.NeedsApproval) || made.Token == "" || asked.Approval == "" {
		t.Fatalf("%+v, %v", made, err)
	}

	_, err = s.Sign(t.Context(), Credential{Token: made.Token}, good)
	wants(t, "before it is approved", err, 401, "unknown_client", "")
	if err := nodetest.Approve(t.Context(), s.h.Cluster, s.h.Name(), model.Actor{Kind: model.ByAccount, Name: "vera"}, asked.Approval); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Sign(t.Context(), Credential{Token: made.Token}, good); err != nil {
		t.Errorf("after it was approved: %v", err)
	}
}

// TestChange: a client signs with the same token under its new terms, and is warned of keys that it cannot use.
func TestChange(t *testing.T) {
	t.Parallel()
	s := newSite(t, "p384")
	c := s.client(t, NewClient{Name: "build", Keys: []string{"p256"}})
	change := func(to ClientChange) []string {
		t.Helper()
		if err := s.Change(t.Context(), nodetest.Console, "build", to); err != nil {
			t.Fatal(err)
		}
		now, _ := s.Client("build")
		return s.Warnings(now)
	}

	sign := func(key string) error {
		_, err := s.Sign(t.Context(), c, digestOf("x", key, ECDSA, "sha256"))
		return err
	}

	wants(t, "before the change", sign("p384"), 403, "key_denied", "")
	if warnings := change(ClientChange{Keys: &[]string{"p384"}}); len(warnings) > 0 || sign("p384") != nil {
		t.Errorf("the new key cannot be used: %q", warnings)
	}

	wants(t, "the former key", sign("p256"), 403, "key_denied", "")
	if warnings := change(ClientChange{Uses: []string{model.UseCA}}); len(warnings) != 1 || !strings.Contains(warnings[0], `key "p384": its purpose is "other"`) {
		t.Errorf("a key of another purpose: %q", warnings)
	}
	if warnings := change(ClientChange{AllKeys: true}); len(warnings) != 1 || !strings.Contains(warnings[0], "can use no key") {
		t.Errorf("all keys, of another purpose: %q", warnings)
	}
	if warnings := change(ClientChange{Uses: []string{model.UseOther}, PerMinute: 1}); len(warnings) > 0 || sign("p256") != nil {
		t.Errorf("all keys cannot be used: %q", warnings)
	}

	wants(t, "above the new limit", sign("p256"), 429, "throttled", "")
	if err := s.Change(t.Context(), nodetest.Console, "build", ClientChange{Keys: &[]string{"none"}}); model.FieldOf(err) != "keys" {
		t.Errorf("a key that the slot does not have: %v", err)
	}
}

func TestUsesOfKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t, "p384")
	ca := s.Keys("code")[1].Held
	ca.Use = model.UseCA
	s.apply(t, s.h.Self(), &commands.ReportKeys{Slot: "code", Put: []model.Held{ca}})
	uses := func(name string) string {
		c, _ := s.Client(name)
		return strings.Join(c.Uses, " ")
	}

	for want, n := range map[string]NewClient{
		"other":    {Name: "default", Keys: []string{"p384"}},
		"ca":       {Name: "derived", Keys: []string{"p384"}, UsesOfKeys: true},
		"other ca": {Name: "both", Keys: []string{"p384", "p256"}, UsesOfKeys: true},
		"ocsp":     {Name: "chosen", Keys: []string{"p384"}, Uses: []string{model.UseOCSP}, UsesOfKeys: true},
	} {
		s.client(t, n)
		if uses(n.Name) != want {
			t.Errorf("%s may use %q, want %q", n.Name, uses(n.Name), want)
		}
	}

	if _, err := s.Add(t.Context(), nodetest.Console, NewClient{Name: "all", Slot: "code", AllKeys: true, UsesOfKeys: true}); model.FieldOf(err) != "keys" {
		t.Errorf("a new client of all keys: %v", err)
	}
	if err := s.Change(t.Context(), nodetest.Console, "derived", ClientChange{AllKeys: true, UsesOfKeys: true}); model.FieldOf(err) != "keys" {
		t.Errorf("a change to all keys: %v", err)
	}

	err := s.Change(t.Context(), nodetest.Console, "derived", ClientChange{Keys: &[]string{"p256"}, UsesOfKeys: true})
	if err != nil || uses("derived") != "other" {
		t.Errorf("after the change it may use %q: %v", uses("derived"), err)
	}
}

// TestManyAtOnce has a hundred programs sign at the same time. Then there is one entry for each in the
// audit log, and not one for each signature.
func TestManyAtOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const programs, each = 100, 5
	var all []Credential
	for i := range programs {
		all = append(all, s.client(t, NewClient{Name: fmt.Sprintf("program-%d", i)}))
	}

	before := len(s.h.State().Audit)
	var work sync.WaitGroup
	for _, c := range all {
		work.Go(func() {
			for range each {
				if _, err := s.Sign(t.Context(), c, digestOf("x", "p256", ECDSA, "sha256")); err != nil {
					t.Error(err)
				}
			}
		})
	}

	work.Wait()
	s.report(t.Context(), false)
	s.report(t.Context(), false) // not again within the hour
	if n := len(s.h.State().Audit) - before; n != programs {
		t.Errorf("%d entries in the audit log for %d programs", n, programs)
	}
	if c := s.h.State().Clients["program-7"].Total(); c.Count != each {
		t.Errorf("%+v", c)
	}
	if signed, _ := s.Counts(); signed["program-7"] != each {
		t.Errorf("%v", signed)
	}
}

// two is how a cluster of two nodes looks, which both hold the keys. Only node2 has opened the slot.
type two struct{ acts.Replica }

func (c two) State() *state.State {
	s := *c.Replica.State()
	slot := s.Slots["code"]
	held := s.Keys["code"]["node1"]
	there := slot.Seats["node1"]
	here := there
	here.State = model.Down
	slot.Seats = map[string]model.Seat{"node1": here, "node2": there}
	s.Slots = map[string]model.Slot{"code": slot}
	s.Keys = map[string]map[string]model.Inventory{"code": {"node1": held, "node2": held}}
	return &s
}

// other is node2, as node1 sees it.
type other struct {
	*Signing
	away bool
}

func (o *other) Answers(node string) bool { return node == "node2" && !o.away }

func (o *other) Post(ctx context.Context, node, path string, question, answer any) error {
	b, err := json.Marshal(question)
	if err != nil {
		return err
	}
	w := httptest.NewRecorder()
	o.Serve(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "https://"+node+path, bytes.NewReader(b)))
	return json.Unmarshal(w.Body.Bytes(), answer)
}

// TestForward asks a node whose slot is closed.
func TestForward(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.client(t, NewClient{Name: "build", PerMinute: 5})
	good := digestOf("x", "p256", ECDSA, "sha256")
	s.closed = true
	_, err := s.Sign(t.Context(), c, good)
	wants(t, "a closed slot", err, 503, "slot_closed", "activate it")

	there := *s.h
	there.Node = "node2"
	there.Cluster = two{s.h.Cluster}
	open := &site{token: s.token}
	node2 := &other{Signing: New(&there, open, s, nobody{})}
	s.h.Cluster = two{s.h.Cluster}
	s.peers = node2
	made, err := s.Sign(t.Context(), c, good)
	if err != nil || made.Node != "node2" || len(made.Signature) == 0 {
		t.Fatalf("%+v, %v", made, err)
	}
	if p, err := s.Public(t.Context(), c, "p256"); err != nil || p.Certificates == "" {
		t.Errorf("%+v, %v", p, err)
	}

	if here, _ := s.Counts(); len(here) > 0 {
		t.Errorf("node1 counts %v", here)
	}
	if there, _ := node2.Counts(); there["build"] != 1 {
		t.Errorf("node2 counts %v", there)
	}
	if a := node2.handle(t.Context(), peerRequest{Credential: Credential{Token: "kfs_x"}, Request: good}, false); a.Error == nil || a.Error.Status != 401 {
		t.Errorf("node2 believes node1: %+v", a)
	}

	open.closed = true
	_, err = s.Sign(t.Context(), c, good)
	wants(t, "closed there as well, which the cluster does not know yet", err, 503, "slot_closed", "closed on node1: activate it; node2:")
	node2.away = true
	_, err = s.Sign(t.Context(), c, good)
	wants(t, "offline", err, 503, "slot_closed", "offline: node2")
}
