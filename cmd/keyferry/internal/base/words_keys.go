package base

import (
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// BackupLocation says where a backup is stored. It is empty if there is none.
func BackupLocation(f catalog.File) string {
	if f.File == "" {
		return ""
	}
	if f.Carried() {
		return f.File + ", " + f.Kept
	}
	return fmt.Sprintf("%s/%s on %s", f.Target, f.File, f.Node)
}

// KeyText returns the label of a key, or else its ID.
func KeyText(k coverage.KeyName) string { return OrDash(cmp.Or(k.Label, k.ID)) }
