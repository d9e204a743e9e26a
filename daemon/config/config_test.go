package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"
)

// restOfConfig is a configuration with what has to be there.
const restOfConfig = `name = "node1"
data_dir = "/var/lib/keyferry"
[peer]
listen = "127.0.0.1:7443"
address = "127.0.0.1:7443"
[webconf]
listen = "127.0.0.1:8443"
url = "https://127.0.0.1:8443"
[[module]]
name = "softhsm"
path = "/usr/lib/softhsm/libsofthsm2.so"
`

// TestSavedConfig: a configuration holds however an editor saves it, or the message says how to save it.
func TestSavedConfig(t *testing.T) {
	read := func(text string) (File, error) {
		path := filepath.Join(t.TempDir(), "keyferry.toml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return Read(path)
	}

	text := "codes_dir = \"/run/Schlüssel\"\n" + restOfConfig
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}

	for name, file := range map[string]string{
		"byte-order mark": "\ufeff" + text,
		"UTF-16":          wide,
		"Windows":         strings.ReplaceAll(text, "\n", "\r\n"),
		"old Macs":        strings.ReplaceAll(text, "\n", "\r"),
	} {
		if c, err := read(file); err != nil || c.CodesDir != "/run/Schlüssel" || len(c.Modules) != 1 {
			t.Errorf("%s: %q, %v", name, c.CodesDir, err)
		}
	}

	for says, file := range map[string]string{
		"line 1: the text is neither": strings.ReplaceAll(text, "ü", "\xfc"),
		"no-break spaces":             strings.Replace(text, " = ", " =\u00a0", 1),
		"is empty":                    "\ufeff\r\n",
	} {
		if _, err := read(file); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, which does not say %q", err, says)
		}
	}
}

// TestClockLimit: a mistyped limit is found at once, not when a node joins.
func TestClockLimit(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"":        0,
		`"1s"`:    time.Second,
		`"2m30s"`: 150 * time.Second,
		`"5m"`:    5 * time.Minute,
		`"5m1s"`:  -1,
		`"0s"`:    -1,
		`"-30s"`:  -1,
		`"30"`:    -1,
		`"soon"`:  -1,
		`30`:      -1,
	} {
		file := restOfConfig
		if text != "" {
			file = "clock_limit = " + text + "\n" + restOfConfig
		}

		path := filepath.Join(t.TempDir(), "keyferry.toml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}

		c, err := Read(path)
		if want < 0 {
			if err == nil || !strings.Contains(err.Error(), "clock_limit") {
				t.Errorf("%s: %v", text, err)
			}
			continue
		}

		if err != nil || c.Node("").ClockLimit != want {
			t.Errorf("%s: %v, %v", text, c.Node("").ClockLimit, err)
		}
	}
}
