package people

import (
	"crypto/rand"
	"strings"
	"testing"
)

func TestWeakPasswords(t *testing.T) {
	for password, why := range map[string]string{
		"passwordpassword": "repeats", "password password": "repeats", "PasswordPassword1!": "repeats", "aaaaaaaaaaaaaa": "repeats",
		"x7#Kx7#Kx7#Kx7": "repeats", "keyferrykeyferry": "repeats", "            ": "repeats", "пароль пароль": "repeats",
		"Password1234!": "common", "P@ssw0rd123456": "common", "password1234567890": "common", "administrator": "common", "Summer2026!!": "common",
		"iloveyou1234": "common", "Keyferry2026!": "common", "i love you 123": "common", "$unshine2026": "common", "administratoradministrator": "common",
		"abcdefghijklmnop": "sequence", "987654321098": "sequence", "qwertzuiopasdfgh": "sequence", "aaaabbbb7777": "sequence",
	} {
		if err := CheckPassword(password); err == nil || !strings.Contains(err.Error(), why) || strings.Contains(err.Error(), password) {
			t.Errorf("%q: got %v, want a refusal with %q and without the password", password, err, why)
		}
	}

	good := []string{"correct horse battery", "plum river 4711 granite", "Tr4ffic-lamp-ovation", "829174650193746", "x 8291746-50193", "зелёный чайник на луне"}
	for range 20 {
		good = append(good, rand.Text())
	}

	for _, password := range good {
		if err := CheckPassword(password); err != nil {
			t.Errorf("%q: %v", password, err)
		}
	}
}
