package deviations

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// The switches are explained in hsm/hsmtest/testdata/device*. Each row has variants, of which a combination gets at most one. The comment
// says where such behaviour is known from; the other variants of the row generalize it.
//
// No combination takes both names from a generated or secret key: after a kill, nothing could prove whose it is.

// mild are deviations that a program can work around, if each comes alone.
var mild = [][]string{
	// AWS CloudHSM: "Supported key attributes", "Known issues for the PKCS #11 library", and aws-cloudhsm-pkcs11-examples
	{"only-private", "forces */234 2=1", "refuses * 2=0 D1"},
	{"refuses */234 101", "refuses * 110; refuses * 111", "refuses * 109; refuses * 10B", "refuses * 170=0 13", "refuses * 171; refuses * 172"},
	{"only-write-sessions"},
	{"lacks 1105", "lacks-kdf 1", "only-secrets", "lacks 1050; lacks 9"},
	{"missing C_CopyObject"},
	// Luna: ThalesGroup/pycryptoki#23, opencryptoki/opencryptoki#897, and "Key Attribute Defaults" of its SDK
	{"no-known-secrets"},
	{"requires C_UnwrapKey/4 161", "requires C_UnwrapKey/4 161 D0"},
	{"refuses */34 103=0 13", "forces */34 103=1", "requires */34 103 D0; requires */34 2 D0"},
	{"defaults */234 2=1; defaults */34 103=1; defaults */34 105=0; defaults */34 107=0; defaults */34 108=0; defaults */24 106=0; defaults */24 10A=0"},
	{"calls 80000171 210A; lacks 210A", "calls 210B 210A; calls 210A 2109", "calls 210A 2109", "lacks 210A"},
	// NSS ignores CKA_UNWRAP_TEMPLATE. Kryoptic 1.5 and wolfPKCS11 2.1 refuse it.
	{"ignores * 40000212", "refuses * 40000212", "refuses C_UnwrapKey 40000212 13", "refuses C_UnwrapKey 40000212 5"},
	// nShield has a variable CKNFAST_DH_LSB; SoftHSM 2.2 (OpenSC/OpenSC#901)
	{"first-bytes", "der-peers"},
	// eclipse-keypont/crypto11#94, opencryptoki/opencryptoki#634
	{"bare-points"},
	// IBM CCA (opencryptoki/opencryptoki#893), softhsm/SoftHSMv2#544
	{"pads * 122", "pads * 120"},
	// softhsm/SoftHSMv2#128
	{"stops-reading"},
	// OpenSC/OpenSC#848, open-eid/esteid-pkcs11#5, tpm2-software/tpm2-pkcs11#203; with CKR_OK, latchset/kryoptic#435
	{"hides * 121", "hides */2 10A; hides */2 106", "hides */3 120", "hides */3 122",
		"hides * 40000600 0; hides * 210 0", "hides * 171; hides * 172; hides * 163"},
	// Allowed by PKCS#11
	{"finds-one"},
	{"lacks 9", "lacks 1054"},
}

// lasting are mild deviations in what is stored, and under which names. They interact, so they are drawn more often.
var lasting = [][]string{
	// YubiHSM 2: C_UnwrapKey and its templates in Yubico/yubihsm-shell
	{"invents-id C_UnwrapKey/3", "ignores C_UnwrapKey 102", "invents-id C_GenerateKeyPair"},
	{"ignores C_UnwrapKey/3 3", "ignores C_CreateObject/12 3", "truncates * 3 28"},
	{"swaps C_UnwrapKey/3 104 105", "ignores C_UnwrapKey/3 105; ignores C_UnwrapKey/3 107", "forces C_GenerateKeyPair/3 10C=1"},
	{"adds-public", "adds-public apart", "adds-public; refuses C_CreateObject/2 181 13"},
	{"reused-handles"},
	{"room 30"},
	// OpenSC, and for the last variant the YubiHSM 2
	{"stores-session-keys", "stores-session-keys all", "forces C_UnwrapKey/3 1=1"},
	{"unique-ids"},
	// AWS CloudHSM, and the YubiHSM 2 for some labels
	{"missing C_SetAttributeValue", "ignores-changes", "refuses C_SetAttributeValue 102 10", "forces */234 170=0"},
}

