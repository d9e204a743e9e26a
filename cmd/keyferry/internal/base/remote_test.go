package base

import (
	"strings"
	"testing"
)

func TestFindToken(t *testing.T) {
	const token = "kfa_ABCDEFGHIJKLMNOPQRSTUVW234"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(token+"\r\n", ""), "\x00") + "\x00"
	for _, text := range []string{
		token, token + "\n", "\ufeff" + token + "\r\n", utf16, "Bearer " + token, "export KEYFERRY_TOKEN='" + token + "'\n", `{"secret": "` + token + `"}`,
	} {
		if got, err := findToken([]byte(text), "the file"); got != token || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{"": "no API token", "hunter2": "no API token", token + "\n" + token + "5": "several"} {
		if _, err := findToken([]byte(text), "the file"); err == nil || !strings.Contains(err.Error(), want) || (text != "" && strings.Contains(err.Error(), text)) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
