package webconf

import (
	"bytes"
	"compress/gzip"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"maps"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// onDevice is a cluster whose slot "ca" is on a device that keeps its keys. Its nodes have their identity in SoftHSM.
type onDevice struct {
	*appliance
	t     *testing.T
	all   []*appliance
	alice *browser
}

func newOnDevice(t *testing.T, nodes int, device hsm.Config, code string) onDevice {
	d := onDevice{t: t, all: newCluster(t, nodes, func(c *node.Config) {
		c.Modules = append(c.Modules, node.ModuleConfig{Name: "device", Path: device.Path, Env: device.Env})
	})}

	d.appliance = d.all[0]
	d.administrator(t)
	d.alice = d.loggedIn(t)
	for _, a := range d.all {
		var serial string
		eventually(t, "the module shows its token", func() bool {
			for _, m := range a.Modules.Overview(t.Context()) {
				if m.Name == "device" && len(m.Tokens) > 0 {
					serial = m.Tokens[0].Serial
				}
			}
			return serial != ""
		})
		d.must(a.Slots.Create(t.Context(), root, slots.NewSlot{Label: "ca", Module: "device", Serial: serial, Mode: model.Manual, Code: []byte(code)}))
		d.must(a.Keys.Look(t.Context(), "ca"))
	}

	return d
}

func (d onDevice) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

const newKeyPath = "/slots/ca/new-key"

// create sends the form for a key, and returns the key's fingerprint.
func (d onDevice) create(fields ...string) string {
	d.t.Helper()
	r := d.alice.post(newKeyPath, append(fields, "certificate", "yes", "not_extractable", "yes")...)
	d.alice.follow(r).wants(d.t, http.StatusOK, "Keyferry can neither copy it nor back it up.", "Certificate needed")
	return strings.Split(r.location(), "/")[3]
}

// certificate returns the one that the console serves for a key.
func (d onDevice) certificate(fp string) *x509.Certificate {
	d.t.Helper()
	c, err := x509.ParseCertificate([]byte(d.alice.get(paths.Certificate("ca", fp) + "/certificate.der").body))
	d.must(err)
	return c
}

// sign has a program ask for a signature over a digest.
func (d onDevice) sign(fp, mechanism, hash string, digest []byte) ([]byte, error) {
	client, err := d.Signing.Add(d.t.Context(), root, signing.NewClient{Name: strings.ToLower(rand.Text()), Slot: "ca", AllKeys: true, Uses: model.KeyKinds()})
	d.must(err)
	s, err := d.Signing.Sign(d.t.Context(), signing.Credential{Token: client.Token},
		signing.Request{Key: fp, Mechanism: mechanism, Hash: hash, Digest: base64.StdEncoding.EncodeToString(digest)})
	return s.Signature, err
}

// hierarchy makes a root of a P-256 key and an issuing CA of an RSA key, renews both, and has both sign for a program.
func (d onDevice) hierarchy(rootKey, issuingKey string) {
	t := d.t
	t.Helper()
	d.alice.follow(d.alice.post(paths.Certificate("ca", rootKey), "use", "ca", "signer", "self", "common_name", "Root CA")).
		wants(t, http.StatusOK, "itself (self-signed)")
	request, err := d.Issuing.Request(t.Context(), root, "ca", issuingKey, issuing.CertificateSpec{Use: issuing.ForCA, Name: "Issuing CA"})
	d.must(err)
	parsed, err := x509.ParseCertificateRequest(request)
	d.must(errors.Join(err, parsed.CheckSignature()))
	chain, err := d.signCA(t, "ca", rootKey, request, 1000)
	d.must(err)
	d.alice.follow(d.alice.post(paths.Certificate("ca", issuingKey)+"/import", "text", chain)).
		wants(t, http.StatusOK, "The certificate was imported.", "CN=Root CA")

	for _, fp := range []string{rootKey, issuingKey} {
		before, err := d.Issuing.Status(t.Context(), "ca", fp)
		d.must(err)
		d.must(d.Issuing.Issue(t.Context(), root, "ca", fp, issuing.CertifyRequest{Replaces: before.Chain[0].SHA256}))
		after, err := d.Issuing.Status(t.Context(), "ca", fp)
		if err != nil || after.Chain[0].SHA256 == before.Chain[0].SHA256 || len(after.Chain) != len(before.Chain) || len(after.Earlier) != 1 || after.Problem != "" {
			t.Fatalf("after a renewal: %+v, %v", after, err)
		}
		if held := d.State().Keys["ca"]["node1"].List().Get(fp); held.Certificates == 0 || held.Use != model.UseCA || held.Extractable {
			t.Errorf("the cluster knows %+v", held)
		}
	}

	top := d.certificate(rootKey)
	below := d.certificate(issuingKey)
	d.must(errors.Join(top.CheckSignatureFrom(top), below.CheckSignatureFrom(top)))
	if cas := d.Issuing.CAs("ca"); len(cas) != 2 || !slices.ContainsFunc(cas, func(ca issuing.CA) bool { return ca.Ends.Equal(below.NotAfter) }) {
		t.Errorf("the expiry is watched of %+v", cas)
	}

	digest := sha256.Sum256([]byte("text"))
	signature, err := d.sign(rootKey, signing.ECDSA, "sha256", digest[:])
	if err != nil || !ecdsa.VerifyASN1(top.PublicKey.(*ecdsa.PublicKey), digest[:], signature) {
		t.Errorf("ECDSA: %v", err)
	}
	signature, err = d.sign(issuingKey, signing.RSAPKCS1, "sha256", digest[:])
	d.must(errors.Join(err, rsa.VerifyPKCS1v15(below.PublicKey.(*rsa.PublicKey), crypto.SHA256, digest[:], signature)))
}

// calm fails if the slot causes a warning, or if its module has crashed.
func (d onDevice) calm() {
	d.t.Helper()
	eventually(d.t, "the self-test has ended", func() bool { return len(d.Modules.KeyLimits()) == 2 })
	for _, p := range d.web.console.Situations.Current(d.Member).Problems() {
		if p.Severity != situation.Info && regexp.MustCompile(`(?i)\b(slot|key|keys|certificate)\b`).MatchString(p.Text) {
			d.t.Errorf("%s: %s %s", p.Severity, p.Text, p.Remedy)
		}
	}
	if v := d.Slots.Here()[0]; v.State != model.Active || v.Reason != "" {
		d.t.Errorf("the slot: %+v", v)
	}
	if log := d.log.String(); strings.Contains(log, "level=ERROR") {
		d.t.Errorf("the log:\n%s", log)
	}
}

// A TPM creates only keys that stay, and stores their certificates.
func TestKeysOnTPM(t *testing.T) {
	t.Parallel()
	tpm := hsmtest.TPM(t, t.TempDir())
	m := hsm.Start(tpm)
	_, err := m.InitToken(t.Context(), "ca", []byte("officer-0123456789"), []byte(testCode))
	m.Close()
	if err != nil {
		t.Fatal(err)
	}

	d := newOnDevice(t, 1, tpm, testCode)
	d.alice.follow(d.alice.get("/new-key")).wants(t, http.StatusOK, "Keyferry can neither copy this key nor back it up.")
	d.alice.send(newKeyPath, "label", "root").wants(t, http.StatusConflict, "could neither copy the key nor back it up")
	rootKey := d.create("label", "root")
	issuingKey := d.create("label", "issuing", "type", "rsa-2048")
	d.hierarchy(rootKey, issuingKey)
	digest := sha256.Sum256(nil)
	signature, err := d.sign(issuingKey, signing.RSAPSS, "sha256", digest[:])
	d.must(err)
	d.must(rsa.VerifyPSS(d.certificate(issuingKey).PublicKey.(*rsa.PublicKey), crypto.SHA256, digest[:], signature, nil))
	if form := d.alice.get(newKeyPath); strings.Contains(form.body, "ec-p521") || !strings.Contains(form.body, "ec-p384") {
		t.Errorf("the form: %s", form.text())
	}

	for _, label := range []string{"third", "fourth"} { // more than a TPM can load at once
		spec := issuing.CertificateSpec{Use: issuing.ForCA, Name: label, Terms: withoutCRL}
		d.must(d.Issuing.Issue(t.Context(), root, "ca", d.create("label", label),
			issuing.CertifyRequest{CertificateSpec: spec, IssuerSlot: "ca", IssuerKey: rootKey}))
	}

	if s, err := d.Issuing.Status(t.Context(), "ca", rootKey); err != nil || s.NotOnToken || len(d.State().CurrentCertificates("ca")) > 0 {
		t.Errorf("the TPM does not have the certificate: %+v, %v", s, err)
	}
	d.calm()
}

// The tokens of all NSS databases have one address, and their keys cannot be made to stay.
func TestKeysInNSS(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1, func(c *node.Config) {
		for _, name := range []string{"first", "second"} {
			nss := hsmtest.NSS(t, t.TempDir())
			c.Modules = append(c.Modules, node.ModuleConfig{Name: name, Path: nss.Path, Env: nss.Env, InitArgs: nss.InitArgs})
		}
	})[0]

	create := func(name string) error {
		return a.Slots.Create(t.Context(), root, slots.NewSlot{Label: name, Module: name, Mode: model.Manual, Code: []byte(testCode)})
	}

	if err := create("first"); err != nil {
		t.Fatal(err)
	}
	if err := create("second"); err == nil || !strings.Contains(err.Error(), "has the same address") || len(a.Slots.Here()) != 1 {
		t.Errorf("a second slot: %v, %+v", err, a.Slots.Here())
	}

	_, err := a.Issuing.CreateWith(t.Context(), root, "first", issuing.NewKey{Label: "root"}, issuing.OnDevice{NotExtractable: true})
	if err == nil || !strings.Contains(err.Error(), "does not enforce CKA_EXTRACTABLE") {
		t.Errorf("a key that is not extractable: %v", err)
	}
}

