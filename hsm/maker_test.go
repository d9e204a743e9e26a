package hsm_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// TestMakers finds the section of each maker in the guide, and the maker of modules by what they say of themselves.
func TestMakers(t *testing.T) {
	guide, err := os.ReadFile("../docs/reference/which-hsms.md")
	if err != nil {
		t.Fatal(err)
	}

	var sections []string
	for _, m := range regexp.MustCompile(`(?m)^## (.*)$`).FindAllStringSubmatch(string(guide), -1) {
		sections = append(sections, strings.ReplaceAll(strings.ToLower(m[1]), " ", "-"))
	}

	for _, m := range hsm.Makers() {
		if !slices.Contains(sections, m.Guide) {
			t.Errorf("%s: the guide has no section %q", m.Name, m.Guide)
		}
	}

	for _, c := range []struct{ manufacturer, description, model, want string }{
		{"SafeNet", "Chrystoki", "Luna K7", "Thales Luna"},
		{"nCipher Corp. Ltd", "nFast PKCS#11", "", "Entrust nShield"},
		{"Yubico (www.yubico.com)", "YubiHSM PKCS#11 Library", "YubiHSM", "YubiHSM 2"},
		{"Yubico (www.yubico.com)", "PKCS#11 PIV Library (SP-800-73)", "YubiKey YK5", "YubiKey PIV"},
		{"Nitrokey", "Nitrokey NetHsm PKCS#11 library", "NetHSM", "Nitrokey NetHSM"},
		{"SafeNet, Inc.", "SafeNet eToken PKCS#11", "eToken", ""},
	} {
		name := ""
		if m := hsm.MakerOf(hsm.Info{Manufacturer: c.manufacturer, Description: c.description, Tokens: []hsm.TokenInfo{{Model: c.model}}}); m != nil {
			name = m.Name
		}
		if name != c.want {
			t.Errorf("%+v: %q", c, name)
		}
	}
}

// TestProfiles: each row names its source, and a module gets the quirks of its own row only.
func TestProfiles(t *testing.T) {
	for _, m := range hsm.Makers() {
		if hsm.ProfileNamed(m.Name).Source == "" {
			t.Errorf("%s has no source", m.Name)
		}
	}

	const yubico = "Yubico (www.yubico.com)"
	if p := hsm.ProfileOf(hsm.Info{Manufacturer: yubico, Description: "PKCS#11 PIV Library (SP-800-73)"}); p.Terse || p.Creation != hsm.InPIVSlot {
		t.Errorf("a YubiKey: %+v", p)
	}
	if p := hsm.ProfileOf(hsm.Info{Manufacturer: "PKCS#11 Kit", Tokens: []hsm.TokenInfo{{Manufacturer: "Mozilla Foundation"}}}); !p.Software || p.OneToken != "" {
		t.Errorf("NSS behind a proxy: %+v", p)
	}

	for version, old := range map[string]bool{"2.6": true, "2.7": false, "2.10": false} {
		if p := hsm.ProfileOf(hsm.Info{Manufacturer: "SoftHSM", Version: version}); p.NoEdwards != old {
			t.Errorf("SoftHSM %s: %+v", version, p)
		}
	}

	for _, c := range []struct {
		module, firmware string
		hides            bool
	}{{"2.72", "5.27", true}, {"2.20", "5.43", false}, {"2.20", "5.71", true}, {"2.72", "5.71", false}, {"2.72", "0.0", true}} {
		if hsm.HidesPIVKeys(c.module, c.firmware) != c.hides {
			t.Errorf("%+v", c)
		}
	}
}

// A scheme that copies do not need is not why they fail.
func TestCauseOfRefusal(t *testing.T) {
	tested := []hsm.Ability{
		{Name: hsm.AgreeInside, Note: "CKR_MECHANISM_INVALID"},
		{Name: hsm.WrapForRSA, OK: true},
		{Name: hsm.HoldIdentity, Note: "CKR_DEVICE_ERROR"},
		{Name: "export and import EC P-256", Only: hsm.OnlySend, Note: "CKR_ATTRIBUTE_READ_ONLY"},
	}
	if why := hsm.Travels(tested, hsm.OnlyReceive); !strings.Contains(why, "CKR_ATTRIBUTE_READ_ONLY") {
		t.Error(why)
	}
}
