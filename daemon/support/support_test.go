package support

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFilter(t *testing.T) {
	var f Filter
	f.HideValues("name = 'node1'\n# old = 'comment'\nenv = { A = \"quo\\\"ted\", B = '/Base64Secret', C = 'on', D = 123456 }\n"+
		"path = '/etc/none.conf'\nopen = \"unclosed\r\nuser = 'keyferry'", "node1 /usr/bin/keyferry")
	for text, want := range map[string]string{
		"node1 keyferry on comment /etc/none.conf":                       "node1 keyferry on comment /etc/none.conf",
		`quo"ted error="quo\"ted" /Base64Secret 123456 unclosed`:         `(hidden) error="(hidden)" (hidden) (hidden) (hidden)`,
		`level=INFO msg="HSM module says" line="pin 1234"` + "\nnext":    `level=INFO msg="HSM module says" (hidden)` + "\nnext",
		"file:\n 9| pin = 12\n10| x\n  | ~~~ expected =":                 "file:\n 9| (hidden)\n10| (hidden)\n  | ~~~ expected =",
		`error="file:\n9| pin = 12\n"`:                                   `error="file:\n9| (hidden)`,
		"keyferry[7]: 9| pin = 12":                                       "keyferry[7]: 9| (hidden)",
		`Post "https://hooks.example/a@b/c?d=e": refused`:                `Post "https://hooks.example/(hidden)": refused`,
		"not https://user:pw@host.example:8443, or sftp://u:p/w@host/x.": "not https://host.example:8443, or sftp://u/(hidden).",
		"url = 'https://[::1]:443/(hidden)' https://node1.example/":      "url = 'https://[::1]:443/(hidden)' https://node1.example/",
	} {
		if got := f.Text(text); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}

	if got, want := f.JSON(`{"n": 123456, "text": "a\n9| pin\nquo\"ted"}`), `{"n": 123456, "text": "a\n9| (hidden)\n(hidden)"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUnitFiles(t *testing.T) {
	etc := t.TempDir()
	lib := t.TempDir()
	t.Setenv("SYSTEMD_UNIT_PATH", etc+":"+lib)
	var f Filter
	if _, err := UnitFiles(&f); err == nil {
		t.Error("a unit that does not exist is no gap")
	}

	for path, text := range map[string]string{
		lib + "/" + Unit:               "[Service]\nExecStart=/usr/bin/keyferry serve --config /etc/k.toml\nProtectSystem=full\n",
		lib + "/" + Unit + ".d/a.conf": "[Service]\nUser=overridden\n",
		etc + "/" + Unit + ".d/a.conf": "\ufeff[Service]\r\n# Environment=OLD=secret0\r\nEnvironment=\r\n" +
			"Environment = A=secret1 \\\r\n; a comment\r\n  User=secret2\r\nEnviroment=B=secret3\r\nsecret4\r\n" +
			"SetCredential=pin:secret5\r\nExecStartPre=/opt/hsm/login --pin secret6\r\n" +
			"ExecStartPost=/usr/bin/keyferry status ; /opt/login secret7\r\nLoadCredential=pin:/etc/pin",
	} {
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	want := fmt.Sprintf(`# %s/keyferry.service
[Service]
ExecStart=/usr/bin/keyferry serve --config /etc/k.toml
ProtectSystem=full

# %s/keyferry.service.d/a.conf
[Service]
Environment=
Environment=(hidden)
Enviroment=(hidden)
(hidden)
SetCredential=(hidden)
ExecStartPre=(hidden)
ExecStartPost=(hidden)
LoadCredential=pin:/etc/pin

`, lib, etc)
	if got, err := UnitFiles(&f); got != want || err != nil {
		t.Errorf("%v\n%s", err, got)
	}

	if got := f.Text("secret1 secret2 secret5"); strings.Contains(got, "secret") {
		t.Errorf("a log may quote the unit: %s", got)
	}
}

// TestLastLines: the log in memory and the end of a file are bounded, and begin with a whole line.
func TestLastLines(t *testing.T) {
	var log Log
	var all strings.Builder
	line := ""
	for i := 0; all.Len() < 3*maxLog; i++ {
		line = fmt.Sprintf("time=%d level=INFO msg=%s\n", i, strings.Repeat("x", i%1000))
		log.Write([]byte(line))
		all.WriteString(line)
	}

	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, []byte(all.String()), 0o600); err != nil {
		t.Fatal(err)
	}

	got := log.String()
	if len(got) > maxLog || len(got) < maxLog-2000 || len(log.text) > 2*maxLog || !strings.HasPrefix(got, "time=") || !strings.HasSuffix(got, line) {
		t.Errorf("%d bytes of %d: %.50s", len(got), len(log.text), got)
	}
	if tail, err := Tail(path); tail != got || err != nil {
		t.Errorf("%d bytes of the file, %v", len(tail), err)
	}
	if err := os.WriteFile(path, []byte("-----BEGIN PRIVATE KEY-----\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, other := range []string{path, filepath.Dir(path), path + ".absent"} {
		if text, err := Tail(other); text != "" || err == nil {
			t.Errorf("%s is taken for a log", other)
		}
	}
}