// severe are deviations that may rule out the job, or one direction of it.
var severe = [][]string{
	// Luna's partition policies 1 and 2
	{"keeps-private 69", "refuses C_UnwrapKey/3 0 68", "missing C_WrapKey", "missing C_UnwrapKey"},
	// aws-samples/aws-cloudhsm-pkcs11-examples#78
	{"session-handles"},
	// Google's libkmsp11 and ykcs11
	{"no-certificates", "refuses C_CreateObject/2 0 13", "refuses C_UnwrapKey 1=1 D1"},
	// The YubiHSM 2 itself has short labels, IDs of two bytes, and no session keys
	{"truncates C_UnwrapKey/3 3 8; truncates C_SetAttributeValue 3 8", "truncates * 102 2",
		"invents-id */3; ignores C_SetAttributeValue 102", "no-session-objects", "room 6"},
	// Early AWS CloudHSM did not handle CKA_SENSITIVE and CKA_DERIVE; SmartCard-HSM has no extractable keys
	{"ignores C_UnwrapKey 103", "forces C_UnwrapKey/3 103=0", "refuses * 10C", "forces */3 162=0", "forces C_UnwrapKey/3 162=0", "ignores C_UnwrapKey/3 162"},
	// tpm2-pkcs11 lets each RSA key decrypt
	{"forces */3 105=1", "forces C_UnwrapKey/3 108=0", "refuses */3 105=1 D1"},
}

// anyAttribute returns a deviation that no device is known for: one flag is refused, ignored or forced, in some calls or classes.
func anyAttribute(r *rand.Rand) string {
	pick := func(choices string) string {
		words := strings.Fields(choices)
		return words[r.IntN(len(words))]
	}

	// A flag can be forced only on the classes that have it.
	class := pick("2 3 4")
	flags := map[string]string{"2": "2 104 106 10A 10B 10C", "3": "2 103 105 107 108 109 10C 162", "4": "2 103 104 105 106 107 108 10A 10C 162"}
	where := pick("* * C_UnwrapKey C_DeriveKey C_GenerateKey C_GenerateKeyPair C_CreateObject") + "/" + class
	flag := pick(flags[class])

	switch r.IntN(4) {
	case 0:
		return fmt.Sprintf("refuses %s %s", where, flag)
	case 1:
		return fmt.Sprintf("refuses %s %s=0 %s", where, flag, pick("10 13 D1"))
	case 2:
		return fmt.Sprintf("ignores %s %s", where, flag)
	}
	return fmt.Sprintf("forces %s %s=1", where, flag)
}

// A combination is a list of switches. Three are the test's own: "kill-import N..." and "kill-self-test N..." kill the worker after N
// thousandths of its writes, or with "each" after each of them in turn. "peer-prefers SCHEME" chooses among the schemes.
type combination []string

func parse(text string) (c combination) {
	for s := range strings.SplitSeq(text, ";") {
		c = append(c, strings.TrimSpace(s))
	}
	return c
}

func (c combination) String() string { return strings.Join(c, "; ") }

// value returns the argument of a switch, or "".
func (c combination) value(name string) string {
	for _, s := range c {
		if value, is := strings.CutPrefix(s, name+" "); is {
			return value
		}
	}
	return ""
}

// draw returns a combination. About half of them allow the whole job.
func draw(r *rand.Rand) (c combination) {
	add := func(rows [][]string, n int) {
		for _, i := range r.Perm(len(rows))[:n] {
			c = append(c, parse(rows[i][r.IntN(len(rows[i]))])...)
		}
	}

	add(mild, 1+r.IntN(4))
	add(lasting, r.IntN(6))
	if r.IntN(4) == 0 {
		add(severe, 1)
	}
	if r.IntN(2) == 0 {
		c = append(c, anyAttribute(r))
	}

	kills := []string{"kill-import ", "kill-self-test "}
	schemes := hsm.Schemes()
	return append(c, "peer-prefers "+schemes[r.IntN(len(schemes))], fmt.Sprint(kills[r.IntN(len(kills))], r.IntN(1000)))
}

// shrink removes switches until each of the rest is needed to fail.
func (c combination) shrink(fails func(combination) bool) combination {
	for i, needed := len(c)-1, 0; needed < len(c); i-- {
		i = (i + len(c)) % len(c)
		needed++
		if less := slices.Concat(c[:i], c[i+1:]); fails(less) {
			c = less
			needed = 0
		}
	}
	return c
}

func TestShrink(t *testing.T) {
	got := parse("a; b; c; d; e").shrink(func(c combination) bool {
		has := func(s string) bool { return slices.Contains(c, s) }
		return has("b") && has("d") && (has("e") || !has("a")) // e is needed until a has gone
	})
	if got.String() != "b; d" {
		t.Errorf("shrunk to %s", got)
	}
	if got := parse("a; b").shrink(func(combination) bool { return true }); len(got) > 0 {
		t.Errorf("a fault that needs no switch: %s", got)
	}
}
