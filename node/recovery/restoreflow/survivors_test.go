package restoreflow

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots"
)

func TestSurvivingTokenIsTakenBackWithTheBackupOfItsNode(t *testing.T) {
	t.Parallel()
	module := startSoftHSM(t)
	serial := hsmtest.NewToken(t, module, slot).Serial
	lost := lostCluster(rootKey)
	generated := []slots.Secret{{Slot: slot, Serial: serial, Mode: model.Generated, Code: []byte(hsmtest.Code)}}

	for _, c := range []struct {
		name  string
		files []archive
		want  State
		need  Need
		says  string
	}{
		{"it has the code", []archive{{tokens: generated}}, Pending, "", "takes its earlier token back"},
		{"people have the code", []archive{{tokens: []slots.Secret{{Slot: slot, Serial: serial, Mode: model.Manual}}}},
			Waiting, Code, "the authentication code of its earlier token"},
		{"it names another token", []archive{{tokens: []slots.Secret{{Slot: slot, Serial: "another", Code: []byte("secret")}}}},
			Waiting, Code, "already has a token with this label"},
		{"it is of another node", []archive{{node: "node2", tokens: generated}}, Waiting, Code, "already has a token with this label"},
		{"a later one may have a later code", []archive{{tokens: generated}, {tokens: generated, day: 1, code: otherCode}},
			Waiting, RecoveryCode, model.CheckValue(digestOf(otherCode))},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMember(t, restored(lost))
			m.softHSM = module
			for _, a := range c.files {
				a.state = lost
				m.add(a)
			}

			m.unlock(recoveryCode)
			checkStep(t, m.step(cleo), c.want, c.need, c.says)
		})
	}
}

func TestCodeThatATokenMayHaveRefusedIsNotTriedAgain(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		result error
		tries  int
	}{
		{"refused", &hsm.Error{Code: hsm.WrongCode}, 1},
		{"no answer", &hsm.Error{Code: hsm.Timeout}, 1},
		{"it has not reached the token", errors.New("the cluster has no leader"), 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			tries := 0
			for range 2 {
				restarted := fileSet{dataDir: dir}
				err := restarted.tryOnce("attempt", func() error {
					tries++
					return c.result
				})
				if err == nil {
					t.Error("the attempt has succeeded")
				}
			}

			if tries != c.tries {
				t.Errorf("got %d tries, want %d", tries, c.tries)
			}
		})
	}
}

func TestAttemptIsStoredBeforeTheTokenGetsTheCode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	running := fileSet{dataDir: dir}
	afterCrash := fileSet{dataDir: dir}
	err := running.tryOnce("attempt", func() error {
		return afterCrash.tryOnce("attempt", func() error { return nil })
	})
	if err == nil {
		t.Error("a crash during the attempt would allow another one")
	}
}

// The name must tell attempts apart, and must not let a reader of the disk test guesses of the code.
func TestNameOfAnAttemptDependsOnTokenAndCodes(t *testing.T) {
	t.Parallel()
	name := func(recovery, serial, code string) string {
		return attemptName(must(backup.ParseCode([]byte(recovery))), slots.Secret{Serial: serial, Code: []byte(code)})
	}

	first := name(recoveryCode, "1", "secret")
	for what, other := range map[string]string{
		"token":               name(recoveryCode, "2", "secret"),
		"authentication code": name(recoveryCode, "1", "later"),
		"recovery code":       name(otherCode, "1", "secret"),
	} {
		if other == first {
			t.Errorf("another %s gives the same name", what)
		}
	}
}
