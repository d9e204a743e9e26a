package cardworker_test

import (
	"bytes"
	"context"
	"crypto/elliptic"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"github.com/keyferry/keyferry/tools/pivcard"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

const (
	pin      = "24681357"
	newPIN   = "97531864"
	wrongPIN = "11223344"
	patience = time.Minute
)

// answer has a card prove that it has its key.
func answer(t *testing.T, r *cardworker.Readers, point []byte, pin string) error {
	t.Helper()
	var desk card.Desk
	asked, err := desk.Register(card.Request{Until: time.Now().Add(time.Hour)}, time.Now())
	if err != nil {
		t.Error(err)
	}

	given := []byte(pin)
	text, err := r.Answer(t.Context(), point, given, asked)
	if len(bytes.Trim(given, "\x00")) > 0 {
		t.Error("the PIN was not cleared")
	}
	if err != nil {
		return err
	}
	if _, proved, err := desk.Registered([]byte(text), "", time.Now()); err != nil || !bytes.Equal(proved, point) {
		t.Errorf("the answer does not prove the key: %v", err)
	}
	return nil
}

func change(t *testing.T, r *cardworker.Readers, point []byte, old, next string) error {
	return r.ChangePIN(t.Context(), point, []byte(old), []byte(next))
}

// want checks the code of an error, and a part of its message.
func want(t *testing.T, what string, err error, code reader.Code, says string) {
	t.Helper()
	if got := reader.CodeOf(err); got != code || (err != nil && !strings.Contains(err.Error(), says)) {
		t.Errorf("%s: %q (%v), want %q and %q", what, got, err, code, says)
	}
}

// look lists the cards as they are now.
func look(t *testing.T, cfg cardworker.Config) []reader.Card {
	t.Helper()
	cards, err := cardworker.New(cfg).Cards(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return cards
}

// inserted is a card in reader 0 behind OpenSC.
func inserted(t *testing.T) (*pivcard.Readers, *pivcard.Card, *cardworker.Readers) {
	readers := pivcard.Start(t)
	c := pivcard.NewCard(t, elliptic.P256(), pin)
	readers.Insert(t, 0, c)
	return readers, c, cardworker.New(readers.Config(t))
}

// TestPINs does everything to a PIN that people do, with both libraries. The card itself counts what reaches it.
func TestPINs(t *testing.T) {
	t.Parallel()
	for _, library := range []struct {
		name       string
		path       func(testing.TB) string
		curve      elliptic.Curve
		afterWrong reader.Tries
	}{
		{"OpenSC", pivcard.OpenSC, elliptic.P384(), reader.TriesNotLow},
		{"ykcs11", pivcard.YKCS11, elliptic.P256(), reader.TriesFewer},
	} {
		t.Run(library.name, func(t *testing.T) {
			t.Parallel()
			readers := pivcard.Start(t)
			c := pivcard.NewCard(t, library.curve, pin)
			readers.Insert(t, 0, c)
			cfg := cardworker.Config{Module: library.path(t), Env: readers.Env}
			r := cardworker.New(cfg)
			point := c.Point()

			step := func(what string, code reader.Code, says string, pins int, f func() error) {
				t.Helper()
				before := c.PINsSeen()
				want(t, what, f(), code, says)
				if got := c.PINsSeen() - before; got != pins {
					t.Errorf("%s: the card saw %d PINs, want %d", what, got, pins)
				}
				if c.Open() {
					t.Errorf("%s: the card was left open", what)
				}
			}

			with := func(pin string) func() error { return func() error { return answer(t, r, point, pin) } }
			from := func(old, next string) func() error { return func() error { return change(t, r, point, old, next) } }
			shows := func(tries reader.Tries, barred bool) {
				t.Helper()
				cards, err := r.Cards(t.Context())
				if err != nil || len(cards) != 1 {
					t.Fatalf("%+v, %v", cards, err)
				}
				if got := cards[0]; got.Tries != tries || (got.State != "") != barred || got.Reader != pivcard.ReaderName(0) || got.PINPad || got.Software {
					t.Errorf("with %d tries, the card is listed as %+v", c.Tries(), got)
				}
			}

			if !cardworker.IsToken(look(t, readers.Config(t))[0], look(t, cfg)[0].Serial) {
				t.Error("behind OpenSC, a token of this library is not recognized")
			}

			shows(reader.TriesNotLow, false)
			step("the right PIN", "", "", 1, with(pin))
			for _, bad := range []string{"", "123", "123456789", "\x00\x00\x00\x00\x00\x00", strings.Repeat("1", 262)} {
				step(fmt.Sprintf("the PIN %.12q", bad), reader.BadPIN, "PIN", 0, with(bad))
			}

			step("a wrong PIN", reader.WrongPIN, "Too many wrong PINs", 1, with(wrongPIN))
			shows(library.afterWrong, false)
			step("a change with a wrong PIN", reader.WrongPIN, "One try is left", 1, from(wrongPIN, newPIN))
			shows(reader.TriesLast, true)
			step("the last try", reader.LastTry, "no PIN was tried", 0, with(pin))
			step("a change with the last try", reader.LastTry, "no PIN was tried", 0, from(pin, newPIN))
			c.SetTries(0)
			step("a locked card", reader.Locked, "unblock", 0, with(pin))
			shows(reader.TriesNone, true)
			c.SetTries(pivcard.MaxTries)
			if library.name == "OpenSC" {
				step("a new PIN with letters", reader.BadPIN, "keeps the old one", 1, from(pin, "letters"))
				step("a new PIN of four digits", reader.BadPIN, "keeps the old one", 1, from(pin, "1234"))
			}

			step("a change", "", "", 3, from(pin, newPIN))
			if c.PIN() != newPIN {
				t.Errorf("the card has the PIN %s", c.PIN())
			}
		})
	}
}

// TestTwoReaders: a PIN reaches only the card that it is for.
func TestTwoReaders(t *testing.T) {
	t.Parallel()
	readers, first, r := inserted(t)
	second := pivcard.NewCard(t, elliptic.P384(), newPIN)
	absent := pivcard.NewCard(t, elliptic.P256(), pin)
	readers.Insert(t, 1, second)
	cfg := readers.Config(t)
	if cards := look(t, cfg); len(cards) != 2 || cards[1].Reader != pivcard.ReaderName(1) || !bytes.Equal(cards[1].Keys[0].Point, second.Point()) {
		t.Errorf("the cards are %+v", cards)
	}
	want(t, "the second card", answer(t, r, second.Point(), newPIN), "", "")
	want(t, "an absent card", answer(t, r, absent.Point(), pin), reader.NoCard, "in no reader")

	// The first card now stands for the token of a slot.
	cfg.Own = func() cardworker.Own { return cardworker.Own{OnCards: "nitrokey"} }
	before := first.Seen(pivcard.Any)
	r.Configure(cfg)
	_, err := r.Cards(t.Context())
	want(t, "without named readers", err, reader.Shared, "module nitrokey")

	cfg.Readers = []string{pivcard.ReaderName(1)}
	for _, settings := range []string{"", "app default { debug = 0; }", "app opensc-pkcs11 {\n ignored_readers = \"other\";\n}"} {
		cfg.Env = withFile(t, cfg.Env, "OPENSC_CONF", settings)
		if cards := look(t, cfg); len(cards) != 1 || cards[0].Reader != pivcard.ReaderName(1) {
			t.Errorf("with a named reader and the settings %q, the cards are %+v", settings, cards)
		}
	}

	r.Configure(cfg)
	want(t, "the card in the other reader", change(t, r, first.Point(), pin, newPIN), reader.NoCard, "")
	want(t, "the card in the named reader", answer(t, r, second.Point(), newPIN), "", "")
	if n := first.Seen(pivcard.Any) - before; n != 0 || first.PINsSeen() != 0 {
		t.Errorf("the first card saw %d commands and %d PINs", n, first.PINsSeen())
	}

	readers.Insert(t, 1, first)
	r.Configure(readers.Config(t))
	want(t, "one key in both readers", answer(t, r, first.Point(), pin), reader.Ambiguous, "no PIN was tried")
}

func withFile(t *testing.T, env map[string]string, name, text string) map[string]string {
	env = maps.Clone(env)
	env[name] = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(env[name], []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return env
}

// TestUnreadable: a card that the library does not know is shown as that, beside the others.
func TestUnreadable(t *testing.T) {
	t.Parallel()
	readers, c, r := inserted(t)
	readers.Insert(t, 1, pivcard.NewOtherCard(t))
	if cards := look(t, readers.Config(t)); len(cards) != 2 || cards[0].Unreadable || !cards[1].Unreadable ||
		cards[1].State == "" || cards[1].Reader != pivcard.ReaderName(1) {
		t.Errorf("the cards are %+v", cards)
	}
	want(t, "the other card", answer(t, r, c.Point(), pin), "", "")
}

// TestPulledOut pulls the card out at the commands that matter. The message is true, and no try is lost.
func TestPulledOut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault   pivcard.Fault
		changes bool
		code    reader.Code
		pin     string
	}{
		{pivcard.Fault{At: pivcard.ReadObject, Do: pivcard.PullBefore}, false, reader.NoCard, pin},
		{pivcard.Fault{At: pivcard.Any, Skip: 12, Do: pivcard.PullAfter}, false, reader.NoCard, pin}, // where OpenSC 0.23 can deadlock
		{pivcard.Fault{At: pivcard.VerifyPIN, Do: pivcard.PullBefore}, false, reader.Removed, pin},
		{pivcard.Fault{At: pivcard.VerifyPIN, Do: pivcard.PullAfter}, true, reader.Removed, pin},
		{pivcard.Fault{At: pivcard.UseKey, Do: pivcard.PullAfter}, false, reader.Removed, pin},
		{pivcard.Fault{At: pivcard.ChangePIN, Do: pivcard.PullBefore}, true, reader.Uncertain, pin},
		{pivcard.Fault{At: pivcard.ChangePIN, Do: pivcard.PullAfter}, true, reader.Uncertain, newPIN},
		{pivcard.Fault{At: pivcard.VerifyPIN, Skip: 1, Do: pivcard.PullBefore}, true, reader.Uncertain, newPIN}, // the proof
	} {
		t.Run(fmt.Sprint(c.fault), func(t *testing.T) {
			t.Parallel()
			readers, pulled, r := inserted(t)
			pulled.Fail(c.fault)
			if c.changes {
				want(t, "change", change(t, r, pulled.Point(), pin, newPIN), c.code, "")
			} else {
				want(t, "answer", answer(t, r, pulled.Point(), pin), c.code, "")
			}

			if pulled.PIN() != c.pin || pulled.Tries() != pivcard.MaxTries {
				t.Errorf("the card has the PIN %s and %d tries", pulled.PIN(), pulled.Tries())
			}

			readers.Insert(t, 0, pulled)
			if c.code == reader.Uncertain && c.pin != newPIN { // as the message advises
				want(t, "the new PIN first", answer(t, r, pulled.Point(), newPIN), reader.WrongPIN, "")
			}
			want(t, "inserted again", answer(t, r, pulled.Point(), c.pin), "", "")
		})
	}
}

// TestPulledOutAtEachCommand takes about a second for each of the 30 commands that OpenSC sends.
//
//make:soak
func TestPulledOutAtEachCommand(t *testing.T) {
	if os.Getenv("KEYFERRY_SOAK") == "" {
		t.Skip("takes half a minute: run make soak-faults")
	}

	for _, changes := range []bool{false, true} {
		t.Run(fmt.Sprint("changes=", changes), func(t *testing.T) {
			t.Parallel()
			readers := pivcard.Start(t)
			r := cardworker.New(readers.Config(t))
			for n := 0; ; n++ {
				c := pivcard.NewCard(t, elliptic.P256(), pin)
				readers.Insert(t, 0, c)
				c.Fail(pivcard.Fault{At: pivcard.Any, Skip: n, Do: pivcard.PullAfter})

				var err error
				if changes {
					err = change(t, r, c.Point(), pin, newPIN)
				} else {
					err = answer(t, r, c.Point(), pin)
				}

				code := reader.CodeOf(err)
				known := slices.Contains([]reader.Code{"", reader.NoCard, reader.Removed, reader.Uncertain}, code)
				if changed := c.PIN() == newPIN; !known || c.Tries() != pivcard.MaxTries || (code != reader.Uncertain && changed != (changes && err == nil)) {
					t.Errorf("pulled out at command %d: %v; the card has the PIN %s and %d tries", n, err, c.PIN(), c.Tries())
				}

				if !c.Failed() {
					want(t, fmt.Sprint("not pulled out in ", n, " commands"), err, "", "")
					t.Logf("%d commands", n)
					return
				}
			}
		})
	}
}

// recorded has each worker write its process ID to a file, and returns a function that reads them.
func recorded(t *testing.T, cfg *cardworker.Config) func() []string {
	file := filepath.Join(t.TempDir(), "workers")
	cfg.Command = []string{"sh", "-c", `echo $$ >>"$1"; exec "$0" card-worker`, os.Args[0], file}
	return func() []string {
		text, _ := os.ReadFile(file)
		return strings.Fields(string(text))
	}
}

// TestHanging: a card that stops answering holds up only who waits for it, and no PIN can be found meanwhile.
func TestHanging(t *testing.T) {
	t.Parallel()
	readers, c, r := inserted(t)
	var log bytes.Buffer
	cfg := readers.Config(t)
	cfg.Env = withFile(t, cfg.Env, "OPENSC_CONF", "app default { debug = 9; debug_file = stderr; }") // prints PINs
	cfg.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	cfg.Timeout = patience
	workers := recorded(t, &cfg)
	r.Configure(cfg)
	c.Fail(pivcard.Fault{At: pivcard.ChangePIN, Do: pivcard.Hang})
	changed := make(chan error)
	go func() { changed <- change(t, r, c.Point(), pin, newPIN) }()
	await.Until(t, patience, "the card hangs", c.Failed)

	_, err := r.Cards(t.Context())
	want(t, "a look", err, reader.Busy, "in use")
	ctx, cancel := context.WithCancel(t.Context())
	others := make(chan error)
	for range 4 {
		go func() { others <- r.ChangePIN(ctx, c.Point(), []byte(wrongPIN), []byte(wrongPIN)) }()
	}

	want(t, "one more than may wait", <-others, reader.Busy, "in use")
	cancel()
	for range 3 {
		if err := <-others; !errors.Is(err, context.Canceled) {
			t.Errorf("an operation that waited: %v", err)
		}
	}

	if len(workers()) != 1 {
		t.Fatalf("the workers are %v", workers())
	}

	proc := "/proc/" + workers()[0]
	var visible []byte
	for _, name := range []string{"cmdline", "environ", "limits"} {
		b, err := os.ReadFile(proc + "/" + name)
		if err != nil && !errors.Is(err, os.ErrPermission) { // only root may read the environment of a worker
			t.Fatal(err)
		}
		visible = append(visible, b...)
	}

	if !strings.Contains(strings.Join(strings.Fields(string(visible)), " "), "Max core file size 0 0") {
		t.Error("the worker may dump core")
	}

	var pid int
	fmt.Sscan(workers()[0], &pid)
	if err := syscall.Kill(pid, syscall.SIGSEGV); err != nil {
		t.Fatal(err)
	}

	err = <-changed
	want(t, "a change whose worker crashed", err, reader.Uncertain, "either its old PIN or the new one")
	if !strings.Contains(log.String(), "segmentation fault") || strings.Contains(log.String(), "core dumped") {
		t.Errorf("the log has %q", &log)
	}

	text := strings.ReplaceAll(fmt.Sprint(string(visible), &log, err), " ", "")
	for _, secret := range []string{pin, newPIN} {
		if strings.Contains(text, secret) || strings.Contains(text, hex.EncodeToString([]byte(secret))) {
			t.Errorf("the PIN %s is visible", secret)
		}
	}

	cfg.Timeout = time.Second // the card still hangs
	r.Configure(cfg)
	_, err = r.Cards(t.Context())
	want(t, "a look at a card that hangs", err, reader.Hangs, "remove the card")
	for _, pid := range workers() {
		await.Until(t, patience, "the worker is gone", func() bool { _, err := os.Stat("/proc/" + pid); return err != nil })
	}
	readers.Insert(t, 0, c)
	r.Configure(readers.Config(t))
	want(t, "inserted again", answer(t, r, c.Point(), pin), "", "")
}

// TestOrphan: a worker that hangs leaves when its daemon is gone.
func TestOrphan(t *testing.T) {
	t.Parallel()
	readers, c, _ := inserted(t)
	c.Fail(pivcard.Fault{At: pivcard.Any, Do: pivcard.Hang})
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}

	ours := os.NewFile(uintptr(fds[0]), "worker")
	theirs := os.NewFile(uintptr(fds[1]), "daemon")
	defer theirs.Close()

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	worker := exec.CommandContext(ctx, os.Args[0], cardworker.Command)
	worker.Env, worker.ExtraFiles = readers.Environ(), []*os.File{theirs}
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}

	fmt.Fprintf(ours, `{"Do": "list", "Module": %q}`+"\n", pivcard.OpenSC(t))
	await.Until(t, patience, "the card hangs", c.Failed)
	ours.Close()
	ended := worker.Wait()
	if worker.ProcessState.ExitCode() != 1 {
		t.Errorf("the worker has not left by itself: %v", ended)
	}
}

