// This file records a member's name, addresses and identity token in the data directory. Unlike the node's database, the file
// can be read while the daemon runs.

package store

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
)

// A MemberFile holds the settings with which a member last started.
type MemberFile struct {
	Name        string `json:"name"`
	PeerAddress string `json:"peer_address"`
	WebURL      string `json:"webconf_url"`

	// The token with the node's identity.
	Module  string `json:"module"`
	Library string `json:"library"`
	Token   string `json:"token"` // its address in the module
}

func pathIn(dataDir string) string { return filepath.Join(dataDir, "member.json") }

// ReadMemberFile returns the note in a data directory, or the zero Note if there is none.
func ReadMemberFile(dataDir string) (MemberFile, error) {
	var n MemberFile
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
		return MemberFile{}, fmt.Errorf("%s is damaged: %w", pathIn(dataDir), err)
	}
	return n, nil
}

// WriteMemberFile stores the note, unless it is there already.
func WriteMemberFile(dataDir string, n MemberFile) error {
	if old, err := ReadMemberFile(dataDir); err == nil && old == n {
		return nil
	}
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	return WriteFile(pathIn(dataDir), append(b, '\n'))
}

// RemoveMemberFile deletes the note of a node that has left its cluster.
func RemoveMemberFile(dataDir string) error {
	if err := os.Remove(pathIn(dataDir)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// CheckMemberName returns an error if a member is configured with another name than its own.
func CheckMemberName(dataDir, member, configured string) error {
	if member == "" || member == configured {
		return nil
	}
	return fmt.Errorf("the data in %s belongs to node %s, but this node is configured as %s. A member cannot be renamed: set name = %[2]q in the configuration",
		dataDir, member, configured)
}
