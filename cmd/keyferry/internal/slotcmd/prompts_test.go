package slotcmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
	"github.com/keyferry/keyferry/hsm"
)

// TestNamedCode types a code in two parts at a terminal; a program writes it in one line.
func TestNamedCode(t *testing.T) {
	terminal, person := terminaltest.Open(t)
	for _, c := range []struct{ named, typed, want, asks string }{
		{hsm.ByUser, "crypto_user\nsecret\n", "crypto_user:secret", "User name"},
		{hsm.ByKey, "1\nsecret\n", "0001secret", "Number of the authentication key"},
		{"", "a whole code\n", "a whole code", "Current code"},
		{hsm.ByKey, "first\n", "", "Number of the authentication key"},
	} {
		if _, err := person.WriteString(c.typed); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		a := base.New(terminal, &out, &out, "test")
		code, err := promptNamedCode(a, "Current code", func() (string, error) { return c.named, nil })
		if string(code) != c.want || (err != nil) != (c.want == "") || !strings.Contains(out.String(), c.asks) || strings.Contains(out.String(), "secret") {
			t.Errorf("%+v: %q, %v\n%s", c, code, err, out.String())
		}
	}

	a := base.New(strings.NewReader("crypto_user:secret\n"), new(bytes.Buffer), new(bytes.Buffer), "test")
	named := func() (string, error) {
		t.Error("a program is asked")
		return "", nil
	}

	if code, err := promptNamedCode(a, "Current code", named); err != nil || string(code) != "crypto_user:secret" {
		t.Errorf("%q, %v", code, err)
	}
}
