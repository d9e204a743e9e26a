package node

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

const objectSlot = "programs"

// A pkcs11Program is a client that sends its requests to one node.
type pkcs11Program struct {
	*testing.T
	client *p11clienttest.Client
	m      *Member
}

func newPKCS11Program(t *testing.T, members []*Member, terms model.Client) pkcs11Program {
	t.Helper()
	terms.Slot = objectSlot
	if terms.Rights == nil {
		terms.Rights = []string{"sign", "create", "certificates", "rename", "delete"}
	}
	p := pkcs11Program{t, p11clienttest.Enroll(t, members[0].Cluster, members[0].Remote, terms), members[0]}
	nodetest.CatchUp(t, members[0], members[1:]...)
	return p
}

func (p pkcs11Program) on(m *Member) pkcs11Program    { p.m = m; return p }
func (p pkcs11Program) in(t *testing.T) pkcs11Program { p.T = t; return p }

// request repeats a request while the node is busy, as the agent does.
func request[Q, R any](p pkcs11Program, op p11client.Op[Q, R], q Q) (R, error) {
	conn := p.client.Conn(p, p.m.Remote)
	defer conn.Close()
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		r, err := op.Call(conn, p.client.Proof, q)
		if p11client.CodeOf(err) != p11client.Busy || time.Since(began) > time.Minute {
			return r, err
		}
	}
}

func granted[Q any](p pkcs11Program, op p11client.Op[Q, p11client.Changed], q Q) []p11client.Object {
	p.Helper()
	r, err := request(p, op, q)
	if err != nil {
		p.Fatalf("%s: %s: %v", op.Name, p11client.CodeOf(err), err)
	}
	return r.Objects
}

func denied[Q, R any](p pkcs11Program, want p11client.Code, words string, op p11client.Op[Q, R], q Q) {
	p.Helper()
	if _, err := request(p, op, q); p11client.CodeOf(err) != want || !strings.Contains(err.Error(), words) {
		p.Errorf("%s: got %s (%v), want %s with %q", op.Name, p11client.CodeOf(err), err, want, words)
	}
}

func p256(label, id string) p11client.Generate {
	return p11client.Generate{Type: "EC", Curve: "P-256", Usage: p11client.UseSign, Label: label, ID: []byte(id)}
}

func (p pkcs11Program) create(label string) p11client.Object {
	p.Helper()
	return granted(p, p11client.OpGenerate, p256(label, label))[0]
}

func storing(der []byte, label, id string) p11client.Store {
	return p11client.Store{Object: p11client.Object{Class: p11client.Certificate, Label: label, ID: []byte(id), Value: der}}
}

func renaming(o p11client.Object, label, id string) p11client.Rename {
	return p11client.Rename{Class: o.Class, Ref: o.Ref, Label: label, ID: []byte(id)}
}

func destroying(o p11client.Object) p11client.Destroy {
	return p11client.Destroy{Class: o.Class, Ref: o.Ref, Temporary: o.Temporary}
}

func (p pkcs11Program) list() p11client.Listing {
	p.Helper()
	conn := p.client.Conn(p, p.m.Remote)
	defer conn.Close()
	l, err := p11client.OpList.Call(conn, nil, p11client.List{})
	if err != nil && p11client.CodeOf(err) != p11client.Busy {
		p.Fatal(err)
	}
	return l
}

// withID describes the objects of a listing that have an ID.
func withID(l p11client.Listing, id string) string {
	var found []string
	for _, o := range l.Objects {
		if string(o.ID) == id {
			found = append(found, []string{"", "private", "public", "certificate"}[o.Class]+":"+o.Label)
		}
	}
	return strings.Join(found, " ")
}

// finds wants each node to show some objects under an ID in its first complete listing.
func (p pkcs11Program) finds(members []*Member, id, want string) {
	p.Helper()
	for _, m := range members {
		var l p11client.Listing
		nodetest.Eventually(p, m.Name()+" has a complete listing", func() bool { l = p.on(m).list(); return l.Complete })
		if got := withID(l, id); got != want {
			p.Errorf("%s shows %q under the ID %q, want %q", m.Name(), got, id, want)
		}
	}
}

func (p pkcs11Program) signs(key p11client.Object) {
	p.Helper()
	digest := sha256.Sum256([]byte("message"))
	s, err := request(p, p11client.OpSign, p11client.Sign{Key: key.Ref, Scheme: p11client.ECDSA, Data: digest[:]})
	public, _ := pubkey.Parse(key.Value)
	if err != nil || !public.VerifyDigest(digest[:], s.Bytes) {
		p.Errorf("no valid signature: %v", err)
	}
}