// Two nodes reach one key ring of the stand-in for Cloud KMS.
func TestKeysInCloudKMS(t *testing.T) {
	t.Parallel()
	kms, ring := hsmtest.CloudKMS(t, t.TempDir(), "ca")
	kms.Env[hsmtest.KMSGenerateCerts] = "1"
	existing, _ := rsa.GenerateKey(rand.Reader, 2048)
	ring.Add(t, "pss", 1, hsmtest.KMSRSA2048PSS, existing)
	gone, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	ring.Add(t, "gone", 1, hsmtest.KMSP256, gone)
	ring.Destroy(t, "gone", 1)
	d := newOnDevice(t, 2, kms, testCode)
	pss, err := d.Keys.Find("ca", "pss")
	d.must(err)
	eventually(t, "the nodes are known to see one token", func() bool { return coverage.SameTokens(d.State().Slots["ca"]).Same("node1", "node2") })

	if form := d.alice.get(newKeyPath); strings.Contains(form.body, "ec-p521") || strings.Contains(form.body, `name="id"`) ||
		!strings.Contains(form.body, "rsa-4096") {
		t.Errorf("the form: %s", form.text())
	}
	d.alice.post(newKeyPath, "not_extractable", "yes", "label", "a b").wants(t, http.StatusUnprocessableEntity, "letters, digits, hyphens")
	d.alice.post(newKeyPath, "not_extractable", "yes", "label", "gone").wants(t, http.StatusUnprocessableEntity, "does not use one again")
	rootKey := d.create("label", "root")
	issuingKey := d.create("label", "issuing", "type", "rsa-2048")
	d.hierarchy(rootKey, issuingKey)
	d.alice.get(paths.Certificate("ca", rootKey)).wants(t, http.StatusOK, "Applications do not find it on the token")
	d.alice.get(paths.Key("ca", rootKey)).wants(t, http.StatusOK, "Applications do not find it on the token")
	if err := d.Issuing.WriteCertificate(t.Context(), root, "ca", rootKey, pivcard.ManagementKey); err == nil ||
		!strings.Contains(err.Error(), "cannot store certificates") {
		t.Errorf("writing a certificate: %v", err)
	}

	// A key that was there signs in its own way only, and the other node learns of its certificate.
	d.must(d.Issuing.Issue(t.Context(), root, "ca", pss, issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "PSS"}}))
	if c := d.certificate(pss); c.SignatureAlgorithm != x509.SHA256WithRSAPSS || c.CheckSignatureFrom(c) != nil {
		t.Errorf("signed with %v", c.SignatureAlgorithm)
	}
	for _, wrong := range [][3]string{{pss, signing.RSAPKCS1, "sha256"}, {issuingKey, signing.RSAPKCS1, "sha512"}} {
		_, err := d.sign(wrong[0], wrong[1], wrong[2], make([]byte, map[string]int{"sha256": 32, "sha512": 64}[wrong[2]]))
		if e, is := errors.AsType[*signing.Error](err); !is || e.Status != http.StatusBadRequest || !strings.Contains(e.Message, "signs only with RSA") {
			t.Errorf("%v: %v", wrong, err)
		}
	}
	eventually(t, "node2 lists the certificate", func() bool { return d.State().Keys["ca"]["node2"].List().Get(pss).Certificates == 1 })

	text, err := d.Backups.NewCode(root.Actor, false)
	d.must(err)
	code, err := backup.ParseCode(bytes.Clone(text))
	d.must(errors.Join(err, d.Backups.ConfirmCode(t.Context(), root, text)))
	manifest, file, err := d.Backups.Download(t.Context(), root)
	d.must(err)
	defer file.Close()
	if kept := d.stateIn(file, manifest, code).CurrentCertificates("ca")[issuingKey].DER; len(kept) != 2 || !bytes.Equal(kept[0], d.certificate(issuingKey).Raw) {
		t.Error("the backup lacks the certificate")
	}
	d.must(d.Keys.Accept(t.Context(), root, "ca", pss, "It is in Cloud KMS."))
	d.calm()

	d.must(nodetest.RemoveKey(t.Context(), d.Keys, root, "ca", issuingKey, "issuing"))

	// The certificates come back with the token, also under another label.
	certificate := d.certificate(rootKey)
	seat := d.State().Slots["ca"].Seats["node1"]
	for _, a := range d.all {
		_, err := nodetest.RemoveSlot(t.Context(), a.Slots, root, "ca")
		d.must(err)
	}
	eventually(t, "the slot is removed", func() bool { return len(d.State().Slots["ca"].Seats) == 0 })
	d.must(d.Slots.Create(t.Context(), root, slots.NewSlot{Label: "again", Module: "device", Serial: seat.Serial, Mode: model.Manual, Code: []byte(testCode)}))
	if s, err := d.Issuing.Status(t.Context(), "again", rootKey); err != nil || len(s.Chain) != 1 || s.Chain[0].SHA256 != keyforms.SHA256(certificate.Raw) {
		t.Errorf("under another label: %+v, %v", s.Chain, err)
	}
}

