package node

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
	"github.com/keyferry/keyferry/pki/keyfile"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A pqCluster has the slot "pq" on NSS, except on node4, whose SoftHSM has no ML-DSA. OpenSSL judges what it writes.
type pqCluster struct {
	members []*Member
	dir     string
	keys    map[string]string // fingerprints by label
	vault   string            // serial number of an openCryptoki token on node1
}

func (c pqCluster) write(t *testing.T, name string, data []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, name), data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (c pqCluster) openssl(t *testing.T, line string) []byte {
	t.Helper()
	cmd := hsmtest.NewerCommand(t, "openssl", strings.Fields(line)...)
	var said bytes.Buffer
	cmd.Dir = c.dir
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil || strings.Contains(said.String(), "failure") {
		t.Fatalf("openssl %s: %v\n%s", line, err, &said)
	}
	return out
}

// chain writes the certificates of a key to a file, as a node has them.
func (c pqCluster) chain(t *testing.T, m *Member, label string) string {
	t.Helper()
	s, err := m.Issuing.Status(t.Context(), "pq", c.keys[label])
	if err != nil {
		t.Fatal(err)
	}
	c.write(t, label+".pem", []byte(s.ChainPEM()))
	return s.ChainPEM()
}

func TestMLDSAEveryWay(t *testing.T) {
	hsmtest.NeedNewer(t, "an NSS with ML-DSA")
	t.Parallel()
	vault := hsmtest.OpenCryptoki(t, "vault")
	info, err := hsmtest.Start(t, vault).Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	c := pqCluster{dir: t.TempDir(), keys: map[string]string{}, vault: info.Tokens[0].Serial}
	c.members = newCluster(t, 4, func(cfg *Config) {
		nss := hsmtest.NewerNSS(t, t.TempDir())
		cfg.Modules = append(cfg.Modules, ModuleConfig{Name: "nss", Path: nss.Path, Env: nss.Env, InitArgs: nss.InitArgs})
		if cfg.Name == "node1" {
			cfg.Modules = append(cfg.Modules, ModuleConfig{Name: "vault", Path: vault.Path, Env: vault.Env})
		}
	})

	for i, module := range []string{"nss", "nss", "nss", "softhsm"} {
		if err := c.members[i].Slots.Create(t.Context(), console,
			slots.NewSlot{Label: "pq", Module: module, Mode: model.Manual, Code: []byte(manualCode)}); err != nil {
			t.Fatal(err)
		}
	}

	for _, m := range c.members {
		m.Modules.Wake() // or the self-test waits for a minute
	}

	a := c.members[0]
	nodetest.CatchUp(t, c.members[3], a)
	for label, typ := range map[string]string{"root": pubkey.MLDSA87, "ca": pubkey.MLDSA65, "server": pubkey.MLDSA44} {
		c.keys[label] = keyforms.Fingerprint(newKey(t, a, "pq", hsm.KeySpec{Type: typ, ID: []byte(label), Label: label, Extractable: true}))
	}

	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{{"file", c.file}, {"certificates", c.certificates}, {"package", c.copies}, {"signing", c.signatures},
		{"large message", c.largeMessage}, {"backup", c.backup}, {"escrow", c.escrow}} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

func (c pqCluster) file(t *testing.T) {
	a := c.members[0]
	key, err := keyfile.Read("../testdata/mldsa/ML-DSA-65.p12", "", func(string) ([]byte, error) { return []byte("secret"), nil })
	if err != nil {
		t.Fatal(err)
	}

	transport, err := a.Issuing.Receiver(t.Context(), "pq")
	if err != nil {
		t.Fatal(err)
	}

	brought := issuing.UploadedKey{NewKey: issuing.NewKey{Label: "file"}, Public: key.Public.DER()}
	if brought.Carried, err = hsm.Carry(transport, key.Private, brought.Public); err != nil {
		t.Fatal(err)
	}

	made, err := a.Issuing.Upload(t.Context(), console, "pq", brought)
	if err != nil {
		t.Fatal(err)
	}

	c.keys["file"] = made.Fingerprint
	chain := key.Own[0].PEM() + key.Issuers[0].PEM()
	if err := a.Issuing.Import(t.Context(), console, "pq", made.Fingerprint, []byte(chain)); err != nil || c.chain(t, a, "file") != chain {
		t.Errorf("another chain, or %v", err)
	}
}

// certificates builds a root, a CA below it and a server by a request, and renews the CA.
func (c pqCluster) certificates(t *testing.T) {
	a := c.members[0]
	root := c.keys["root"]
	ca := c.keys["ca"]
	server := c.keys["server"]

	issue := func(key string, o issuing.CertifyRequest) {
		t.Helper()
		if err := a.Issuing.Issue(t.Context(), console, "pq", key, o); err != nil {
			t.Fatal(err)
		}
	}

	sign := func(request []byte) []byte {
		t.Helper()
		chain, err := a.Issuing.Sign(t.Context(), console, "pq", ca, request, 30)
		if err != nil {
			t.Fatal(err)
		}
		return []byte(chain)
	}

	issue(root, issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root"}})
	noCRL := issuing.Terms{Remove: []string{"crl_urls"}}
	issue(ca, issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "CA", Terms: noCRL}, IssuerSlot: "pq", IssuerKey: root})
	request, err := a.Issuing.Request(t.Context(), console,
		"pq", server, issuing.CertificateSpec{Use: issuing.ForTLS, Name: "www.example.com", Hosts: []string{"www.example.com"}})
	if err != nil {
		t.Fatal(err)
	}

	c.write(t, "request", request)
	c.openssl(t, "req -verify -noout -in request")
	if err := a.Issuing.Import(t.Context(), console, "pq", server, sign(request)); err != nil {
		t.Fatal(err)
	}

	for _, key := range []string{"ML-DSA-44", "ED25519"} {
		c.write(t, "for-"+key, sign(c.openssl(t, "req -new -noenc -keyout key -subj /CN=a.example.com -newkey "+key)))
	}

	before := c.chain(t, a, "ca")
	block, _ := pem.Decode([]byte(before))
	issue(ca, issuing.CertifyRequest{Replaces: fmt.Sprintf("%x", sha256.Sum256(block.Bytes))})
	if c.chain(t, a, "ca") == before {
		t.Error("the CA was not renewed")
	}

	c.chain(t, a, "root")
	c.chain(t, a, "server")
	c.openssl(t, "verify -x509_strict -check_ss_sig -CAfile root.pem -untrusted ca.pem server.pem for-ML-DSA-44 for-ED25519")
}

