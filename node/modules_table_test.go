package node

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/tools/hsmcard"
	"github.com/keyferry/keyferry/tools/pivcard"
)

var update = flag.Bool("update", false, "write the table of TestWhichHSMs into the guide")

// How much a row proves.
const (
	measured = "measured" // the real module
	emulated = "emulated" // the real module on an emulated device
	standIn  = "stand-in"
	onlyRead = "read"
)

// A tableRow is a device in the guide's table.
type tableRow struct {
	title   string
	profile string // the name of its profile
	proof   string
	rig     rig
	later   bool // only in make test-devices: it needs a newer module, or takes long
}

const cloudHSMs = "AWS CloudHSM or Azure Cloud HSM" // their profile; the stand-in follows only the documents of AWS

var tableRows = []tableRow{
	{"SoftHSM 2.6", "SoftHSM 2", measured, softHSMRig("2.6", ""), false},
	{"SoftHSM 2.7", "SoftHSM 2", measured, softHSMRig("2.7", ""), false},
	{"SoftHSM 2.7 with the setting for key domains", "SoftHSM 2", measured, softHSMRig("2.7", "slots.mechanisms = -CKM_CONCATENATE_BASE_AND_KEY\n"), false},
	{"NSS softoken", "NSS softoken", measured, emptyRig(hsmtest.NSS), false},
	{"openCryptoki 3.27, soft token", "openCryptoki", measured, openCryptokiRig, true},
	{"YubiHSM 2, firmware 2.4", "YubiHSM 2", emulated, yubiHSMRig, true},
	{"YubiHSM 2 with a limited login and your wrap key", "YubiHSM 2", emulated, limitedYubiHSMRig, true},
	{"TPM 2.0", "TPM 2.0", emulated, emptyRig(hsmtest.TPM), false},
	{"YubiKey", "YubiKey PIV", emulated, yubiKeyRig, false},
	{"Google Cloud KMS", "Google Cloud KMS", standIn, cloudKMSRig, false},
	{"Nitrokey NetHSM", "Nitrokey NetHSM", standIn, netHSMRig, false},
	{"Thales Luna 7", "Thales Luna", standIn, standInRig("luna"), true},
	{"Thales Luna 7 in Key Export mode", "Thales Luna", standIn, standInRig("luna", "keeps-private"), true},
	{"Entrust nShield", "Entrust nShield", standIn, standInRig("nshield"), true},
	{"Securosys Primus with key import", "Securosys Primus", standIn, standInRig("securosys"), true},
	{"Securosys Primus with key import and export", "Securosys Primus", standIn, standInRig("securosys", "keeps-private"), true},
	{"AWS CloudHSM", cloudHSMs, standIn, standInRig("cloudhsm"), true},
	{"SmartCard-HSM, Nitrokey HSM 2 without a DKEK", "SmartCard-HSM or Nitrokey HSM 2", emulated, smartCardHSMRig(""), true},
	{"SmartCard-HSM, Nitrokey HSM 2 with a DKEK", "SmartCard-HSM or Nitrokey HSM 2", emulated, smartCardHSMRig("ours"), true},
}

// underWrappingKey has the titles of the rows whose devices share a wrapping key of their owner with a second one.
var underWrappingKey = []string{"YubiHSM 2 with a limited login and your wrap key", "SmartCard-HSM, Nitrokey HSM 2 with a DKEK"}

// softHSMRig is SoftHSM with its defaults and some more settings. Its row runs only if the library of the tests has that version.
func softHSMRig(version, settings string) rig {
	return func(t testing.TB) (hsm.Config, string) {
		dir := t.TempDir()
		cfg := hsmtest.SoftHSM(t, dir)
		link := filepath.Join(dir, "libsofthsm2.so") // tests share the self-test of a path
		text := "directories.tokendir = " + dir + "/tokens\nlog.level = ERROR\n" + settings
		if err := errors.Join(os.Symlink(cfg.Path, link), os.WriteFile(cfg.Env["SOFTHSM2_CONF"], []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		cfg.Path = link

		m := hsm.Start(cfg)
		defer m.Close()
		info, err := m.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if info.Version != version {
			t.Skipf("this is SoftHSM %s: set KEYFERRY_SOFTHSM to the library of version %s", info.Version, version)
		}
		return cfg, hsmtest.Code
	}
}

// yubiKeyRig has Debian's ykcs11, or the current one in make test-devices. Both must give the same row.
func yubiKeyRig(t testing.TB) (hsm.Config, string) {
	readers := pivcard.Start(t)
	readers.Insert(t, 0, pivcard.NewYubiKey(t, pivcard.Firmware54))
	if !hsmtest.HasNewer() {
		return hsm.Config{Path: pivcard.YKCS11(t), Env: readers.Env}, pivcard.DefaultPIN
	}
	cfg := hsmtest.NewerYKCS11(t, t.TempDir())
	maps.Copy(cfg.Env, readers.Env)
	return cfg, pivcard.DefaultPIN
}

func yubiHSMRig(t testing.TB) (hsm.Config, string) {
	return hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{}).Config, hsmtest.YubiHSMCode
}

func limitedYubiHSMRig(t testing.TB) (hsm.Config, string) {
	y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{})
	y.LoadWrapKey(t, 1)
	return y.Config, hsmtest.YubiHSMLimitedCode
}

