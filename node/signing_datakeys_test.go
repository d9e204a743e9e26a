package node

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func answered[Q any](p pkcs11Program, op p11client.Op[Q, p11client.Data], q Q) []byte {
	p.Helper()
	r, err := request(p, op, q)
	if err != nil {
		p.Fatalf("%s on %s: %v", op.Name, p.m.Name(), err)
	}
	return r.Bytes
}

// TestDataKeys derives and wraps with keys that node1 has created, node2 has received, and node3 has restored from a backup.
func TestDataKeys(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	first := members[0]
	restoring := members[2]
	newSlot(t, members, objectSlot, model.Manual)

	for _, n := range []issuing.NewKey{
		{Label: "disk", Decrypt: true},
		{Label: "signs"},
		{Label: "master", Type: "aes-256-wrap"},
		{Label: "data", Type: "aes-256"},
	} {
		n.Kind = model.UseOther
		n.Uncertified = true
		if _, err := first.Issuing.Create(t.Context(), console, objectSlot, n); err != nil {
			t.Fatal(err)
		}
	}

	for _, spec := range []hsm.KeySpec{{Label: "like escrow", Type: "EC", Curve: "P-521", Usage: hsm.UseSign | hsm.UseDerive},
		{Label: "both", Type: hsm.AES, Bits: 256, Usage: hsm.UseWrap | hsm.UseUnwrap | hsm.UseDecrypt}} {
		spec.ID = []byte(spec.Label)
		spec.Extractable = true
		newKey(t, first, objectSlot, spec)
	}

	keys := map[string]hsm.Key{}
	ref := map[string]string{}
	for _, k := range tokenObjects(t, first).Keys {
		if identity.IsOwn(k.ID) && k.Type == "EC" {
			k.Label = "transport"
		}
		keys[k.Label] = k
		ref[k.Label] = keyforms.Fingerprint(k)
	}

	arrived := func(m *Member) {
		nodetest.Eventually(t, m.Name()+" has all keys", func() bool { return m.State().Keys[objectSlot][m.Name()].List().Len() == 6 })
		for _, k := range tokenObjects(t, m).Keys {
			if want := keys[k.Label].Usage; !identity.IsOwn(k.ID) && k.Usage != want {
				t.Errorf("%s may %s on %s, want %s", k.Label, k.Usage, m.Name(), want)
			}
		}
	}

	travellers(t, first, objectSlot, model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}})
	arrived(members[1])
	code := recoveryCode(t, first)
	file := downloaded(t, first)
	nodetest.CatchUp(t, first, restoring)
	opened, err := restoring.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	if err == nil {
		_, err = restoreKeys(t, restoring, restore.Choice{ID: opened.ID})
	}
	if err != nil {
		t.Fatal(err)
	}
	arrived(restoring)

	enroll := func(name string, rights ...string) pkcs11Program {
		return newPKCS11Program(t, members, model.Client{Name: name, Rights: rights})
	}
	other := newPKCS11Program(t, members, model.Client{Name: "other", Keys: []string{"master", "late"}, Rights: []string{"aes", "wrap", "create"}})
	all := enroll("all", "derive", "aes", "wrap", "create")
	earlier := enroll("earlier", "sign", "decrypt", "aes")

	t.Run("derive", func(t *testing.T) {
		p := all.in(t)
		partner := pubkey.NewPartner("P-256")
		with := func(key string, point []byte) p11client.Derive { return p11client.Derive{Key: ref[key], Point: point} }
		public, _ := pubkey.Parse(keys["disk"].Public)
		for _, m := range members {
			if got := answered(p.on(m), p11client.OpDerive, with("disk", partner.Point())); len(got) != 32 || !bytes.Equal(pubkey.Trim(got), partner.Secret(public)) {
				t.Errorf("%s derives %x", m.Name(), got)
			}
		}

		off := partner.Point()
		large := pubkey.NewPartner("P-521").Point()
		off[64] ^= 1
		for _, point := range [][]byte{off, large, nil, {0}, append([]byte{4}, make([]byte, 64)...), pubkey.NewPartner("secp256k1").Point()} {
			denied(p, p11client.Invalid, "point on P-256", p11client.OpDerive, with("disk", point))
		}

		denied(earlier.in(t), p11client.RightDenied, `"derive"`, p11client.OpDerive, with("disk", partner.Point()))
		denied(p, p11client.KeyUnusable, "CKA_DERIVE", p11client.OpDerive, with("signs", partner.Point()))
		denied(p, p11client.KeyUnusable, "256 or 384", p11client.OpDerive, with("like escrow", large))
		denied(p, p11client.NoKey, ref["transport"][:8], p11client.OpDerive, with("transport", large))
	})

	session := func(p pkcs11Program) string {
		return granted(p, p11client.OpGenerate, p11client.Generate{Type: p11client.AES, Bits: 256, Usage: p11client.UseEncrypt, Temporary: true})[0].Ref
	}

	t.Run("wrap", func(t *testing.T) {
		p := other.in(t)
		text := []byte("a secret")
		denied(p, p11client.NoKey, "lacks the wrapping key \"gone", p11client.OpGenerate,
			p11client.Generate{Type: p11client.AES, Bits: 256, Usage: p11client.UseEncrypt, Temporary: true, Beside: []string{ref["master"], "gone"}})

		for _, scheme := range []p11client.Scheme{p11client.AESKW, p11client.AESKWP} {
			use := p11client.Secret{Key: session(p), Scheme: p11client.AESGCM, IV: make([]byte, 12), Tag: 16, Data: text}
			w := p11client.Wrapped{Scheme: scheme, Under: ref["master"]}
			w.Bytes = answered(p, p11client.OpWrap, p11client.Wrap{Key: use.Key, Scheme: scheme, Under: w.Under})
			ciphertext := answered(p, p11client.OpSecret, use)

			use.Data = ciphertext
			use.Decrypt = true
			for _, m := range members {
				if got := answered(p.on(m), p11client.OpUnwrap, p11client.Unwrap{Key: w, Use: &use}); !bytes.Equal(got, text) {
					t.Errorf("%s decrypts %q", m.Name(), got)
				}
			}

			denied(earlier.in(t), p11client.RightDenied, `"wrap"`, p11client.OpUnwrap, p11client.Unwrap{Key: w})
			denied(p, p11client.KeyUnusable, "was wrapped", p11client.OpKeep, p11client.Keep{Key: use.Key, Label: "late"})
			w.Bytes[9] ^= 1
			denied(p, p11client.BadCiphertext, "", p11client.OpUnwrap, p11client.Unwrap{Key: w})
		}
	})

	t.Run("no key is revealed", func(t *testing.T) {
		p := all.in(t)
		pair := p256("", "")
		wrap := func(key, under string) p11client.Wrap {
			return p11client.Wrap{Key: key, Scheme: p11client.AESKWP, Under: ref[under]}
		}

		own := session(p)
		kept := session(p)
		granted(p, p11client.OpKeep, p11client.Keep{Key: kept, Label: "kept"})
		pair.Temporary = true
		for _, key := range []string{ref["data"], ref["master"], ref["disk"], kept, granted(p, p11client.OpGenerate, pair)[0].Ref} {
			denied(p, p11client.KeyDenied, "never a key of the token", p11client.OpWrap, wrap(key, "master"))
		}

		denied(p, p11client.NoKey, "no key", p11client.OpWrap, wrap(ref["transport"], "master"))
		denied(other.in(t), p11client.NoKey, "no key", p11client.OpWrap, wrap(own, "master"))
		denied(earlier.in(t), p11client.RightDenied, `"wrap"`, p11client.OpWrap, wrap(own, "master"))
		for _, under := range []string{"data", "both", "disk"} {
			denied(p, p11client.KeyUnusable, "aes-256-wrap", p11client.OpWrap, wrap(own, under))
		}

		block := make([]byte, 16)
		for _, r := range []p11client.Secret{{Key: ref["master"]}, {Key: ref["master"], Decrypt: true}, {Key: ref["both"], Decrypt: true}} {
			r.Scheme = p11client.AESCBC
			r.IV = block
			r.Data = block
			denied(p, p11client.KeyUnusable, "", p11client.OpSecret, r)
		}
	})

	for label, want := range map[string]string{"master": "AES 256 wrapping", "both": "AES 256"} {
		if d, err := first.Keys.Details(t.Context(), objectSlot, ref[label]); d.TypeWords() != want {
			t.Errorf("%s has the type %q: %v", label, d.TypeWords(), err)
		}
	}

	s := first.State()
	if got := signing.ClientsOf(s, objectSlot, ref["master"], time.Now()); !slices.Equal(got, []string{"all", "other"}) {
		t.Errorf("the wrapping key has the clients %q", got)
	}

	disk := s.Clients["earlier"]
	disk.Keys = []string{"disk", "master", "signs"}
	if got := first.Signing.Warnings(disk); len(got) != 2 || !strings.Contains(got[0], `"derive"`) || !strings.Contains(got[1], `"wrap"`) {
		t.Errorf("a client without the rights gets the warnings %q", got)
	}

	disk.Keys = []string{"disk", "like escrow", "signs"}
	disk.Rights = []string{"derive"}
	if got := first.Signing.Warnings(disk); len(got) != 2 || !strings.Contains(got[0], "P-521") || !strings.Contains(got[1], "cannot derive") {
		t.Errorf("a client with unfit keys gets the warnings %q", got)
	}
}

// TestClientsLackTheDomainKey names a domain key, which is also an AES key that only wraps.
func TestClientsLackTheDomainKey(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	saved(t, m)
	newDomain(t, m)
	terms := model.Client{Name: "all", Slot: vault, Rights: []string{"aes", "wrap", "create"}}
	p := pkcs11Program{t, p11clienttest.Enroll(t, m.Cluster, m.Remote, terms), m}
	domain := keyforms.Fingerprint(listed(t, tokenIn(t, m, vault), hsm.DomainKey))
	own := granted(p, p11client.OpGenerate, p11client.Generate{Type: p11client.AES, Bits: 256, Usage: p11client.UseEncrypt, Temporary: true})[0].Ref
	denied(p, p11client.NoKey, domain[:8], p11client.OpWrap, p11client.Wrap{Key: own, Scheme: p11client.AESKWP, Under: domain})
	denied(p, p11client.NoKey, domain[:8], p11client.OpUnwrap,
		p11client.Unwrap{Key: p11client.Wrapped{Bytes: make([]byte, 40), Scheme: p11client.AESKWP, Under: domain}})
}
