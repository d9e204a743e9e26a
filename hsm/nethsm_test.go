package hsm_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// closedNetHSM returns the token of a stand-in.
func closedNetHSM(t *testing.T) (*hsm.Token, hsmtest.Service) {
	t.Helper()
	cfg, info, service := hsmtest.NetHSM(t, t.TempDir(), "payroll")
	return hsmtest.Start(t, cfg).Token(info.Serial), service
}

// openNetHSM also creates a key, and returns a function that signs with it and verifies the result.
func openNetHSM(t *testing.T) (*hsm.Token, hsmtest.Service, func() error) {
	t.Helper()
	token, service := closedNetHSM(t)
	if err := token.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
		t.Fatal(err)
	}
	key, err := token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", Label: "root", Usage: hsm.UseSign})
	if err != nil || key.Label != "root" || string(key.ID) != "root" || key.Extractable {
		t.Fatalf("%+v, %v", key, err)
	}
	return token, service, func() error {
		_, err := token.Prove(key, []byte("a challenge of thirty-two bytes."))
		return err
	}
}

func TestNetHSMSignsInAllSessions(t *testing.T) {
	t.Parallel()
	token, service, sign := openNetHSM(t)
	signMany := func() {
		var signers sync.WaitGroup
		for range 40 {
			signers.Go(func() {
				if err := sign(); err != nil {
					t.Error(err)
				}
			})
		}
		signers.Wait()
	}

	signMany()
	for range 40 { // more operations than sessions
		objects(t, token)
	}

	if err := token.SetCode(t.Context(), []byte(hsmtest.Code), []byte("another passphrase")); err != nil {
		t.Fatal(err)
	}
	key := objects(t, token).Keys[0]
	sign = func() error {
		_, err := token.Prove(key, []byte("a challenge of thirty-two bytes."))
		return err
	}
	signMany()
	if n := service.Count(t, "refused"); n != 0 {
		t.Errorf("the old code was presented %d times", n)
	}
}

func TestNetHSMTriesAWrongCodeOnce(t *testing.T) {
	t.Parallel()
	token, service := closedNetHSM(t)
	err := token.Login(t.Context(), []byte("wrong passphrase"), false)
	if !errors.Is(err, hsm.WrongCode) || service.Count(t, "refused") != 1 {
		t.Errorf("%d refusals: %v", service.Count(t, "refused"), err)
	}

	service.On(t, "away")
	if err := token.Login(t.Context(), []byte(hsmtest.Code), false); !errors.Is(err, hsm.NoToken) {
		t.Errorf("a device that is away: %v", err)
	}
}

// The module presents the code with each signature. After the first refusal, one login shows that the code is the cause.
func TestNetHSMClosesAfterAnotherProgramHasChangedTheCode(t *testing.T) {
	t.Parallel()
	token, service, sign := openNetHSM(t)
	service.SetPassphrase(t, "another passphrase")
	forgotten := await.Within(time.Minute, func() bool {
		if sign() == nil {
			t.Error("it signs with the old code")
		}
		_, held := token.Code()
		return !held
	})
	if n := service.Count(t, "refused"); !forgotten || n > 2 {
		t.Errorf("the old code was presented %d times; forgotten: %v", n, forgotten)
	}
}

func TestNetHSMWithAChangingSerialNumber(t *testing.T) {
	t.Parallel()
	info := hsm.Info{Manufacturer: "Nitrokey", Description: "Nitrokey NetHsm PKCS#11 library",
		Tokens: []hsm.TokenInfo{{Number: "SECOND", Label: "payroll", Initialized: true}}}
	if _, err := info.Find("FIRST", "payroll"); !errors.Is(err, hsm.NoToken) || !strings.Contains(err.Error(), "list only one instance") {
		t.Error(err)
	}
}