// TestPINPad uses the real OpenSC, and a stand-in for the pad.
func TestPINPad(t *testing.T) {
	t.Parallel()
	readers := pivcard.StartWithPINPads(t)
	c := pivcard.NewCard(t, elliptic.P256(), pin)
	readers.Insert(t, 0, c)
	r := cardworker.New(readers.Config(t))
	if cards := look(t, readers.Config(t)); len(cards) != 1 || !cards[0].PINPad {
		t.Fatalf("the cards are %+v", cards)
	}
	c.Type(pin)
	want(t, "the right PIN", answer(t, r, c.Point(), ""), "", "")
	want(t, "nobody types", answer(t, r, c.Point(), ""), reader.Canceled, "")

	c.Type(pin)
	other := exec.CommandContext(t.Context(), hsmtest.Tool(t, "pkcs15-tool"), "--verify-pin")
	other.Env = readers.Environ()
	if out, err := other.CombinedOutput(); err != nil || !c.Open() {
		t.Fatalf("another program has not left the card open: %v\n%s", err, out)
	}
	want(t, "nobody types, and the card was open", answer(t, r, c.Point(), ""), reader.Canceled, "")

	c.Type(wrongPIN)
	want(t, "a wrong PIN", answer(t, r, c.Point(), ""), reader.WrongPIN, "")
	c.Type(pin)
	want(t, "a change at the pad, which OpenSC cannot do with PIV", change(t, r, c.Point(), "", ""), reader.NoPadChange, "keyboard")
	want(t, "a change with the keyboard", change(t, r, c.Point(), pin, newPIN), "", "")
	if c.PIN() != newPIN {
		t.Errorf("the card has the PIN %s", c.PIN())
	}
	c.SetTries(1)
	want(t, "the last try", answer(t, r, c.Point(), ""), reader.LastTry, "")
}