// certificateFor returns a certificate for a public key, or for a new one if that is nil. Nodes do not verify its signature.
func certificateFor(t *testing.T, spki []byte, subject, issuer string, ca bool) []byte {
	t.Helper()
	signer, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	return certificateBy(t, signer, spki, subject, issuer, ca)
}

func certificateBy(t *testing.T, signer *ecdsa.PrivateKey, spki []byte, subject, issuer string, ca bool) []byte {
	t.Helper()
	public := signer.Public()
	if spki != nil {
		public, _ = x509.ParsePKIXPublicKey(spki)
	}
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(time.Now().UnixNano()),
		Subject:               pkix.Name{CommonName: subject},
		NotAfter:              time.Now().AddDate(1, 0, 0),
		BasicConstraintsValid: true,
		IsCA:                  ca,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, public, signer)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func tokenObjects(t *testing.T, m *Member) hsm.Objects {
	t.Helper()
	token, err := m.Slots.Token(objectSlot)
	if err != nil {
		t.Fatal(err)
	}
	o, err := token.Objects(t.Context(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// holding counts the tokens that have a key.
func holding(t *testing.T, members []*Member, key p11client.Object) (n int) {
	for _, m := range members {
		if slices.ContainsFunc(tokenObjects(t, m).Keys, func(k hsm.Key) bool { return bytes.Equal(k.Public, key.Value) }) {
			n++
		}
	}
	return n
}

func TestClientObjects(t *testing.T) {
	t.Parallel()
	var configs []Config
	var stalled atomic.Pointer[chan struct{}] // imports wait until it is closed
	members := newCluster(t, 3, func(c *Config) {
		c.Fault = func(step string) {
			if wait := stalled.Load(); wait != nil && strings.HasPrefix(step, "import") {
				<-*wait
			}
		}
		configs = append(configs, *c)
	})

	newSlot(t, members, objectSlot, model.Manual)
	policy := func(t *testing.T, p model.SyncPolicy) { travellers(t, members[0], objectSlot, p) }
	automatic := model.SyncPolicy{Mode: model.Automatic}
	policy(t, automatic)
	all := newPKCS11Program(t, members, model.Client{Name: "all", NewKeys: model.UseOther})
	all.finds(members, "none", "")

	t.Run("EJBCA", func(t *testing.T) {
		p := all.in(t)
		key := granted(p, p11client.OpGenerate, p256("", ""))[0]
		if n := holding(t, members, key); n < 2 {
			t.Errorf("the key is on %d tokens", n)
		}

		p.finds(members, string(key.ID), "private: public:")
		p.signs(key)
		granted(p, p11client.OpRename, renaming(key, "", "signKey"))
		p.finds(members, "signKey", "private: public:")
		granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, "dummy", "dummy", false), "signKey", "signKey"))
		p.finds(members, "signKey", "private: public: certificate:signKey")
		p.on(members[2]).signs(key)
		if !slices.ContainsFunc(members[0].State().Audit, func(e model.Entry) bool { return e.Act == "key.rename" && e.Actor.String() == "client/all" }) {
			t.Error("the audit log does not name the client")
		}
	})

	t.Run("attributes", func(t *testing.T) {
		const extractable, encrypt, wrap = 0x162, 0x104, 0x106
		r := p11client.Generate{Type: "AES", Bits: 192, Usage: p11client.UseEncrypt | p11client.UseWrap, Asked: []p11client.Asked{
			{Class: p11client.SecretKey, Type: extractable}, {Class: p11client.SecretKey, Type: encrypt, Value: 1}, {Class: p11client.SecretKey, Type: wrap, Value: 1}}}
		const waits = "it waits for a backup on another machine, which needs the recovery code and a destination there"
		for right, want := range map[string][2]string{
			"wrap": {"CKA_ENCRYPT=true, CKA_EXTRACTABLE=false", waits},
			"sign": {"CKA_EXTRACTABLE=false, CKA_WRAP=true", waits},
		} {
			p := newPKCS11Program(t, members, model.Client{Name: "may-" + right, Rights: []string{"aes", "create", right}})
			r.Label = right
			key := granted(p, p11client.OpGenerate, r)[0]
			nodetest.Eventually(t, "the copies have the key's size", func() bool {
				return !slices.ContainsFunc(members, func(m *Member) bool {
					return p.m.State().Keys[objectSlot][m.Name()].List().Get(key.Ref).Type != "AES 192"
				})
			})
			if got := [2]string{key.Details.Unmet, keysync.SealWaits(p.m.State(), objectSlot, key.Ref)}; got != want {
				t.Errorf("with the right %s: %q", right, got)
			}
		}
	})

	t.Run("keytool", func(t *testing.T) {
		p := all.in(t)
		other := newPKCS11Program(t, members, model.Client{Name: "other"})
		session := p256("", "")
		session.Temporary = true
		before := p.list().Version
		temporary := granted(p, p11client.OpGenerate, session)[0]
		p.signs(temporary)
		denied(other, p11client.NoKey, "", p11client.OpSign, p11client.Sign{Key: temporary.Ref, Scheme: p11client.ECDSA, Data: make([]byte, 32)})
		denied(other, p11client.NoKey, "no session key", p11client.OpKeep, p11client.Keep{Key: temporary.Ref, ID: []byte("stolen")})
		if err := p.m.Keys.Look(t.Context(), objectSlot); err != nil {
			t.Fatal(err)
		}

		if known := p.m.State().Keys[objectSlot]["node1"].List().Has(temporary.Ref); known || p.list().Version != before {
			t.Error("a temporary key is listed")
		}

		key := granted(p, p11client.OpKeep, p11client.Keep{Key: temporary.Ref, ID: []byte("web")})[0]
		granted(p, p11client.OpDestroy, destroying(temporary))
		leaf := certificateFor(t, key.Value, "web", "Issuer", false)
		issuer := certificateFor(t, nil, "Issuer", "Issuer", true)
		chain := append(granted(p, p11client.OpStore, storing(leaf, "web", "web")), granted(p, p11client.OpStore, storing(issuer, "", "CN=Issuer"))...)
		p.finds(members, "web", "private: public: certificate:web")
		p.finds(members, "CN=Issuer", "certificate:")

		// -changealias removes the chain, stores it under the next ID, and renames the key last.
		granted(p, p11client.OpDestroy, destroying(chain[0]))
		granted(p, p11client.OpDestroy, destroying(chain[1]))
		p.finds(members, "web", "private: public:")
		p.finds(members, "CN=Issuer", "")
		granted(p, p11client.OpStore, storing(leaf, "www", "www"))
		granted(p, p11client.OpStore, storing(issuer, "", "CN=Issuer"))
		granted(p, p11client.OpRename, renaming(key, "", "www"))
		p.finds(members, "www", "private: public: certificate:www")
		granted(p, p11client.OpRename, renaming(chain[0], "alias", "www"))
		p.finds(members, "www", "private: public: certificate:alias")

		public := key
		public.Class = p11client.PublicKey
		for _, o := range []p11client.Object{public, key, public, chain[0], chain[1]} {
			granted(p, p11client.OpDestroy, destroying(o))
		}
		p.finds(members, "www", "")
		p.finds(members, "CN=Issuer", "")
		nodetest.Eventually(t, "no token has the key", func() bool { return holding(t, members, key) == 0 })

		unused := granted(p, p11client.OpGenerate, session)[0]
		granted(p, p11client.OpDestroy, destroying(unused))
		nodetest.Eventually(t, "the temporary key is gone", func() bool { return holding(t, members, unused) == 0 })
	})

	t.Run("a refused step of Java's import is undone", func(t *testing.T) {
		p := newPKCS11Program(t, members, model.Client{Name: "java", Uses: []string{model.UseOther}, Rights: []string{"create", "certificates"}})
		key := granted(p, p11client.OpGenerate, p256("jar", "17"))[0]
		signer, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // the history keeps only true issuers
		old := granted(p, p11client.OpStore, storing(certificateBy(t, signer, key.Value, "jar", "Old", false), "jar", "17"))[0]
		issuer := granted(p, p11client.OpStore, storing(certificateBy(t, signer, nil, "Old", "Old", true), "", "CN=Old"))[0]
		next := storing(certificateFor(t, key.Value, "jar", "New", false), "jar", "jar")
		denied(p, p11client.RightDenied, "rename", p11client.OpRename, renaming(key, "jar", "jar"))

		for _, refused := range []func(){
			func() {
				denied(p, p11client.UseDenied, "", p11client.OpStore, storing(certificateFor(t, key.Value, "jar", "New", true), "jar", "jar"))
			},
			func() {
				granted(p, p11client.OpStore, next)
				denied(p, p11client.Invalid, "", p11client.OpStore, storing(certificateFor(t, nil, "New", "New", true), "", "keyferry:"))
			},
			func() {
				granted(p, p11client.OpStore, storing(old.Value, "war", "war"))
				denied(p, p11client.RightDenied, "rename", p11client.OpRename, renaming(key, "jar", "war"))
			},
		} {
			granted(p, p11client.OpDestroy, destroying(old))
			granted(p, p11client.OpDestroy, destroying(issuer))
			refused()
			p.finds(members, "17", "private:jar public:jar certificate:jar")
			p.finds(members, issuer.Ref[:16], "certificate:")
			p.finds(members, "jar", "")
		}

		granted(p, p11client.OpDestroy, destroying(old))
		granted(p, p11client.OpDestroy, destroying(issuer))
		denied(p, p11client.Invalid, "", p11client.OpStore, storing([]byte("unrelated"), "", ""))
		p.finds(members, "17", "private:jar public:jar")
		granted(p, p11client.OpStore, next)
		granted(p, p11client.OpRename, renaming(key, "jar", "jar"))
		p.finds(members, "jar", "private:jar public:jar certificate:jar")
	})

	t.Run("steps of NSS, p11tool and a rotation", func(t *testing.T) {
		p := newPKCS11Program(t, members, model.Client{Name: "tools", Uses: []string{model.UseOther}, Rights: []string{"create", "certificates"}})
		certify := func(key p11client.Object, label, id string) p11client.Object {
			return granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, label, label, false), label, id))[0]
		}
		key := granted(p, p11client.OpGenerate, p256("", ""))[0]
		foreign := granted(all.in(t), p11client.OpGenerate, p256("", ""))[0]
		denied(p, p11client.RightDenied, "rename", p11client.OpRename, renaming(foreign, "", "release"))
		granted(p, p11client.OpRename, renaming(key, "", "release"))
		cert := certify(key, "nss", "release")
		denied(p, p11client.RightDenied, "rename", p11client.OpRename, renaming(key, "", "later"))

		granted(p, p11client.OpDestroy, destroying(cert))
		denied(p, p11client.RightDenied, "delete", p11client.OpDestroy, destroying(key))
		denied(p, p11client.UseDenied, "certificate stays", p11client.OpDestroy, destroying(cert))
		p.finds(members, "release", "private: public: certificate:nss")

		next := granted(p, p11client.OpGenerate, p256("release", "release-2"))[0]
		cert = certify(next, "release", "release-2")
		denied(all.in(t), p11client.Conflict, "rename --id", p11client.OpRename, renaming(next, "release", "release"))
		for range 2 { // beside the earlier key, and after its destruction
			granted(p, p11client.OpDestroy, destroying(cert))
			cert = certify(next, "release", "release")
			granted(p, p11client.OpRename, renaming(next, "release", "release"))
			p.finds(members, "release-2", "private:release public:release certificate:release")
			granted(all.in(t), p11client.OpDestroy, destroying(key))
		}
	})

	t.Run("the node builds the template, and a request counts once", func(t *testing.T) {
		p := all.in(t)
		q := p256("once", "")
		q.Request = p11client.RequestID{1}
		q.Usage = 0xff
		q.PublicLabel = "its public key"
		key := granted(p, p11client.OpGenerate, q)[0]
		if again := granted(p, p11client.OpGenerate, q)[0]; again.Ref != key.Ref {
			t.Error("the repeated request has created another key")
		}

		k := keyforms.ByFingerprint(tokenObjects(t, p.m), []string{key.Ref})[key.Ref]
		if k.Usage != hsm.UseSign || !k.Sensitive || !k.Extractable || k.Rules&hsm.NotPrivate != 0 {
			t.Errorf("the key is %+v", k)
		}

		p.finds(members, string(key.ID), "private:once public:its public key")
		granted(p, p11client.OpStore, p11client.Store{Object: p11client.Object{Class: p11client.PublicKey, Label: "stored", Value: key.Value}})
		p.finds(members, string(key.ID), "private:once public:stored")
		if l, err := request(p, p11client.OpList, p11client.List{Known: p.on(members[1]).list().Version}); err != nil || len(l.Objects) > 0 {
			t.Errorf("a known listing has %d objects: %v", len(l.Objects), err)
		}
	})

	t.Run("two nodes do not give one ID to two keys", func(t *testing.T) {
		var created atomic.Int32
		var racing sync.WaitGroup
		for _, m := range members {
			racing.Go(func() {
				if _, err := request(all.in(t).on(m), p11client.OpGenerate, p256("raced", "raced")); err == nil {
					created.Add(1)
				} else if p11client.CodeOf(err) != p11client.Conflict {
					t.Error(err)
				}
			})
		}

		racing.Wait()
		if created.Load() != 1 {
			t.Errorf("%d keys were created", created.Load())
		}
	})

	t.Run("key pairs share a label", func(t *testing.T) {
		var racing sync.WaitGroup
		for i, m := range members {
			racing.Go(func() {
				p := all.in(t).on(m)
				id := fmt.Sprint("krill-", i)
				key := granted(p, p11client.OpGenerate, p256("Krill", id))[0]
				granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, id, id, false), "Krill", id))
			})
		}

		racing.Wait()
		for _, m := range members {
			nodetest.Eventually(t, "all keys and certificates with the label on "+m.Name(), func() bool {
				objects := all.in(t).on(m).list().Objects
				return len(slices.DeleteFunc(objects, func(o p11client.Object) bool { return o.Label != "Krill" })) == 3*len(members)
			})
		}
	})

	t.Run("a half finished key does not block the next", func(t *testing.T) {
		p := all.in(t)
		fabric := p256("BCPRV1", "BCPRV1")
		fabric.PublicLabel = "BCPUB1"
		fabric.PublicID = []byte("BCPUB1")
		left := granted(p, p11client.OpGenerate, fabric)[0]
		next := granted(p, p11client.OpGenerate, fabric)[0]
		if string(left.ID) != "BCPRV1" || len(next.ID) == 0 || string(next.ID) == "BCPRV1" || next.Label != "BCPRV1" {
			t.Errorf("the IDs are %q and %q", left.ID, next.ID)
		}
		p.signs(granted(p, p11client.OpRename, renaming(next, "736b69", "ski"))[0])
		denied(p, p11client.Conflict, "has the ID", p11client.OpGenerate, p256("BCPRV1", "BCPRV1"))
	})

	t.Run("guards", func(t *testing.T) {
		p := all.in(t)
		root := p.create("root")
		server := p.create("server")
		authority := granted(p, p11client.OpStore, storing(certificateFor(t, root.Value, "Root", "Root", true), "root", "root"))[0]
		granted(p, p11client.OpStore, storing(certificateFor(t, server.Value, "server", "Root", false), "server", "server"))
		newKey(t, p.m, objectSlot, hsm.KeySpec{Type: "AES", Bits: 128, Label: "secret", ID: []byte("secret"), Extractable: true})
		tls := newPKCS11Program(t, members, model.Client{Name: "tls", Uses: []string{model.UseOther}})
		named := newPKCS11Program(t, members, model.Client{Name: "named", Keys: []string{"server", "spare", "root"}, Uses: []string{model.UseOther}})
		signer := newPKCS11Program(t, members, model.Client{Name: "signer", Keys: []string{"server", "next"}, Rights: []string{"sign"}})

		tls.finds(members, "root", "certificate:root") // as the issuer of its key
		p.finds(members, "secret", "")
		if l := named.list(); len(l.Objects) != 4 {
			t.Errorf("a client with one key and its chain sees %d objects", len(l.Objects))
		}

		for _, k := range tokenObjects(t, p.m).Keys {
			own := (p11client.Object{Class: p11client.PrivateKey, Ref: keyforms.Fingerprint(k)})
			if identity.IsOwn(k.ID) {
				p.finds(members[:1], string(k.ID), "")
				denied(p, p11client.NoKey, "", p11client.OpRename, renaming(own, "mine", "mine"))
				denied(p, p11client.NoKey, "", p11client.OpDestroy, destroying(own))
				denied(p, p11client.NoKey, "", p11client.OpKeep, p11client.Keep{Key: own.Ref, Label: "mine"})
			}
		}

		foreign := certificateFor(t, nil, "foreign", "foreign", false)
		denied(p, p11client.Invalid, "reserved", p11client.OpGenerate, p256("", identity.TransportID))
		denied(p, p11client.Invalid, "reserved", p11client.OpRename, renaming(server, "keyferry:x", "server"))
		denied(p, p11client.Invalid, "reserved", p11client.OpStore, storing(foreign, "", "keyferry:x"))
		denied(p, p11client.Invalid, "at most", p11client.OpGenerate, p256(strings.Repeat("x", 256), ""))
		denied(p, p11client.Invalid, "at most", p11client.OpStore, storing(make([]byte, 17<<10), "", ""))
		denied(p, p11client.Invalid, "not an X.509", p11client.OpStore, storing([]byte{0x30, 0}, "", ""))
		denied(p, p11client.Invalid, "only certificates", p11client.OpStore,
			p11client.Store{Object: p11client.Object{Class: p11client.PrivateKey, Value: server.Value}})
		denied(p, p11client.Unsupported, "RSA 512", p11client.OpGenerate, p11client.Generate{Type: "RSA", Bits: 512})
		_, missingCurve := request(p, p11client.OpGenerate, p11client.Generate{Type: "EC", Curve: "P-224"})
		if !p11client.LacksCurve(missingCurve) {
			p.Errorf("a key on a curve that the node does not offer: %v", missingCurve)
		}

		denied(signer, p11client.RightDenied, "create", p11client.OpGenerate, p256("next", ""))
		denied(signer, p11client.RightDenied, "rename", p11client.OpRename, renaming(server, "next", "server"))
		denied(signer, p11client.RightDenied, "certificates", p11client.OpStore, storing(foreign, "", ""))
		denied(signer, p11client.RightDenied, "delete", p11client.OpDestroy, destroying(server))
		stranger := p
		stranger.client = &p11clienttest.Client{Certificate: p.client.Certificate}
		denied(stranger, p11client.WrongPIN, "", p11client.OpDestroy, destroying(server))

		denied(p, p11client.Conflict, "another key", p11client.OpGenerate, p256("server", ""))
		denied(p, p11client.Conflict, "another key", p11client.OpGenerate, p256("", "secret"))
		denied(p, p11client.Conflict, "has the label", p11client.OpGenerate, p256("secret", ""))
		denied(tls, p11client.Conflict, "has the label", p11client.OpGenerate, p256("root", ""))
		denied(named, p11client.Conflict, "another key", p11client.OpGenerate, p256("root", ""))
		denied(named, p11client.KeyDenied, "limited to named keys", p11client.OpGenerate, p256("", ""))
		denied(named, p11client.KeyDenied, "would lose", p11client.OpRename, renaming(server, "lost", "server"))
		spare := named.create("spare")
		named.signs(spare)
		denied(p, p11client.KeyDenied, "another client", p11client.OpRename, renaming(spare, "next", "spare"))
		nameless := granted(p, p11client.OpGenerate, p256("", "nameless"))[0]
		denied(p, p11client.KeyDenied, "another client", p11client.OpStore, storing(certificateFor(t, nameless.Value, "n", "n", false), "next", "nameless"))

		demoted := certificateFor(t, root.Value, "Root", "Root", false)
		denied(tls, p11client.KeyDenied, "", p11client.OpRename, renaming(root, "mine", "mine"))
		denied(tls, p11client.KeyDenied, "", p11client.OpDestroy, destroying(root))
		denied(tls, p11client.KeyDenied, "", p11client.OpDestroy, destroying(authority))
		denied(tls, p11client.KeyDenied, "", p11client.OpStore, storing(demoted, "", "elsewhere"))
		denied(tls, p11client.KeyDenied, "", p11client.OpStore, storing(foreign, "", "root"))
		denied(tls, p11client.UseDenied, "may not use such keys", p11client.OpStore, storing(certificateFor(t, server.Value, "server", "Root", true), "", "server"))
		granted(p, p11client.OpDestroy, destroying(authority))
		granted(p, p11client.OpStore, storing(demoted, "root", "root"))
		p.finds(members, "root", "private:root public:root certificate:root")
		tls.finds(members, "root", "certificate:root") // only as an issuer: the key stays a CA key

		newPKCS11Program(t, members, model.Client{Name: "ca-program"}).create("signing")
		p.finds(members, "signing", "private:signing public:signing")
		tls.finds(members, "signing", "")
	})

	t.Run("a manual slot", func(t *testing.T) {
		p := all.in(t)
		single := newPKCS11Program(t, members, model.Client{Name: "single", Rights: []string{"create", "create-single"}})
		renewed := p.create("renewed")
		old := granted(p, p11client.OpStore, storing(certificateFor(t, renewed.Value, "renewed", "renewed", true), "renewed", "renewed"))[0]
		p.finds(members, "none", "")
		policy(t, model.SyncPolicy{Mode: model.ByHand, Ready: 1})
		defer policy(t, automatic)

		denied(p, p11client.RightDenied, "create-single", p11client.OpGenerate, p256("alone", ""))
		key := single.create("alone")
		if n := holding(t, members, key); n != 1 || p.on(members[1]).list().Complete {
			t.Errorf("the key is on %d tokens, or a node without it has a complete listing", n)
		}

		renewal := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "renewed"}, SelfSigned: true, Replaces: old.Ref}
		renewal.Confirm = true
		if err := p.m.Issuing.Issue(t.Context(), console, objectSlot, renewed.Ref, renewal); err != nil {
			t.Fatal(err)
		}

		nodetest.Eventually(t, "node2 says what it lacks, and what is replaced", func() bool {
			l := p.on(members[1]).list()
			there := func(ref string) bool { return slices.Contains(l.Gaps.Elsewhere["node1"], ref) }
			return l.Current && there(key.Ref) && slices.ContainsFunc(l.Gaps.Outdated[old.ShortRef()], there) && p.list().Gaps.IsZero()
		})
		denied(p.on(members[1]), p11client.NoKey, "", p11client.OpRename, renaming(key, "other", "other"))
	})

	t.Run("a key that is not copied in time is destroyed", func(t *testing.T) {
		p := all.in(t)
		wait := make(chan struct{})
		p.finds(members, "alone", "private:alone public:alone")
		stalled.Store(&wait)
		limit := p.m.objects.CopyLimit
		p.m.objects.CopyLimit = 500 * time.Millisecond
		denied(p, p11client.Incomplete, "destroyed on all nodes", p11client.OpGenerate, p256("late", "late"))
		p.m.objects.CopyLimit = limit
		close(wait)
		p.finds(members, "late", "")
		p.create("late")
		p.finds(members, "late", "private:late public:late")
	})

	t.Run("a frozen key", func(t *testing.T) {
		p := all.in(t)
		closed := members[2]
		key := p.create("draft")
		p.finds(members, "draft", "private:draft public:draft")
		if err := closed.Slots.Deactivate(t.Context(), console, objectSlot); err != nil {
			t.Fatal(err)
		}

		nodetest.Eventually(t, "node1 knows", func() bool { return p.m.State().Slots[objectSlot].Seats["node3"].State != model.Active })
		granted(p, p11client.OpRename, renaming(key, "final", "final"))
		pair := granted(p, p11client.OpFreeze, p11client.Freeze{Key: key.Ref})
		if len(pair) != 2 || !pair[0].Details.Fixed || !pair[1].Details.Fixed {
			t.Fatalf("the frozen pair: %+v", pair)
		}

		denied(p, p11client.KeyUnusable, "CKA_MODIFIABLE", p11client.OpRename, renaming(key, "other", "other"))
		if err := closed.Slots.Activate(t.Context(), console, objectSlot, []byte(manualCode)); err != nil {
			t.Fatal(err)
		}

		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" has one frozen pair with the new names", func() bool {
				inv := m.State().Keys[objectSlot][m.Name()]
				found := slices.DeleteFunc(p.on(m).list().Objects, func(o p11client.Object) bool {
					return o.Ref != key.Ref || !o.Details.Fixed || string(o.ID) != "final"
				})
				return len(found) == 2 && len(inv.Freezing) == 0 && inv.List().Get(key.Ref).Extra == 0 && len(inv.Gone) == 0
			})
			p.on(m).signs(pair[0])
		}
	})

	t.Run("a closed slot", func(t *testing.T) {
		p := all.in(t)
		closed := members[2]
		key := p.create("kept")
		old := granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, "kept", "kept", false), "kept", "kept"))[0]
		p.finds(members, "kept", "private:kept public:kept certificate:kept")
		if err := closed.Slots.Deactivate(t.Context(), console, objectSlot); err != nil {
			t.Fatal(err)
		}

		_, listing := request(p.on(closed), p11client.OpList, p11client.List{})
		_, random := request(p.on(closed), p11client.OpRandom, p11client.Random{Length: 1})
		for _, err := range []error{listing, random} {
			if e, ok := err.(*p11client.Error); !ok || e.Code != p11client.SlotClosed || !e.Lasting {
				t.Errorf("%#v, want a lasting %s", err, p11client.SlotClosed)
			}
		}

		denied(p.on(closed), p11client.SlotClosed, "", p11client.OpGenerate, p256("closed", ""))
		nodetest.Eventually(t, "node1 knows", func() bool { return p.m.State().Slots[objectSlot].Seats["node3"].State != model.Active })
		policy(t, model.SyncPolicy{Mode: model.Automatic, Ready: 3})
		denied(p, p11client.Unavailable, "closed on node3", p11client.OpGenerate, p256("three", ""))
		policy(t, automatic)
		granted(p, p11client.OpDestroy, destroying(old))
		granted(p, p11client.OpRename, renaming(key, "moved", "moved"))
		if d, err := closed.Keys.Details(t.Context(), objectSlot, key.Ref); err != nil || len(d.Beside) != 1 || d.Beside[0].Subject != "CN=kept" {
			t.Errorf("the certificate in the closed slot: %+v, %v", d.Beside, err)
		}

		granted(p, p11client.OpStore, storing(certificateFor(t, nil, "anchor", "anchor", true), "anchor", "anchor"))
		if err := closed.Slots.Activate(t.Context(), console, objectSlot, []byte(manualCode)); err != nil {
			t.Fatal(err)
		}

		p.finds(members, "moved", "private:moved public:kept")
		p.finds(members, "kept", "")
		p.finds(members, "anchor", "certificate:anchor")

		if err := p.m.Issuing.PutBack(t.Context(), console, objectSlot, key.Ref, old.Ref, issuing.Consent{}); err != nil {
			t.Fatal(err)
		}
		p.finds(members, "moved", "private:moved public:kept certificate:kept")
		for range 2 {
			own := granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, "own", "own", false), "own", "moved"))[0]
			granted(p, p11client.OpDestroy, destroying(own))
		}
		if r := p.m.State().Certificates.Of(objectSlot, key.Ref, model.KeptRemoved); len(r) != 3 || r[0].Evictable || !r[1].Evictable || !r[2].Evictable {
			t.Errorf("the history: %+v", r)
		}
	})

	t.Run("a policy", func(t *testing.T) {
		p := all.in(t)
		key := p.create("guarded")
		cert := granted(p, p11client.OpStore, storing(certificateFor(t, key.Value, "guarded", "guarded", false), "guarded", "guarded"))[0]
		newDesk(t, p.m).policy("key.destroy")
		granted(p, p11client.OpDestroy, destroying(cert))
		denied(p, p11client.UseDenied, "approv", p11client.OpDestroy, destroying(key))
		denied(p, p11client.UseDenied, "certificate stays", p11client.OpDestroy, destroying(cert))
		p.finds(members, "guarded", "private:guarded public:guarded certificate:guarded")
	})

	t.Run("offline nodes, and a restart", func(t *testing.T) {
		p := all.in(t)
		last := all.in(t).on(members[2])
		session := p256("", "")
		session.Temporary = true
		temporary := granted(last, p11client.OpGenerate, session)[0]
		members[2].node.Close()
		nodetest.Eventually(t, "there is a leader", func() bool { return p.list().Complete })
		key := p.create("meanwhile")
		back, err := open(t, configs[2]).Member()
		if err != nil {
			t.Fatal(err)
		}

		if err := back.Slots.Activate(t.Context(), console, objectSlot, []byte(manualCode)); err != nil {
			t.Fatal(err)
		}

		nodetest.CatchUp(t, p.m, back)
		p.finds([]*Member{back}, "meanwhile", "private:meanwhile public:meanwhile")
		nodetest.Eventually(t, "the temporary key is gone", func() bool { return holding(t, []*Member{back}, temporary) == 0 })

		leaveAlone(t, p.m, members[1], back)
		if l := p.list(); l.Complete || withID(l, "meanwhile") == "" {
			t.Errorf("without a majority, the listing is complete (%v) or lacks a key", l.Complete)
		}
		denied(p, p11client.Unavailable, "majority", p11client.OpRename, renaming(key, "cut off", "cut off"))
	})
}

