package hsm

import (
	"fmt"
	"regexp"
	"strings"
)

// Codes of some HSMs have two parts: a name, which is not secret, and a password.
const (
	ByUser = "user" // a user, a colon and the password
	ByKey  = "key"  // the number of an authentication key in four hexadecimal digits, and its password
)

// A CodeName describes the field that users fill in before the password.
type CodeName struct{ Label, Hint string }

// CodeNames are the names that codes can begin with, by Maker.Named.
var CodeNames = map[string]CodeName{
	ByUser: {"User name", "The crypto user of the HSM."},
	ByKey:  {"Number of the authentication key", "Up to four hexadecimal digits, such as 1."},
}

var keyNumber = regexp.MustCompile(`^(0[xX])?([0-9A-Fa-f]{1,4})$`)

// NamedCode combines a name and a password into a code. The password is copied.
func NamedCode(named, name string, password []byte) ([]byte, error) {
	name = strings.TrimSpace(name)
	switch m := keyNumber.FindStringSubmatch(name); {
	case named == ByKey && m == nil:
		return nil, fmt.Errorf("the number of an authentication key has up to four hexadecimal digits, such as 1, not %.20q", name)
	case named == ByKey:
		name = strings.Repeat("0", 4-len(m[2])) + m[2]
	case name == "" || strings.Contains(name, ":"):
		return nil, fmt.Errorf("enter the name of a user of the HSM, without a colon")
	default:
		name += ":"
	}
	return append([]byte(name), password...), nil
}