// TestChangeAtPINPad uses a stand-in for a library that can do it.
func TestChangeAtPINPad(t *testing.T) {
	t.Parallel()
	soft := pivcard.NewSoftware(t)
	c := pivcard.NewSoftwareCard(t, "anna", pin)
	soft.Insert(t, c)
	cfg := soft.Config()
	cfg.Module = filepath.Join(t.TempDir(), "pad.so")
	if out, err := exec.CommandContext(t.Context(), hsmtest.Tool(t, "gcc"), "-shared", "-fPIC", "-Wall", "-Wextra", "-Werror", "-I/usr/include/p11-kit-1",
		fmt.Sprintf("-DBEHIND=%q", soft.Module), fmt.Sprintf("-DOLD_PIN=%q", pin), fmt.Sprintf("-DNEW_PIN=%q", newPIN), "-o", cfg.Module, "testdata/pad.c", "-ldl").
		CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want(t, "the change", change(t, cardworker.New(cfg), cardworker.ID(look(t, cfg)[0]), "", ""), "", "")
	want(t, "the new PIN", answer(t, cardworker.New(soft.Config()), c.Point, newPIN), "", "")
}

// TestMissing: each part that is missing is named.
func TestMissing(t *testing.T) {
	t.Parallel()
	readers := pivcard.Start(t)
	if cards := look(t, readers.Config(t)); len(cards) != 0 {
		t.Errorf("empty readers have %+v", cards)
	}

	readers.Stop()
	for _, c := range []struct {
		cfg  cardworker.Config
		code reader.Code
		says string
	}{
		{cardworker.Config{}, reader.NoModule, "[cards]"},
		{cardworker.Config{Module: "/nowhere/opensc-pkcs11.so"}, reader.NoModule, "/nowhere/opensc-pkcs11.so"},
		{readers.Config(t), reader.NoService, "pcscd"},
		{cardworker.Config{Module: pivcard.YKCS11(t), Env: readers.Env}, reader.NoService, "pcscd"},
	} {
		r := cardworker.New(c.cfg)
		_, err := r.Cards(t.Context())
		want(t, c.cfg.Module, err, c.code, c.says)
		if r.Enabled() != (c.cfg.Module != "") {
			t.Errorf("%q: enabled is %v", c.cfg.Module, r.Enabled())
		}
	}
}

// TestSoftware: software cards are marked, callers share a look, and the node's own tokens are no cards.
func TestSoftware(t *testing.T) {
	t.Parallel()
	soft := pivcard.NewSoftware(t)
	c := pivcard.NewSoftwareCard(t, "anna", pin)
	soft.Insert(t, c)
	cfg := soft.Config()
	workers := recorded(t, &cfg)

	r := cardworker.New(cfg)
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			if cards, err := r.Cards(t.Context()); err != nil || len(cards) != 1 || !cards[0].Software {
				t.Errorf("%+v, %v", cards, err)
			}
		})
	}

	callers.Wait()
	if len(workers()) != 1 {
		t.Errorf("20 callers have started %d workers", len(workers()))
	}
	want(t, "the right PIN", answer(t, r, c.Point, pin), "", "")

	serial := look(t, cfg)[0].Serial
	cfg.Own = func() cardworker.Own { return cardworker.Own{Serials: []string{serial}} }
	want(t, "a token of the node", change(t, cardworker.New(cfg), c.Point, pin, newPIN), reader.NoCard, "")

	c.Remove(t)
	await.Until(t, patience, "the card is gone", func() bool {
		cards, err := r.Cards(t.Context())
		return err == nil && len(cards) == 0
	})
}
