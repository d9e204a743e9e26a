package rewrap

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
)

// InSoftware reports whether the admin token is known to be software.
func InSoftware(admin func() (*hsm.Token, error)) bool {
	token, err := admin()
	return err == nil && token.Profile().Software
}

// Disclosure ends the detail of an act in which the admin token has the package keys for keys of a security level. It is empty unless
// that takes them from an HSM of level 2 or 3 to software.
func Disclosure(admin func() (*hsm.Token, error), level int) string {
	if level <= cluster.LevelSoftware || !InSoftware(admin) {
		return ""
	}
	return fmt.Sprintf("; AES keys that protect keys of security level %d pass through the admin token, which is software", level)
}
