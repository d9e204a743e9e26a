package hsm_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
)

// An imported key is as intended, or the error names the attribute and nothing stays. The devices are stand-ins.
func TestImportReadsBack(t *testing.T) {
	t.Parallel()
	from := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	key := generate(t, from, kinds[0], 1)
	for i, c := range []struct {
		limits, fails string
		rules         hsm.Rules
	}{
		{limits: "invents-id C_UnwrapKey/3\nignores C_UnwrapKey/3 3"},
		{limits: "refuses C_UnwrapKey/3 109\nonly-private\nrequires C_UnwrapKey/4 161"},
		{limits: "ignores C_UnwrapKey/3 3\nignores-changes", fails: "CKA_LABEL"},
		{limits: "forces C_UnwrapKey/3 10C=1\nignores-changes", fails: "CKA_DERIVE"},
		{limits: "ignores C_UnwrapKey/3 170", rules: hsm.NotModifiable, fails: "CKA_MODIFIABLE"},
		{limits: "refuses C_UnwrapKey/3 171", rules: hsm.NotCopyable, fails: "CKA_COPYABLE"},
		{limits: "refuses C_UnwrapKey/3 103", fails: "C_UnwrapKey"}, // CKA_SENSITIVE
	} {
		t.Run(fmt.Sprint(i, c.fails), func(t *testing.T) {
			to := newReceiver(t, openDevice(t, hsmtest.Device{Name: "unknown", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel HSM\n" + c.limits + "\n"}))
			envelope, incoming := send(t, from, to, key)
			incoming[0].Rules = c.rules
			a := receive(t, to, envelope, incoming)[0]
			if c.fails != "" {
				if !strings.Contains(fmt.Sprint(a.Err), c.fails) || len(objects(t, to.tok).Keys) != 1 || len(need(to.tok.Public(t.Context()))(t).Keys) != 1 {
					t.Errorf("%v, and the token has %+v", a.Err, objects(t, to.tok).Keys)
				}
			} else if a.Err != nil {
				t.Error(a.Err)
			} else if k := newest(t, to.tok, key.ID); k.Label != key.Label || k.Usage != key.Usage || !k.Sensitive || !k.PublicObject {
				t.Errorf("the copy is %+v", k)
			}
		})
	}
}

// A backup can come before the first self-test, and must not be one that nobody can open.
func TestExportChecksAgreement(t *testing.T) {
	t.Parallel()
	tok := openDevice(t, hsmtest.Device{Name: "unknown", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel HSM\nfirst-bytes\n"})
	if _, err := tok.Export(t.Context()); hsm.CodeOf(err) != hsm.Unsupported {
		t.Errorf("an export by a device that derives other keys: %v", err)
	}
}

// A half-written object is removed only if it has appeared during an import that was killed.
func TestSweepNeedsProof(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, killed bool }{"ours": {false, true}, "older": {true, true}, "no import": {}} {
		t.Run(name, func(t *testing.T) {
			soft := hsmtest.SoftHSM(t, t.TempDir())
			cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), soft)
			path := filepath.Join(t.TempDir(), filepath.Base(soft.Path)) // its files are known only under this name
			if err := os.Rename(cfg.Path, path); err != nil {
				t.Fatal(err)
			}

			cfg.Path = path
			m := hsmtest.Start(t, cfg)
			tok := hsmtest.NewToken(t, m, "sweep")
			to := newReceiver(t, tok)
			envelope, incoming := send(t, tok, to, generate(t, tok, kinds[0], 1))
			incoming[0].ID = []byte{2}

			file := filepath.Join(need(filepath.Glob(soft.Folder() + "/*"))(t)[0], "00000000-0000-0000-0000-000000000000.object")
			plant := func() {
				for _, name := range []string{file, strings.TrimSuffix(file, "object") + "lock"} {
					if err := os.WriteFile(name, []byte{0, 0, 0, 0, 0, 0, 0, 1}, 0o600); err != nil { // only its generation
						t.Fatal(err)
					}
				}
			}

			m.Close() // the next one has written nothing, so it does not touch the token meanwhile
			if c.before {
				plant()
			}

			m = hsmtest.Start(t, cfg)
			tok = m.Token(tok.Serial)
			if err := tok.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
				t.Fatal(err)
			}

			if c.killed {
				envelope.Transport = newest(t, tok, to.transport.ID).Ref
				imp := need(tok.Import(t.Context(), envelope))(t)
				faulty.Set(t, hsmtest.Fault{Call: "C_UnwrapKey", Do: hsmtest.Crash, Once: true})
				_, err := imp.Unwrap(t.Context(), challenge, incoming)
				imp.Close()
				if err == nil {
					t.Fatal("the module has not crashed")
				}
			}

			plant()
			await.Until(t, time.Minute, "the module has restarted", func() bool { return m.Restart(t.Context()) == nil })
			need(tok.Sweep(t.Context(), [][]byte{{2}}, time.Second))(t)
			if _, err := os.Stat(file); os.IsNotExist(err) != (name == "ours") {
				t.Errorf("after the sweep: %v", err)
			}
		})
	}
}

// Nodes compare the subject of a public key, so it is listed also where a module does not store or change it.
func TestSubjectIsKept(t *testing.T) {
	t.Parallel()
	s := newStoring(t, "ignores C_CreateObject/2 101\nmissing C_SetAttributeValue\n")
	to := newReceiver(t, s.Token)
	envelope, incoming := send(t, s.Token, to, generate(t, s.Token, kinds[0], 1))
	like := incoming[0]
	like.ID = []byte{2}
	like.PublicStored.ID = []byte{2}
	like.PublicStored.Subject = []byte("first")
	if a := receive(t, to, envelope, []hsm.Incoming{like})[0]; a.Err != nil {
		t.Fatal(a.Err)
	}
	if err := s.module.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}

	k := newest(t, s.Token, like.ID)
	like.PublicStored.Subject = []byte("second")
	changed := need(s.Adapt(t.Context(), []hsm.Adaptation{{Key: k, Like: like}}))(t)
	if got := fmt.Sprintf("%s %s", k.PublicStored.Subject, newest(t, s.Token, like.ID).PublicStored.Subject); got != "first second" || changed[0].Err != nil {
		t.Errorf("the subjects were %q: %v", got, changed[0].Err)
	}
}

// An activation restarts the module, and does not wait for the end of a slow self-test.
func TestSelfTestGivesWay(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	s := newStoring(t, "")
	s.faulty.Set(t, hsmtest.Fault{Call: "C_UnwrapKey", Do: hsmtest.Slow, Value: 500}) // longer in all than a restart waits
	why := make(chan string, 1)
	go func() {
		tested, err := s.SelfTest(t.Context())
		why <- fmt.Sprint(hsm.Travels(tested, hsm.OnlyReceive), err)
	}()

	for i := range 7 { // as when an officer activates many slots
		time.Sleep(200 * time.Millisecond)
		if err := s.module.Restart(t.Context()); err != nil {
			t.Errorf("restart %d: %v", i+1, err)
		}
	}

	s.faulty.Set(t)
	if got := <-why; got != "<nil>" {
		t.Errorf("the self-test says: %s", got)
	}
	s.wantsOnly(t, "both self-tests", nil)
}
