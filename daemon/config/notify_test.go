package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readSections(t *testing.T, sections string) (File, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keyferry.toml")
	if err := os.WriteFile(path, []byte(restOfConfig+sections), 0o600); err != nil {
		t.Fatal(err)
	}
	return Read(path)
}

// TestRecipientsOfTheGuide reads the guide's examples, whose files do not exist.
func TestRecipientsOfTheGuide(t *testing.T) {
	guide, err := os.ReadFile("../../docs/reference/notification-formats.md")
	if err != nil {
		t.Fatal(err)
	}

	var sections string
	for _, block := range regexp.MustCompile("(?s)```toml\n(.*?)```").FindAllStringSubmatch(string(guide), -1) {
		sections += strings.ReplaceAll(block[1], "/etc/keyferry", t.TempDir())
	}

	c, err := readSections(t, sections)
	if err != nil {
		t.Fatal(err)
	}

	list, err := c.Recipients()
	var kinds []string
	for _, r := range list {
		kinds = append(kinds, r.Kind)
	}

	if !slices.Equal(kinds, []string{"mail", "slack", "teams", "alertmanager", "alertmanager", "alertmanager", "json"}) {
		t.Fatalf("%v, %v", kinds, err)
	}
	if r := list[0]; r.Severity != "warn" || !r.Approvals || r.KeyLabels || r.Repeat != 0 {
		t.Errorf("the defaults are %+v", r)
	}
	if r := list[3]; r.Severity != "bad" || r.Approvals {
		t.Errorf("the settings are %+v", r)
	}
	if err := c.CheckRecipientFiles(); err == nil || !strings.Contains(err.Error(), `"pki-team": password_file`) ||
		!strings.Contains(err.Error(), `"slack": url_file`) {
		t.Errorf("the missing files: %v", err)
	}
}

// Errors in the file go to the journal, so they say where the mistake is without showing what is there.
func TestMistakesKeepSecrets(t *testing.T) {
	const hook = "[[notify]]\nname = \"chat\"\nurl = \"https://hooks.example.com/7e57777\"\n" // lines 12 to 14
	for _, c := range []struct{ text, says string }{
		{hook + "fromat = \"slack\"\n", "line 15: notify.fromat"},
		{hook + "password = \"7e57777\"\n", "line 15: notify.password"},
		{hook + "format = slack\n", "straight quotation marks"},
		{hook + "format = teams\n", "straight quotation marks"},
		{hook + "format = “slack”\n", "straight quotation marks"},
		{hook + "format = \"slack\n", "line 15, column"},
		{hook + "approvals = \"no\"\n", "true or false"},
		{hook + "to = \"pki@example.com\"\n", "is a list"},
		{hook + "url = \"https://hooks.example.com/7e57777\"\n", "line 15, column 1"},
		{hook + "https://hooks.example.com/7e57777\n", "line 15, column"},
		{hook + "a7e57777==\n", "line 15, column"},
		{hook + hook, `"chat" exists twice`},
		{strings.Replace(hook, "https", "http", 1), `[[notify]] "chat": url must begin with https`},
		{"[[webhook]]\nname = \"deployer\"\nurl = \"http://hooks.example.com/7e57777\"\n", "https URL"},
		{"[[kubernetes]]\nname = \"prod\"\nserver = \"https://kube.example.com\"\ntoken_file = \"7e57777\"\n", "absolute paths"},
		{"[[backup]]\nname = \"s3\"\ns3 = \"https://s3.example.com/bucket?key=7e57777\"\n", "s3 must be an address"},
		{"[[backup]]\nname = \"s3\"\ns3 = \"https://key:7e57777/x@s3.example.com/bucket\"\n", "s3 must be an address"},
		{"[[backup]]\nname = \"nas\"\nsftp = \"me:7e57777@nas.example.com/keyferry\"\n", "sftp must be an address"},
		{"env = {PIN = 7e57777}\n", "line 12, column"},
		{"env = {PIN = \"7e57777\"}\ninit_args = 5\n", "line 13, column"},
	} {
		if _, err := readSections(t, c.text); err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "7e57777") {
			t.Errorf("%q: got %v, want %q and no secret", c.text, err, c.says)
		}
	}
}
