package webconf

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/syncpkg"
)

// targetOf returns the address of the link or of the form whose button has a text.
func (r reply) targetOf(t *testing.T, text string) string {
	t.Helper()
	before, _, found := strings.Cut(r.body, text+"</")
	targets := regexp.MustCompile(`<(?:a class="btn" href|form [^>]*action)="([^"]*)"`).FindAllStringSubmatch(before, -1)
	if !found || len(targets) == 0 {
		t.Fatalf("no button %q in: %s", text, r.text())
	}
	return html.UnescapeString(targets[len(targets)-1][1])
}

func fixedKey(label string) hsm.KeySpec {
	spec := ecKey(label)
	spec.Extractable = false
	return spec
}

// TestTakeOverOnlineCA: the review counts the keys, and all nodes get stored mode with the token's own code, however short that is.
func TestTakeOverOnlineCA(t *testing.T) {
	t.Parallel()
	const code = "1234"
	nodes := newCluster(t, 3)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)

	cfg := a.soft
	cfg.Name = "application"
	cfg.Lock = t.TempDir() + "/lock"
	program := hsmtest.Start(t, cfg)
	info, err := program.InitToken(t.Context(), "legacy", []byte("87654321"), []byte(code))
	succeeds(t, err)
	token := program.Token(info.Serial)
	succeeds(t, token.Login(t.Context(), []byte(code), false))
	generate(t, token, fixedKey("signKey"), ecKey("travels"))

	form := b.get("/new-slot?for=online-ca&module=softhsm&label=legacy&serial=" + info.Serial)
	form.wants(t, http.StatusOK, "The token keeps its authentication code, and each node stores it", "automatically, over the network")
	form.has(t, `value="kept" checked`, `name="on" value="node2" checked`, `name="on" value="node3" checked`)

	takeOver := func(code string) reply {
		return b.send("/new-slot", "label", "legacy", "serial", info.Serial, "module", "softhsm", "mode", slots.Kept, "sync", model.Automatic,
			"present", code, "on-form", "slot", "on", "node1", "on", "node2")
	}
	takeOver("4321").wants(t, http.StatusUnprocessableEntity, "is wrong; it was tried once", "not tried on the other nodes")

	review := takeOver(code)
	review.wants(t, http.StatusConflict, "1 of 2 keys can be copied", "neither copy nor back up signKey.")
	if _, created := a.State().Slots["legacy"]; created {
		t.Fatal("the slot exists before its review is confirmed")
	}
	b.follow(b.confirmReview(review)).wants(t, http.StatusOK, "legacy")

	later := b.get("/on/node3/new-slot?label=legacy")
	later.has(t, `value="kept" checked`)
	b.post("/on/node3/new-slot", "label", "legacy", "mode", slots.Kept).wants(t, http.StatusUnprocessableEntity, "that the programs of the slot use")
	later.wants(t, http.StatusOK, "Another node confirms it")

	const wrong, why = "long enough, but mistyped", "is not that of slot"
	mistyped := b.post("/on/node3/new-slot", "label", "legacy", "mode", slots.Kept, "code", wrong)
	mistyped.wants(t, http.StatusUnprocessableEntity, why)

	field := hex.EncodeToString([]byte("legacy"))
	offer := b.get("/on/node3/add-slots")
	offer.wants(t, http.StatusOK, "Another node confirms it")
	if strings.Contains(offer.body, "minlength") {
		t.Error("a browser would not send the short code")
	}
	b.post("/on/node3/add-slots", "slots", field, "code-"+field, wrong).wants(t, http.StatusUnprocessableEntity, why)
	b.follow(b.post("/on/node3/add-slots", "slots", field, "code-"+field, code)).wants(t, http.StatusOK, "Created 1 slot on node3")

	for _, n := range nodes {
		eventually(t, n.Name()+" stores the code, and has the key that can be copied", func() bool {
			s := n.State()
			return s.Slots["legacy"].Seats[n.Name()].Kept && s.Keys["legacy"][n.Name()].List().Len() > 0
		})

		cfg := n.soft
		cfg.Name = "application"
		cfg.Lock = t.TempDir() + "/lock"
		serial := n.State().Slots["legacy"].Seats[n.Name()].Serial
		if err := hsmtest.Start(t, cfg).Token(serial).Login(t.Context(), []byte(code), false); err != nil {
			t.Errorf("the program's code on %s: %v", n.Name(), err)
		}
	}
}