func (c pqCluster) copies(t *testing.T) {
	a := c.members[0]
	b := c.members[1]
	newKey(t, a, "pq", ecKey("ec"))
	travellers(t, a, "pq", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2", "node4"}})
	waitFor(t, a, "ec", "node4", coverage.Present)

	for label := range c.keys {
		waitFor(t, a, label, "node2", coverage.Present)
		if c.chain(t, a, label) != c.chain(t, b, label) {
			t.Errorf("%s has other certificates on node2", label)
		}
	}

	for _, k := range a.Keys.Coverage() {
		if why := k.Reasons["node4"]; k.Key.Label != "ec" && (k.Ways["node4"] != coverage.WayBlocked || !strings.Contains(why, "cannot take "+k.Key.Type)) {
			t.Errorf("%s on node4: %s", k.Key.Label, why)
		}
	}

	if _, err := a.Sync.Build(t.Context(), console, "pq", []string{"node4"}); err == nil || !strings.Contains(err.Error(), "cannot take") {
		t.Errorf("a package for node4: %v", err)
	}

	nodetest.Eventually(t, "node2 has proved each key, and nothing has failed", func() bool {
		proved := 0
		for _, p := range a.State().Packages {
			if receipt, _, err := a.Sync.Receipt(t.Context(), p.ID, "node2"); err == nil && p.Receipts["node4"].Failed == 0 {
				for _, k := range receipt.Keys {
					if k.Proof != nil && len(k.Proof.Value) >= 2420 {
						proved++
					}
				}
			}
		}
		return proved == len(c.keys)
	})
}

// signatures asks node4, which passes each request on.
func (c pqCluster) signatures(t *testing.T) {
	m := c.members[3]
	client, err := m.Signing.Add(t.Context(), console, signing.NewClient{Name: "build", Slot: "pq", AllKeys: true, Uses: model.KeyKinds()})
	if err != nil {
		t.Fatal(err)
	}

	nodetest.CatchUp(t, m, c.members...)
	credential := signing.Credential{Token: client.Token}
	message := bytes.Repeat([]byte{7}, 32<<10)
	c.write(t, "message", message)

	for label := range c.keys {
		made, err := m.Signing.Sign(t.Context(), credential,
			signing.Request{Key: label, Mechanism: signing.MLDSA, Message: base64.StdEncoding.EncodeToString(message)})
		public, other := m.Signing.Public(t.Context(), credential, label)
		if err := errors.Join(err, other); err != nil {
			t.Fatal(err)
		}
		c.write(t, "signature", made.Signature)
		c.write(t, "public", []byte(public.PublicKey))
		c.openssl(t, "pkeyutl -verify -rawin -pubin -inkey public -in message -sigfile signature")
	}
}

// largeMessage has a PKCS#11 client sign as much as the largest CRL has.
func (c pqCluster) largeMessage(t *testing.T) {
	m := c.members[0]
	terms := model.Client{Name: "ca", Slot: "pq", Uses: model.KeyKinds(), Rights: []string{model.RightSign}}
	p := pkcs11Program{t, p11clienttest.Enroll(t, m.Cluster, m.Remote, terms), m}
	message := bytes.Repeat([]byte{7}, p11client.MaxMessage)
	signature, err := request(p, p11client.OpSign, p11client.Sign{Key: c.keys["ca"], Scheme: p11client.MLDSA, Data: message})
	if err != nil {
		t.Fatal(err)
	}

	c.write(t, "message", message)
	c.write(t, "signature", signature.Bytes)
	c.chain(t, m, "ca")
	c.openssl(t, "pkeyutl -verify -rawin -certin -inkey ca.pem -in message -sigfile signature")
}

// backup restores on node3, and on node4, which takes the EC key and names the cause for the others.
func (c pqCluster) backup(t *testing.T) {
	a := c.members[0]
	code := recoveryCode(t, a)
	file := downloaded(t, a)
	if _, err := drill(t, a, file, code); err != nil {
		t.Fatal(err)
	}
	if d := a.State().Backup.Drills[0]; d.Proved != len(c.keys)+1 {
		t.Errorf("the drill: %+v", d)
	}

	nodetest.CatchUp(t, a, c.members[3])
	if _, err := drill(t, c.members[3], file, code); err == nil || !strings.Contains(err.Error(), "known to have that type") ||
		len(c.members[3].State().Backup.Drills) != 1 {
		t.Errorf("a drill on a node without ML-DSA: %v", err)
	}

	for m, want := range map[*Member]int{c.members[2]: len(c.keys) + 1, c.members[3]: 0} {
		nodetest.Eventually(t, "its HSM is tested", func() bool { return want == 0 || m.State().Slots["pq"].Seats[m.Name()].MLDSA != "" })
		opened, err := m.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
		if err != nil {
			t.Fatal(err)
		}

		if want == 0 {
			if _, err := m.Restores.Restore(t.Context(), console, restore.Choice{ID: opened.ID}); err == nil || !strings.Contains(err.Error(), "cannot take") {
				t.Errorf("a restore on %s: %v", m.Name(), err)
			}
		} else if r, err := restoreKeys(t, m, restore.Choice{ID: opened.ID}); r.Imported != want {
			t.Errorf("%s restores %d keys: %v", m.Name(), r.Imported, err)
		}

		for _, k := range opened.Slots[0].Keys {
			if want == 0 && k.Key.Label != "ec" && (k.Action != keysync.ActionRefuse || !strings.Contains(k.Why, "cannot take")) {
				t.Errorf("%s on %s: %s, %s", k.Key.Label, m.Name(), k.Action, k.Why)
			}
		}
	}
}

// escrow recovers a key with a chain of three after it was removed. An HSM without ML-DSA cannot verify a copy, and says so.
func (c pqCluster) escrow(t *testing.T) {
	a := c.members[0]
	fp := c.keys["server"]
	if err := a.Slots.Create(t.Context(), console,
		slots.NewSlot{Label: "vault", Module: "vault", Serial: c.vault, Mode: model.Manual, Code: []byte(hsmtest.OpenCryptokiCode)}); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the vault is tested", func() bool { return a.State().Slots["vault"].Seats["node1"].MLDSA != "" })
	newSlot(t, c.members[:1], "soft", model.Generated)
	allowEscrow(t, a, "vault")
	allowEscrow(t, a, "soft")
	carl := callers.Unreviewed(newPerson(t, a, "carl", model.CryptoOfficer))
	vera := newPerson(t, a, "vera", model.Auditor)
	newPerson(t, a, "otto", model.Auditor)
	_, err := a.Escrow.CreateMaster(t.Context(), console, escrow.NewMaster{Slot: "vault", Label: "escrow"})
	if err := errors.Join(err, a.Approvals.SetPolicy(t.Context(), console, "escrow.recover", 1, model.Auditor, nil),
		a.Escrow.Take(t.Context(), carl, "pq", fp)); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the copy is verified", func() bool { return a.State().EscrowVerdict(a.State().Escrow.Keys[fp]).Good() })
	if err := a.Keys.RemoveHere(t.Context(), console, "pq", fp, "server"); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Escrow.Recover(t.Context(), carl, escrow.Recovery{Key: "server", Slot: "soft"}); err == nil || !strings.Contains(err.Error(), "cannot take") {
		t.Errorf("a recovery to SoftHSM: %v", err)
	}

	job, err := recovered(t, a, carl, escrow.Recovery{Key: "server", Slot: "pq"}, vera)
	if _, err := finish(t, a, job, err); err != nil || labelsOn(t, a, "pq")[fp] == "" {
		t.Errorf("the key is not back: %v", err)
	}

	_, err = a.Escrow.CreateMaster(t.Context(), console, escrow.NewMaster{Slot: "soft", Label: "next"})
	if err := errors.Join(err, a.Escrow.UseSlot(t.Context(), console, "soft")); err != nil {
		t.Fatal(err)
	}
	if err := a.Escrow.Take(t.Context(), carl, "pq", c.keys["file"]); err == nil || !strings.Contains(err.Error(), "no ML-DSA") {
		t.Errorf("with a master escrow key in SoftHSM: %v", err)
	}
}
