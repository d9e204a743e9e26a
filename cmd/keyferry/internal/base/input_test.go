package base

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/spf13/cobra"
)

func TestNewSecretLosesByteOrderMark(t *testing.T) {
	for _, code := range []string{"plum river 4711", ""} {
		got, err := New(strings.NewReader("\ufeff"+code+"\r\n"), io.Discard, io.Discard, "test").NewSecret("Code")
		if string(got) != code || err != nil {
			t.Errorf("%q gives %q, %v", code, got, err)
		}
	}
}

func TestWrongCodeIsExplained(t *testing.T) {
	for input, hint := range map[string]string{"code \n": "ends with a space", "a code\r\n": ""} {
		a := New(strings.NewReader(input), io.Discard, io.Discard, "test")
		err := a.WithInput(func(*cobra.Command, []string) error {
			if _, err := a.ReadSecret("Code"); err != nil {
				return err
			}
			return &api.Error{Code: api.Refused, Reason: acts.WrongCode}
		})(new(cobra.Command), nil)
		if api.CodeOf(err) != api.Refused || !strings.Contains(err.Error(), hint) || strings.Contains(err.Error(), "\n") != (hint != "") {
			t.Errorf("%q: %v", input, err)
		}
	}
}

func TestNamesStdin(t *testing.T) {
	for line, want := range map[string]bool{"-": true, "/dev/stdin": true, "b.tar --owner -": true, "b.tar": false, "b.tar --file -": false} {
		c := &cobra.Command{Use: "drill FILE"}
		c.Flags().StringArray("owner", nil, "`file` to read")
		c.Flags().String("file", "", "`file` to write")
		if err := c.ParseFlags(strings.Fields(line)); err != nil || namesStdin(c, c.Flags().Args()) != want {
			t.Errorf("%s: want %t: %v", line, want, err)
		}
	}
}

func TestFileOnStandardOutput(t *testing.T) {
	var out, text bytes.Buffer
	a := New(nil, &out, &text, "test")
	err := a.WriteWhole("/dev/stdout", func(w io.Writer) error {
		fmt.Fprint(a.Out, "saved")
		_, err := io.WriteString(w, "content")
		return err
	}, nil)
	if err != nil || out.String() != "content" || text.String() != "saved" {
		t.Errorf("output %q, text %q: %v", &out, &text, err)
	}
}