// newKeyFile creates a key. formFor returns the fields with which a browser imports it into a slot of a node.
func newKeyFile(t *testing.T) (fingerprint string, formFor func(n *appliance, slot string) []string) {
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	succeeds(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(pair)
	succeeds(t, err)
	public, err := x509.MarshalPKIXPublicKey(pair.Public())
	succeeds(t, err)

	return syncpkg.Key{Public: public}.Fingerprint(), func(n *appliance, slot string) []string {
		transport, err := n.Issuing.Receiver(t.Context(), slot)
		succeeds(t, err)
		carried, err := hsm.Carry(transport, private, public)
		succeeds(t, err)
		text := base64.StdEncoding.EncodeToString
		return []string{"ephemeral", text(carried.Ephemeral), "package_key", text(carried.PackageKey), "blob", text(carried.Blob), "public", text(public)}
	}
}

// TestInspectTokenOfOthers: the review of a takeover does not count keys that an isolated slot has on another node.
func TestInspectTokenOfOthers(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	carl := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"})

	fingerprint, formFor := newKeyFile(t)
	a.slot(t, "clone", model.Manual)
	nodes[1].slot(t, "secret", model.Manual)
	b.follow(b.post("/slots/clone/import-key", append(formFor(a, "clone"), "label", "signKey")...))
	b.follow(b.post("/on/node2/slots/secret/import-key", append(formFor(nodes[1], "secret"), "label", "signKey")...))
	eventually(t, "node2 reports the key", func() bool { return a.State().Keys["secret"]["node2"].List().Has(fingerprint) })

	serial := a.State().Slots["clone"].Seats["node1"].Serial
	_, err := nodetest.RemoveSlot(t.Context(), a.Slots, root, "clone")
	succeeds(t, err)
	inspect := func() (slots.Inspection, error) {
		return a.Slots.Inspect(t.Context(), carl, slots.ExistingToken{Label: "mine", Serial: serial, Code: []byte(testCode)})
	}
	if found, err := inspect(); err != nil || found.Keys != 1 {
		t.Fatalf("before the isolation: %+v, %v", found, err)
	}

	_, err = a.Cluster.Apply(t.Context(), &commands.SetIsolation{Slot: "secret", Isolated: true}, root)
	succeeds(t, err)
	found, err := inspect()
	if err == nil || found.Keys > 0 || !strings.Contains(err.Error(), `from slot "(isolated)", and "carl" may not work with its keys`) {
		t.Errorf("after the isolation: %+v, %v", found, err)
	}
}

// TestImportOriginal: the file of a key that cannot be copied brings it to another node, under its names.
func TestImportOriginal(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	a.slot(t, "CA", model.Manual)
	b := a.loggedIn(t)

	fingerprint, formFor := newKeyFile(t)
	fileFor := func(n *appliance, more ...string) []string { return append(more, formFor(n, "CA")...) }

	const path = "/slots/CA/import-key"
	b.follow(b.post(path, fileFor(a, "label", "signKey")...))
	token, err := a.Slots.Token("CA")
	succeeds(t, err)
	objects, err := token.Objects(t.Context(), 0, true)
	succeeds(t, err)
	_, err = token.Seal(t.Context(), []hsm.Key{keyforms.ByFingerprint(objects, []string{fingerprint})[fingerprint]})
	succeeds(t, err)
	succeeds(t, a.Keys.Look(t.Context(), "CA"))
	held := func(node string) model.Held { return a.State().Keys["CA"][node].List().Get(fingerprint) }
	eventually(t, "the key cannot be copied", func() bool { return held("node1").Obstacle != "" })

	page := paths.Key("CA", fingerprint)
	b.get(page).wants(t, http.StatusOK, "On node2, take over the cloned token", "an active token of the slot that lacks the key")
	b.post(path, fileFor(a, "label", "signKey")...).wants(t, http.StatusUnprocessableEntity, "activate the slot on another node")

	nodes[1].slot(t, "CA", model.Manual)
	eventually(t, "node2 can take the file", func() bool { return strings.Contains(b.get(page).text(), "into the token of node2") })
	b.get(page).wants(t, http.StatusOK, "The form proposes the purpose")
	if body := b.get(page).body; strings.Contains(body, "<small>Cannot be copied: ") && strings.Contains(body, "<small>Cannot be copied</small>") {
		t.Error("the page says twice that the key cannot be copied")
	}
	form := b.get(page).targetOf(t, "Import key file")
	if r := b.post(path, fileFor(a, "label", "signKey")...); r.location() != form {
		t.Errorf("on the node that has the key, the form leads to %q instead of %q: %s", r.location(), form, r.text())
	}

	there := b.get(form).targetOf(t, "Import key")
	other, _ := wrappedKeyForm(t, nodes[1], "CA", "other", time.Now())
	b.post(there, append(other, "original", fingerprint)...).wants(t, http.StatusUnprocessableEntity, "the file has another key")
	b.post(there, fileFor(nodes[1], "label", "false")...).wants(t, http.StatusUnprocessableEntity, "has this key with the label")

	review := b.send(there, fileFor(nodes[1], "original", fingerprint)...)
	review.wants(t, http.StatusConflict, "Can take the new copies of signKey", "will become non-extractable")
	b.follow(b.confirmReview(review)).wants(t, http.StatusOK, "The key signKey was imported on node2", "The new copies become non-extractable too",
		"The backups of node1 will never contain the key", "until a backup of node2 has it")

	eventually(t, "node2 reports the key", func() bool { return held("node2").Fingerprint != "" })
	if first, second := held("node1"), held("node2"); second.Obstacle != "" || second.Label != first.Label || second.ID != first.ID || first.Obstacle == "" {
		t.Errorf("node1 has %+v, and node2 %+v", first, second)
	}
	lacks(t, b.get(page), "Keyferry cannot copy this key")
	b.get(page).wants(t, http.StatusOK, "through the import of a key that was non-extractable")
}

// TestRollOver follows the buttons from the page of a root CA's key that cannot be copied to both link certificates.
func TestRollOver(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Manual)
	b := a.loggedIn(t)

	generate(t, a.application(t, "CA"), fixedKey("root"))
	a.sees(t, 1)
	old := a.fingerprint(t, "root")
	wanted := issuing.CertificateSpec{Use: issuing.ForCA, Name: "Old Root", Organization: "Example", Days: 900,
		Terms: issuing.Terms{Permitted: []string{"example.com"}}}
	succeeds(t, a.Issuing.Issue(t.Context(), root, "CA", old, issuing.CertifyRequest{CertificateSpec: wanted}))

	page := paths.Key("CA", old)
	eventually(t, "the page knows the certificate", func() bool { return strings.Contains(b.get(page).text(), "to sign the link certificates") })
	newKey := b.get(b.get(page).targetOf(t, "Create new key"))
	newKey.has(t, `name="like" value="`+old, `value="ec-p256" selected`, `value="root-20`)

	created := b.post("/slots/CA/new-key", "label", "next", "type", "ec-p256", "use", model.UseCA, "certificate", "yes", "like", old)
	certify := b.follow(created)
	certify.wants(t, http.StatusOK, "can take this CA key")
	certify.has(t, `value="Old Root"`, `name="like" value="`+old, `value="self" checked`)
	next := a.fingerprint(t, "next")
	b.post(paths.Certificate("CA", old)+"/sign/preview", "link", next).wants(t, http.StatusConflict, "has no CA certificate")
	b.post(paths.Certificate("CA", next), "signer", "self", "like", next).wants(t, http.StatusUnprocessableEntity, "has no certificate on the token")
	b.follow(b.post(paths.Certificate("CA", next), "signer", "self", "like", old))

	current := func(fingerprint string) *x509.Certificate {
		status, err := a.Issuing.Status(t.Context(), "CA", fingerprint)
		succeeds(t, err)
		return certificateIn(t, status.ChainPEM())
	}
	eventually(t, "the page knows the new key", func() bool { return strings.Contains(b.get(page).text(), "Sign both link certificates") })

	for button, keys := range map[string][2]string{"Sign new key with old key": {old, next}, "Sign old key with new key": {next, old}} {
		signer := current(keys[0])
		subject := current(keys[1])
		preview := b.post(b.get(page).targetOf(t, button), "link", keys[1])
		signed := b.follow(b.post(preview.targetOf(t, "Sign CA certificate"), "link", keys[1]))
		signed.wants(t, http.StatusOK, "A link certificate")
		lacks(t, signed, "Import for key")

		link := certificateIn(t, b.get(signed.targetOf(t, "Download with chain")).body)
		if err := link.CheckSignatureFrom(signer); err != nil {
			t.Errorf("%s: %v", button, err)
		}
		sameKey := bytes.Equal(link.RawSubjectPublicKeyInfo, subject.RawSubjectPublicKeyInfo) && bytes.Equal(link.SubjectKeyId, subject.SubjectKeyId)
		if !sameKey || !bytes.Equal(link.RawSubject, signer.RawSubject) || !bytes.Equal(link.AuthorityKeyId, signer.SubjectKeyId) {
			t.Errorf("%s: the link has other names or another key", button)
		}
		if link.NotAfter.After(current(old).NotAfter) || !slices.Equal(link.PermittedDNSDomains, wanted.Permitted) {
			t.Errorf("%s: the link is valid until %s, for %v", button, link.NotAfter, link.PermittedDNSDomains)
		}
	}
}