// stateIn returns the state of the cluster in a backup.
func (d onDevice) stateIn(file *os.File, manifest backup.Manifest, code *backup.Code) *state.State {
	info, err := file.Stat()
	d.must(err)
	opened, err := backup.Read(file, info.Size())
	d.must(err)
	part, err := manifest.Part(backup.KindState)
	d.must(err)
	packed, err := opened.Open(part, code)
	d.must(err)
	in, err := gzip.NewReader(packed)
	d.must(err)
	state, err := state.ReadBackup(in)
	d.must(err)
	return state
}

// Yubico's module on an emulated card.
func TestKeysOnYubiKey(t *testing.T) {
	t.Parallel()
	cfg := hsm.Config{Path: pivcard.YKCS11(t), Env: map[string]string{}}
	firmware := pivcard.Firmware54
	if hsmtest.HasNewer() {
		cfg = hsmtest.NewerYKCS11(t, t.TempDir())
		firmware = pivcard.Firmware57
	}

	readers := pivcard.Start(t)
	card := pivcard.NewYubiKey(t, firmware)
	readers.Insert(t, 0, card)
	maps.Copy(cfg.Env, readers.Env)
	d := newOnDevice(t, 1, cfg, pivcard.DefaultPIN)
	eventually(t, "the self-test has ended", func() bool { return len(d.Modules.KeyLimits()) == 2 })
	form := d.alice.get(newKeyPath)
	form.wants(t, http.StatusOK, "Keyferry can neither copy this key nor back it up.", "9a: free", "Management key")
	if strings.Contains(form.body, "ec-p521") || strings.Contains(form.body, "ed25519") != hsmtest.HasNewer() || strings.Contains(form.body, `value="9c"`) {
		t.Errorf("the form: %s", form.text())
	}

	send := func(place, managementKey string, more ...string) reply {
		return d.alice.post(newKeyPath, append(more, "not_extractable", "yes", "piv_slot", place, "management_key", managementKey)...)
	}

	tries := card.Tries()
	wrongKey := "ff" + pivcard.ManagementKey[2:]
	send("9c", pivcard.ManagementKey).wants(t, http.StatusUnprocessableEntity, "needs the PIN again for each signature")
	send("f9", pivcard.ManagementKey).wants(t, http.StatusUnprocessableEntity, "9a, 9d, or one of 82 to 95")
	send("9a", "").wants(t, http.StatusUnprocessableEntity, "Enter the management key")
	send("9a", "654321").wants(t, http.StatusUnprocessableEntity, "32, 48 or 64 hexadecimal digits")
	send("9a", wrongKey).wants(t, http.StatusUnprocessableEntity, "the management key is wrong")
	if n := card.Seen(pivcard.Generate) + card.Seen(pivcard.WriteObject); n > 0 || card.Tries() != tries || d.State().Keys["ca"]["node1"].List().Len() > 0 {
		t.Fatalf("%d writes, %d tries left, keys %+v", n, card.Tries(), d.State().Keys["ca"])
	}

	rootKey := d.create("piv_slot", "9a", "management_key", pivcard.ManagementKey)
	issuingKey := d.create("piv_slot", "82", "type", "rsa-2048", "management_key", pivcard.ManagementKey)
	write := paths.Certificate("ca", rootKey) + "/write"
	d.hierarchy(rootKey, issuingKey)
	d.alice.post(write, "management_key", wrongKey).wants(t, http.StatusUnprocessableEntity, "the management key is wrong", "write it to the YubiKey")
	if written := d.alice.follow(d.alice.post(write, "management_key", pivcard.ManagementKey)); strings.Contains(written.body, "Applications do not find it") ||
		!bytes.Equal(card.Certificate(pivcard.Authentication), d.certificate(rootKey).Raw) {
		t.Errorf("the card does not have the certificate: %s", written.text())
	}

	before := d.certificate(rootKey)
	s, err := d.Issuing.Status(t.Context(), "ca", rootKey)
	d.must(errors.Join(err, d.Issuing.Issue(t.Context(), root, "ca", rootKey,
		issuing.CertifyRequest{Replaces: s.Chain[0].SHA256, CertificateSpec: issuing.CertificateSpec{Days: 3000}})))
	if s, err = d.Issuing.Status(t.Context(), "ca", rootKey); err != nil || !s.Writable || d.certificate(rootKey).Equal(before) {
		t.Errorf("the certificate on the card hides its successor: %+v, %v", s, err)
	}
	if hsmtest.HasNewer() {
		fp := d.create("piv_slot", "9d", "type", "ed25519", "management_key", pivcard.ManagementKey)
		d.must(d.Issuing.Issue(t.Context(), root, "ca", fp, issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Ed25519"}}))
	}
	d.calm()

	// A test of the code tries it once, and leaves the card open.
	token, err := d.Slots.Token("ca")
	d.must(err)
	pins := card.PINsSeen()
	if err := token.TryCode(t.Context(), []byte(pivcard.DefaultPIN)); err != nil || !card.Open() || card.PINsSeen() != pins+1 {
		t.Errorf("after a test of the code: open %v, %d PINs, %v", card.Open(), card.PINsSeen()-pins, err)
	}

	// Another program writes to the card after the module has read it, and ends Keyferry's login.
	manage := func(args ...string) {
		tool := exec.CommandContext(t.Context(), hsmtest.Tool(t, "pkcs11-tool"),
			append([]string{"--module", pivcard.YKCS11(t), "--login", "--login-type", "so", "--so-pin", pivcard.ManagementKey}, args...)...)
		tool.Env = readers.Environ()
		d.must(tool.Run())
	}

	store := func(id string, der []byte) {
		file := filepath.Join(t.TempDir(), "certificate.der")
		d.must(os.WriteFile(file, der, 0o600))
		manage("--write-object", file, "--type", "cert", "--id", id)
	}

	renewed := d.certificate(rootKey)
	earliest, _ := pem.Decode([]byte(s.Earlier[len(s.Earlier)-1].PEM))
	store("01", earliest.Bytes)
	store("05", before.Raw)
	manage("--keypairgen", "--key-type", "EC:prime256v1", "--id", "06")
	foreign := card.PublicKey(0x83).(*ecdsa.PublicKey)

	eventually(t, "the other program's key is noticed", func() bool {
		_, err := d.Issuing.CreateWith(t.Context(), root, "ca", issuing.NewKey{},
			issuing.OnDevice{NotExtractable: true, PIVSlot: "83", ManagementKey: pivcard.ManagementKey})
		_, taken := errors.AsType[*issuing.ReplaceError](err)
		return taken || err == nil
	})

	if !foreign.Equal(card.PublicKey(0x83)) {
		t.Error("the other program's key was overwritten")
	}
	if !d.certificate(rootKey).Equal(renewed) {
		t.Error("an earlier certificate on the card displaces the current one")
	}
	if err := d.Issuing.WriteCertificate(t.Context(), root, "ca", issuingKey, pivcard.ManagementKey); err == nil ||
		!strings.Contains(err.Error(), "certificate of another key") ||
		!bytes.Equal(card.Certificate(0x82), before.Raw) {
		t.Errorf("writing over the certificate of another key: %v", err)
	}

	// A certificate that Keyferry has never seen counts, and the next renewal keeps the one that it has displaced.
	kept := d.certificate(issuingKey)
	unknown := *d.certificate(issuingKey)
	unknown.SerialNumber = big.NewInt(7)
	signer, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	unknown.SignatureAlgorithm = x509.ECDSAWithSHA256
	der, err := x509.CreateCertificate(rand.Reader, &unknown, &x509.Certificate{RawSubject: kept.RawIssuer}, kept.PublicKey, signer)
	d.must(err)
	store("05", der)

	eventually(t, "the card is read again", func() bool {
		_, err := token.PIVSlots(t.Context(), true)
		s, _ = d.Issuing.Status(t.Context(), "ca", issuingKey)
		return err == nil && len(s.Chain) > 0 && s.Chain[0].SHA256 == keyforms.SHA256(der)
	})

	renewal := issuing.CertifyRequest{Replaces: s.Chain[0].SHA256, IssuerSlot: "ca", IssuerKey: rootKey}
	renewal.Terms = withoutCRL
	d.must(d.Issuing.Issue(t.Context(), root, "ca", issuingKey, renewal))
	if s, err = d.Issuing.Status(t.Context(), "ca", issuingKey); err != nil ||
		!slices.ContainsFunc(s.Earlier, func(k issuing.Kept) bool { return k.SHA256 == keyforms.SHA256(kept.Raw) }) {
		t.Errorf("the displaced certificate is lost: %v", err)
	}

	// The module would report a key as destroyed, and leave it on the card.
	label := d.State().Keys["ca"]["node1"].List().Get(rootKey).Label
	if err := nodetest.RemoveKey(t.Context(), d.Keys, root, "ca", rootKey, label); err == nil || !strings.Contains(err.Error(), "ykman") {
		t.Errorf("removing a key: %v", err)
	}
	if _, err := d.Cluster.Apply(t.Context(), &commands.DestroyKey{Slot: "ca", Key: rootKey, Label: label}, root); err == nil ||
		!strings.Contains(err.Error(), "cannot be destroyed") || len(d.State().Destroyed) > 0 {
		t.Errorf("destroying a key: %v", err)
	}

	// Replacing one needs a confirmation, and the approvals for destroying it.
	old := card.PublicKey(pivcard.Authentication).(*ecdsa.PublicKey)
	asked := send("9a", pivcard.ManagementKey)
	asked.wants(t, http.StatusConflict, "the certificate of Root CA", "What is in PIV slot 9a")
	confirm := lossOf(t, asked)
	send("82", pivcard.ManagementKey, confirm...).wants(t, http.StatusConflict, "for a new key: the RSA 2048 key")
	vera := d.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	_, err = d.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "key.destroy", Needs: 1, Role: model.Auditor}, root)
	d.must(err)
	request := d.alice.acceptLoss(send("9a", pivcard.ManagementKey)).location()
	if !strings.HasPrefix(request, "/approvals/") || !old.Equal(card.PublicKey(pivcard.Authentication)) {
		t.Fatalf("the key was replaced without approval: %q", request)
	}

	vera.approves(request)
	send("9a", wrongKey, confirm...).wants(t, http.StatusUnprocessableEntity, "the management key is wrong") // which leaves the approval
	state, err := json.Marshal(d.State())
	d.must(err)

	for where, text := range map[string]string{
		"the request": d.alice.get(request).body,
		"the form":    asked.body,
		"the state":   string(state),
		"the log":     d.log.String(),
	} {
		if strings.Contains(text, pivcard.ManagementKey[2:]) {
			t.Errorf("%s has the management key", where)
		}
	}

	if len(d.web.console.Saved.Forms) > 0 {
		t.Error("the form with the management key is kept")
	}

	successor := d.create(append(confirm, "piv_slot", "9a", "management_key", pivcard.ManagementKey)...)
	digest := sha256.Sum256(nil)
	signature, err := d.sign(successor, signing.ECDSA, "sha256", digest[:])
	if now := card.PublicKey(pivcard.Authentication).(*ecdsa.PublicKey); err != nil || now.Equal(old) || !ecdsa.VerifyASN1(now, digest[:], signature) {
		t.Errorf("the new key: %v", err)
	}
	eventually(t, "the old key is gone", func() bool { return !d.State().Keys["ca"]["node1"].List().Has(rootKey) })

	card.Fail(pivcard.Fault{At: pivcard.Generate, Do: pivcard.PullAfter})
	if text := send("84", pivcard.ManagementKey).text(); !strings.Contains(text, "PIV slot 84: it may have been overwritten") || card.PublicKey(0x84) == nil {
		t.Errorf("after the card was pulled: %s", text)
	}
}