func smartCardHSMRig(dkek string) rig {
	return func(t testing.TB) (hsm.Config, string) { return hsmcard.New(t, dkek).Config, hsmcard.PIN }
}

func cloudKMSRig(t testing.TB) (hsm.Config, string) {
	cfg, _ := hsmtest.CloudKMS(t, t.TempDir(), "existing")
	return cfg, hsmtest.Code
}

func netHSMRig(t testing.TB) (hsm.Config, string) {
	cfg, _, _ := hsmtest.NetHSM(t, t.TempDir(), "existing")
	return cfg, hsmtest.Code
}

func standInRig(name string, lifted ...string) rig {
	return func(t testing.TB) (hsm.Config, string) {
		d := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == name })]
		for _, limit := range lifted {
			d = d.Without(limit)
		}
		cfg, _ := d.Start(t, t.TempDir(), "existing")
		return cfg, d.Code
	}
}

// TestWhichHSMs writes the first table of the guide. Each device is in a cluster with NSS, which has both ways to wrap keys. A "yes"
// is what has happened there with the real module, "expected" the same with a stand-in, and a "no" is what was tried and refused.
// The node identity and key domains are as the self-test reports them. Under a wrapping key, a second such device takes the place of NSS.
//
//make:docs
func TestWhichHSMs(t *testing.T) {
	t.Parallel()
	guide := hsmtest.Passage{Path: "../docs/reference/which-hsms.md", By: "make docs and make test-devices UPDATE=1"}
	written := slices.Collect(strings.Lines(guide.Text(t)))
	lines := []string{
		"| HSM | tested | create tokens | node identity | create keys | receive keys | send keys | back up keys | key domains |\n",
		"|---|---|---|---|---|---|---|---|---|\n",
	}

	rows := make([]string, len(tableRows))
	t.Run("row", func(t *testing.T) {
		for i, row := range tableRows {
			if at := slices.IndexFunc(written, func(l string) bool { return strings.HasPrefix(l, "| ["+row.title+"](") }); at >= 0 {
				rows[i] = written[at] // a row that does not run stays as it is
			}
			t.Run(row.title, func(t *testing.T) {
				if row.later {
					hsmtest.NeedNewer(t, "a newer module, or more time")
				}
				t.Parallel()
				testenv.Large(t)
				rows[i] = row.try(t)
			})
		}
	})

	if i := slices.Index(rows, ""); i >= 0 {
		t.Errorf("the guide has no row for %s: run make test-devices UPDATE=1", tableRows[i].title)
	}

	lines = append(append(lines, rows...), readRow(t, "Azure Cloud HSM", cloudHSMs))
	for _, maker := range hsm.Makers() {
		if !slices.ContainsFunc(tableRows, func(r tableRow) bool { return r.profile == maker.Name }) {
			lines = append(lines, readRow(t, maker.Name, maker.Name))
		}
	}

	if !t.Failed() {
		guide.Check(t, strings.Join(lines, ""), *update)
	}
}

func tableLine(title string, p hsm.Profile, cells ...string) string {
	return fmt.Sprintf("| [%s](#%s) | %s |\n", title, p.Guide, strings.Join(cells, " | "))
}

func yesOrNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// try does all that the table has a column for.
func (row tableRow) try(t *testing.T) string {
	under := slices.Contains(underWrappingKey, row.title)
	partnerRig := emptyRig(hsmtest.NSS)
	if under {
		partnerRig = row.rig
	}

	nodes := rigCluster(t, row.rig, partnerRig)
	m := nodes[0]
	partner := nodes[1]
	if under {
		useWrappingKey(t, m, partner)
	}

	token, err := m.Slots.Token(rigSlot)
	if err != nil {
		t.Fatal(err)
	}
	if got := token.Profile().Name; got != row.profile {
		t.Fatalf("it has the profile %q", got)
	}

	passes := func(test string) string {
		return yesOrNo(slices.ContainsFunc(m.tested, func(a hsm.Ability) bool { return a.Name == test && a.OK }))
	}

	own, creates := createAnyKey(t, m)
	other := createRigKey(t, partner, issuing.NewKey{Label: "other"})
	block, _ := pem.Decode([]byte(own.selfSign(t, m)))
	if root, err := x509.ParseCertificate(block.Bytes); err != nil || root.CheckSignatureFrom(root) != nil {
		t.Fatalf("the new key has not signed its certificate: %v", err)
	}

	// The self-test says whether waiting is of use, and must be right.
	travels := func(key rigKey, from, to rigNode, way string) bool {
		if why := hsm.Travels(m.tested, way); why != "" && !under {
			err := key.copy(t, from, to)
			if err == nil {
				t.Errorf("a key was copied from %s, although the self-test says: %s", from.Name(), why)
			}
			t.Logf("from %s: %v", from.Name(), err)
			return false
		}
		key.mustCopy(t, from, to)
		return true
	}

	sends := travels(own, m, partner, hsm.OnlySend)
	receives := travels(other, partner, m, hsm.OnlyReceive)
	domains := passes(hsm.KeepDomain)
	if row.proof == standIn && sends && slices.Contains(hsm.SchemesOf(m.tested, hsm.OnlyReceive), hsm.Scheme) {
		domains = "not known" // a stand-in does not know which attributes the device enforces
	}

	moves := func(works bool) string {
		if works && under {
			return "yes, same wrapping key"
		}
		return yesOrNo(works)
	}

	line := tableLine(row.title, token.Profile(), row.proof, yesOrNo(m.newToken), passes(hsm.HoldIdentity), creates,
		moves(receives), moves(sends), moves(restores(t, m, recoveryCode(t, m.Member), own)), domains)
	if row.proof == standIn {
		return strings.ReplaceAll(line, "| yes", "| expected")
	}
	return line
}

// useWrappingKey chooses the one wrapping key of a token, and waits until both nodes have proved it.
func useWrappingKey(t *testing.T, m, partner rigNode) {
	t.Helper()
	nodetest.CatchUp(t, partner.Member, m.Member)
	view, err := m.Slots.Wrapping(t.Context(), rigSlot)
	if err != nil || len(view.Found) != 1 {
		t.Fatalf("%+v, %v", view, err)
	}
	if err := m.Slots.UseWrappingKey(t.Context(), console, rigSlot, view.Found[0].Name, "Ann and Bob"); err != nil {
		t.Fatal(err)
	}

	for _, node := range []rigNode{m, partner} {
		nodetest.Eventually(t, node.Name()+" knows that both tokens have the wrapping key", func() bool {
			slot := node.State().Slots[rigSlot]
			return slot.HasWrappingKey(m.Name()) && slot.HasWrappingKey(partner.Name()) && slot.Seats[partner.Name()].Receiver != ""
		})
	}
}

// createAnyKey creates an extractable key, or else one that stays, and returns the cell that says which.
func createAnyKey(t *testing.T, m rigNode) (rigKey, string) {
	t.Helper()
	offer, err := m.Issuing.Offer(t.Context(), rigSlot)
	if err != nil {
		t.Fatal(err)
	}

	n := issuing.NewKey{Label: "own"}
	d := issuing.OnDevice{}
	cell := "yes"
	if len(offer.PIVSlots) > 0 {
		n.Label = ""
		d.PIVSlot = offer.PIVSlots[0].Name
		d.ManagementKey = pivcard.ManagementKey
	}

	created, err := m.Issuing.CreateWith(t.Context(), console, rigSlot, n, d)
	if isUnconfirmed(err, "not_extractable") {
		d.NotExtractable = true
		cell = "yes, not extractable"
		created, err = m.Issuing.CreateWith(t.Context(), console, rigSlot, n, d)
	}
	if err != nil {
		t.Fatal(err)
	}
	return rigKey(created.Fingerprint), cell
}

// readRow is a device that no test has. Its profile knows only what it cannot do.
func readRow(t *testing.T, title, profile string) string {
	p := hsm.ProfileOf(hsm.Info{Manufacturer: title})
	if p.Name != profile {
		t.Errorf("%s is not found by its name", title)
	}
	unless := func(no bool) string {
		if no {
			return "no"
		}
		return "not known"
	}
	stay := unless(p.KeysStay)
	return tableLine(title, p, onlyRead, unless(p.Tokens != ""), unless(p.NoOwnKeys), unless(false), stay, stay, stay, stay)
}
