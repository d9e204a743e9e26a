// Package memberfile records a member's name, addresses and identity token in the data directory. Unlike the node's database, the file
// can be read while the daemon runs.
package memberfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/node/base/store"
)

// A Note holds the settings with which a member last started.
type Note struct {
	Name        string `json:"name"`
	PeerAddress string `json:"peer_address"`
	WebURL      string `json:"webconf_url"`

	// The token with the node's identity.
	Module  string `json:"module"`
	Library string `json:"library"`
	Token   string `json:"token"` // its address in the module
}

func pathIn(dataDir string) string { return filepath.Join(dataDir, "member.json") }

// Read returns the note in a data directory, or the zero Note if there is none.
func Read(dataDir string) (Note, error) {
	var n Note
	f, err := os.OpenFile(pathIn(dataDir), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0) // root reads what the daemon's user can replace
	if errors.Is(err, fs.ErrNotExist) {
		return n, nil
	}
	if err != nil {
		return n, err
	}
	defer f.Close()

	f.SetReadDeadline(time.Now().Add(time.Second)) // has an effect only on a named pipe
	if err := json.NewDecoder(io.LimitReader(f, 64<<10)).Decode(&n); err != nil {
		return Note{}, fmt.Errorf("%s is damaged: %w", pathIn(dataDir), err)
	}
	return n, nil
}

// Write stores the note, unless it is there already.
func Write(dataDir string, n Note) error {
	if old, err := Read(dataDir); err == nil && old == n {
		return nil
	}
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return store.WriteFile(pathIn(dataDir), append(b, '\n'))
}

// Remove deletes the note of a node that has left its cluster.
func Remove(dataDir string) error {
	if err := os.Remove(pathIn(dataDir)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// CheckName returns an error if a member is configured with another name than its own.
func CheckName(dataDir, member, configured string) error {
	if member == "" || member == configured {
		return nil
	}
	return fmt.Errorf("the data in %s belongs to node %s, but this node is configured as %s. A member cannot be renamed: set name = %[2]q in the configuration",
		dataDir, member, configured)
}
