package hsm_test

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// A logged is a log that several write and one reads.
type logged struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// TestModuleThatPrintsCodes: pkcs11-spy prints what goes to the module behind it, as a dump. Codes do not get into the log.
func TestModuleThatPrintsCodes(t *testing.T) {
	t.Parallel()
	var log logged
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	cfg.Env["PKCS11SPY"] = cfg.Path
	cfg.Path = hsmtest.Spy(t)
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	m := hsmtest.Start(t, cfg)
	tok := hsmtest.NewToken(t, m, "talks")
	long := "another-Code-of-more-than-one-line-of-a-dump"
	if err := tok.SetCode(t.Context(), []byte(hsmtest.Code), []byte(long)); err != nil {
		t.Fatal(err)
	}

	if err := tok.Login(t.Context(), []byte("wrong-code"), true); err == nil {
		t.Fatal("a wrong code is taken")
	}

	m.Close()
	said := log.String()
	if !strings.Contains(said, "C_Login") || !strings.Contains(said, "(code)") {
		t.Fatalf("the module prints nothing of a login:\n%.3000s", said)
	}

	for _, code := range []string{hsmtest.Code, long[:16], long[16:32], long[32:], "wrong-code"} {
		if strings.Contains(said, code) {
			t.Errorf("the log has the code %q", code)
		}
		for i := 0; i+4 <= len(code); i += 4 {
			if dump := spaced(code[i : i+4]); strings.Contains(strings.ToLower(said), dump) {
				t.Errorf("the log has %q as %q", code[i:i+4], dump)
			}
		}
	}
}

// A code is blanked even if the log is so slow that the line is read long after the call.
func TestSlowLogHasNoCodes(t *testing.T) {
	t.Parallel()
	var log logged
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	cfg.Env["PKCS11SPY"] = cfg.Path
	cfg.Path = hsmtest.Spy(t)
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	m := hsmtest.Start(t, cfg)
	tok := hsmtest.NewToken(t, m, "talks")
	log.mu.Lock()
	time.AfterFunc(3*time.Second, log.mu.Unlock)
	if err := tok.SetCode(t.Context(), []byte(hsmtest.Code), []byte("another-code")); err != nil {
		t.Fatal(err)
	}

	await.Until(t, time.Minute, "the call is in the log", func() bool { return strings.Contains(log.String(), "pNewPin") })
	if strings.Contains(log.String(), hsmtest.Code) {
		t.Error("the log has the old code")
	}
}

func spaced(s string) string {
	const digits = "0123456789abcdef"
	var pairs []string
	for _, c := range []byte(s) {
		pairs = append(pairs, string([]byte{digits[c>>4], digits[c&15]}))
	}
	return strings.Join(pairs, " ")
}
