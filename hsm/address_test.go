package hsm_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// TestAddress holds addresses to the 32 printable bytes that the cluster keeps, whatever tokens are called.
func TestAddress(t *testing.T) {
	seen := map[string]string{}
	for _, c := range []struct{ number, label, want string }{
		{"0000000000000000", "payroll", "0000000000000000:payroll"},
		{"", "payroll", "label:payroll"},
		{"", "NSS Certificate DB", "label:NSS Certificate DB"}, // as it is stored since the first version
		{"0000000000000000", "fifteen letters", "0000000000000000:fifteen letters"},
		{"0000000000000000", "a certificate authority", "0000000000000000:a cert~"},
		{"0000000000000000", "a certificate authority 2", "0000000000000000:a cert~"},
		{"0000000000000000", "Österreich und Übersee", "0000000000000000:Öster~"},
		{"0000000000000000", "ééééééééé", "0000000000000000:ééé~"},
		{"123", "zero\u200bwidth", "123:zerowidth~"},
	} {
		got := hsm.Address(c.number, c.label)
		if got != c.want && !(strings.HasSuffix(c.want, "~") && strings.HasPrefix(got, c.want)) {
			t.Errorf("%q %q: %q", c.number, c.label, got)
		}
		if len(got) > 32 || !utf8.ValidString(got) {
			t.Errorf("%q has %d bytes", got, len(got))
		}
		if other, twice := seen[got]; twice {
			t.Errorf("%q and %q are both %q", other, c.label, got)
		}
		seen[got] = c.label
	}
}

// TestSharedSerial has tokens with one serial number for all, or none, as TPMs and other devices do (a stand-in before
// SoftHSM). Each code gets to its own token, in whatever order they are made, found again and taken away.
func TestSharedSerial(t *testing.T) {
	t.Parallel()
	for _, number := range []string{"0000000000000000", hsmtest.NoSerial} {
		t.Run(number, func(t *testing.T) {
			t.Parallel()
			sharedSerial(t, number)
		})
	}
}

func sharedSerial(t *testing.T, number string) {
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	faulty.Disguise(t, hsmtest.Disguise{Serial: number})
	m := hsmtest.Start(t, cfg)

	codes := map[string]string{"payroll": "code of payroll", "invoices": "code of invoices"}
	serials := map[string]string{}
	for _, label := range []string{"payroll", "invoices"} {
		made, err := m.InitToken(t.Context(), label, []byte("officer-0123456789"), []byte(codes[label]))
		if err != nil {
			t.Fatal(err)
		}
		serials[label] = made.Serial
		if err := m.Token(made.Serial).Login(t.Context(), []byte(codes[label]), false); err != nil {
			t.Fatalf("%s as %s: %v", label, made.Serial, err)
		}
	}

	want := map[string]string{"payroll": number, "invoices": number + ":invoices"}
	if number == hsmtest.NoSerial {
		want = map[string]string{"payroll": "label:payroll", "invoices": "label:invoices"}
	}

	for label := range want {
		if serials[label] != want[label] {
			t.Errorf("%s is addressed as %q, not %q", label, serials[label], want[label])
		}
	}

	_, err := m.InitToken(t.Context(), "payroll", []byte("officer-0123456789"), []byte("another code"))
	if !errors.Is(err, hsm.NotUnique) {
		t.Errorf("another token that could not be told apart: %v", err)
	}

	// The next process has what was stored. First one, then the other token is away.
	m.Close()
	slot := slots(t, cfg)
	for _, away := range []string{"", "payroll", "invoices"} {
		faulty.Set(t)
		if away != "" {
			faulty.Set(t, hsmtest.Fault{Call: "C_GetTokenInfo", Slot: slot[away], Do: hsmtest.Return, Value: pkcs11.CKR_TOKEN_NOT_PRESENT})
		}

		m = hsmtest.Start(t, cfg)
		for label, serial := range serials {
			m.Know(serial, label)
		}

		for label, serial := range serials {
			before := faulty.Logins(t)
			err := m.Token(serial).Login(t.Context(), []byte(codes[label]), false)
			if (label == away && (!errors.Is(err, hsm.NoToken) || faulty.Logins(t) != before)) || (label != away && err != nil) {
				t.Errorf("without %q, %s: %v; %d codes were tried", away, label, err, faulty.Logins(t)-before)
			}
		}

		info, err := m.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		for _, token := range info.Tokens {
			if token.Initialized && (token.Serial != serials[token.Label] || !token.LoggedIn) {
				t.Errorf("without %q, %s is listed as %+v", away, token.Label, token)
			}
		}
		m.Close()
	}
}

// slots are the places of a module's tokens, by label.
func slots(t *testing.T, cfg hsm.Config) map[string]uint {
	t.Helper()
	m := hsm.Start(cfg)
	defer m.Close()
	info, err := m.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]uint{}
	for _, token := range info.Tokens {
		all[token.Label] = token.SlotID
	}
	return all
}

// TestTwins has two tokens with one serial number and one label (a stand-in before SoftHSM). No code is tried on either.
func TestTwins(t *testing.T) {
	t.Parallel()
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	m := hsmtest.Start(t, cfg)
	for range 2 {
		if _, err := m.InitToken(t.Context(), "twin", []byte("officer-0123456789"), []byte(hsmtest.Code)); err != nil {
			t.Fatal(err)
		}
	}

	m.Close()
	faulty.Disguise(t, hsmtest.Disguise{Serial: "123"})
	m = hsmtest.Start(t, cfg)
	info, err := m.Info(t.Context())
	if err != nil || len(info.Tokens) != 3 || !slices.ContainsFunc(info.Tokens, func(i hsm.TokenInfo) bool { return i.Twin }) {
		t.Fatalf("%+v, %v", info.Tokens, err)
	}

	for _, serial := range []string{info.Tokens[0].Serial, "123"} {
		err := m.Token(serial).Login(t.Context(), []byte(hsmtest.Code), false)
		if !errors.Is(err, hsm.NotUnique) || !strings.Contains(err.Error(), "label") {
			t.Errorf("%s: %v", serial, err)
		}
	}

	if n := faulty.Logins(t); n != 0 {
		t.Errorf("%d codes were tried", n)
	}
}
