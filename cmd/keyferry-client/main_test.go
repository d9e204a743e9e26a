package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/spf13/cobra"
)

func run(input string, args ...string) (string, error) {
	var out strings.Builder
	root := newRoot()
	root.SetIn(strings.NewReader(input))
	root.SetOut(&out)
	root.SetArgs(args)
	err := root.Execute()
	return out.String(), err
}

func TestBadInput(t *testing.T) {
	dir := t.TempDir()
	code := p11client.EnrollmentCode{Address: "node1.invalid:443"}.Text()
	for _, c := range []struct{ input, args, says string }{
		{"", "enroll " + code, "not an argument"},
		{"", code, "unknown command"},
		{"", "enroll", "not an enrollment code"},
		{code[:len(code)-3], "enroll", "copy it again"},
		{code, "enroll --node hsm1", "not an address"},
		{code, "enroll --pin-file -", "standard input is for the enrollment code"},
		{code, "enroll --pin-file=", "cannot be read"},
		{"", "agent --allow-user no-such-user", "has no user"},
		{"", "agent --allow-user root # only root", "its own line"},
		{"", "agent --address node1=hsm1", "not an address"},
		{code, "enroll --slot-id ca", "from 0 to 99"},
		{"", "agent --slot-id 01", "from 0 to 99"},
		{"", "status --slot-id 100", "from 0 to 99"},
		{"", "status --sign ca", "one line"},
	} {
		_, err := run(c.input, append(strings.Fields(c.args), "--dir", dir)...)
		if err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(redact(err.Error()), code[4:20]) {
			t.Errorf("%s: %v, want %q", c.args, err, c.says)
		}
	}
}

func TestWrongUsage(t *testing.T) {
	for args, want := range map[string]int{"status --sing ca": exitUsage, "status ca": exitUsage, "ping --sock x": exitFailed, "enrol": exitFailed} {
		root := newRoot()
		root.SetArgs(strings.Fields(args))
		if status, err := execute(t.Context(), root); status != want || !strings.Contains(fmt.Sprint(err), "nothing was done") {
			t.Errorf("%s: status %d, want %d: %v", args, status, want, err)
		}
	}
}

func TestPINFiles(t *testing.T) {
	for content, want := range map[string]string{
		"a PIN 123": "a PIN 123", "a PIN 123\n": "a PIN 123", "\ufeffa PIN 123\r\n": "a PIN 123",
		"\n": "", "two\nlines\n": "", "\xff\xfeU\x00T\x00F\x00": "UTF", " a PIN 123 \n": "a PIN 123", "a PIN 123\n  \n": "a PIN 123", " \n": "",
	} {
		path := filepath.Join(t.TempDir(), "pin")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, _, err := readPIN(new(cobra.Command), path); got != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q, %v", content, got, err)
		}
	}
}

func TestStatusWithoutAgent(t *testing.T) {
	dir := t.TempDir()
	out, err := run("", "status", "-o", "json", "--dir", dir, "--socket", dir+"/agent.sock")
	var r agent.Report
	if !errors.Is(err, errReported) || json.Unmarshal([]byte(out), &r) != nil || r.Works || len(r.Problems) != 2 {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestOnlyASignatureWorks(t *testing.T) {
	for _, works := range []bool{false, true} {
		var out strings.Builder
		if err := printReport(&out, slotReport{Report: agent.Report{Works: works, Client: "ejbca", Keys: []string{"ca\x1b[2J"}}}, "ca"); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out.String(), "works") != works || strings.Contains(out.String(), "\x1b") {
			t.Error(out.String())
		}
	}
}

// Whichever examples an administrator enables, no other line overrides them.
func TestOptionsFile(t *testing.T) {
	file, err := os.ReadFile("../../packaging/client/default")
	if err != nil {
		t.Fatal(err)
	}
	enabled := regexp.MustCompile(`(?m)^#(OPTIONS=)`).ReplaceAll(file, []byte("$1"))
	if optionsLine.Match(file) || !strings.Contains(string(enabled), "\nOPTIONS=\"--allow-user") || checkOptions(0, optionsFile, enabled) != nil {
		t.Errorf("the example has no effect in\n%s", enabled)
	}
	if checkOptions(0, optionsFile, append(enabled, `OPTIONS=""`...)) == nil {
		t.Error("there is no warning of a second line")
	}
}

func TestStatusShowsCallers(t *testing.T) {
	for want, serves := range map[string]agent.Callers{
		"all users of this machine": {All: true},
		"the group ejbca":           {Users: []string{"www-data"}, Groups: []string{"ejbca"}},
	} {
		var out strings.Builder
		if err := printReport(&out, slotReport{Report: agent.Report{Client: "ejbca", Serves: &serves}}, ""); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%v\n%s", err, &out)
		}
	}
}