func TestFreezingFails(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, misbehaving(t, "node2", &faulty))
	newSlot(t, members, objectSlot, model.Manual)
	travellers(t, members[0], objectSlot, model.SyncPolicy{Mode: model.Automatic, Ready: 1})
	p := newPKCS11Program(t, members, model.Client{Name: "fabric", NewKeys: model.UseOther})
	other := members[1]
	p.finds(members, "none", "")
	half := p11client.Freeze{Key: p.create("half").Ref}
	late := p11client.Freeze{Key: p.create("late").Ref}
	p.finds(members, "half", "private:half public:half")
	p.finds(members, "late", "private:late public:late")
	cannotCopy := hsmtest.Fault{Call: "C_CopyObject", Every: 2, Do: hsmtest.Return, Value: pkcs11.CKR_FUNCTION_NOT_SUPPORTED}

	faulty.Set(t, cannotCopy)
	denied(p.on(other), p11client.Incomplete, "a part of the key pair", p11client.OpFreeze, half)
	faulty.Set(t)
	if pair := granted(p.on(other), p11client.OpFreeze, half); !pair[0].Details.Fixed || !pair[1].Details.Fixed {
		t.Errorf("after the second call: %+v", pair)
	}

	cannotCopy.Every = 0
	faulty.Set(t, cannotCopy)
	denied(p.on(other), p11client.Unsupported, "", p11client.OpFreeze, late)
	granted(p, p11client.OpFreeze, late)
	nodetest.Eventually(t, "node2 says that it fails", func() bool { return other.FailingOrders()[objectSlot] != "" })

	// This is the remedy of the alert.
	if err := other.Keys.RemoveHere(t.Context(), console, objectSlot, late.Key, "late"); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the removal is reported", func() bool { return len(other.State().Keys[objectSlot]["node2"].Gone) == 1 })
	if err := other.Keys.Restore(t.Context(), console, objectSlot, "node2", []string{late.Key}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the order has ended", func() bool {
		return len(other.FailingOrders())+len(other.State().Keys[objectSlot]["node2"].Freezing) == 0
	})
}
