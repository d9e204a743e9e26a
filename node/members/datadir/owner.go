package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
)

// RefuseRoot keeps root from running the daemon of another user, who could not start it again afterwards. The owner of node.db shows
// whose daemon it is, and before the first start the owner of the directory.
func RefuseRoot(dir string) error {
	witness := filepath.Join(dir, "node.db")
	if _, err := os.Stat(witness); err != nil {
		witness = dir
	}

	if err := files.RefuseRoot(witness, "the data directory "+dir); err != nil {
		return fmt.Errorf(`%w, or start the service. If the daemon must always run as root, run "chown -R root: %s"`, err, text.ShellWord(dir))
	}
	return nil
}
