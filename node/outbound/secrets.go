package outbound

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
)

// secrets are those of one destination or recipient. Their ID is the SHA-256 of their JSON, so a node can verify what another one sends.
type secrets struct {
	Salt string `json:"salt"` // keeps the ID from confirming a guessed password

	AccessKeyID string `json:"access_key_id,omitempty"`
	AccessKey   string `json:"access_key,omitempty"`
	SSHKey      string `json:"ssh_key,omitempty"`

	URL      string `json:"url,omitempty"`
	Password string `json:"password,omitempty"`
	Bearer   string `json:"bearer,omitempty"`
	Signing  string `json:"signing,omitempty"`
}

const (
	maxSecret  = 4 << 10   // one value; the URLs of Teams are long
	maxSecrets = 128 << 10 // their JSON
)

func idOf(content []byte) string { return acts.DigestHex(content) }

// encode returns the secrets with a new salt, or nil if there are none.
func (s secrets) encode() []byte {
	s.Salt = ""
	if s == (secrets{}) {
		return nil
	}
	s.Salt = rand.Text()
	content, _ := json.Marshal(s) // strings always marshal
	return content
}

// A vault is the directory with the secrets. The name of each file is the ID of what it was derived from, and a suffix.
// The files are not encrypted with the node key, because a sealed node must be able to report that it is sealed.
type vault string

var errSecretsMissing = errors.New("its secrets are not on this node, and no other node has sent them: start the node on which it was saved, " +
	"or change it and enter them again")

func (v vault) path(name string) string { return filepath.Join(string(v), name) }

func (v vault) write(name string, content []byte) error {
	if err := os.MkdirAll(string(v), 0o700); err != nil {
		return err
	}
	return files.Write(v.path(name), content, 0o600)
}

func (v vault) put(content []byte) error { return v.write(idOf(content)+".json", content) }

// content returns the encoded secrets with an ID, or nil if they are missing or damaged.
func (v vault) content(id string) []byte {
	if _, err := hex.DecodeString(id); err != nil {
		return nil
	}
	if content, err := os.ReadFile(v.path(id + ".json")); err == nil && idOf(content) == id {
		return content
	}
	return nil
}

func (v vault) get(id string) (s secrets, err error) {
	if id != "" && json.Unmarshal(v.content(id), &s) != nil {
		return s, errSecretsMissing
	}
	return s, nil
}

// sweep deletes the files of all other IDs. A new file stays, because the command that names it may be on its way.
func (v vault) sweep(keep []string) {
	entries, _ := os.ReadDir(string(v))
	for _, e := range entries {
		id, _, _ := strings.Cut(e.Name(), ".")
		info, err := e.Info()
		if err == nil && e.Name() != settingsFile && !slices.Contains(keep, id) && time.Since(info.ModTime()).Abs() > time.Minute {
			os.Remove(v.path(e.Name())) // or at the next sweep
		}
	}
}

// fileWriter provides values as the files from which backups and notifications read them. It keeps the first error.
type fileWriter struct {
	vault vault // empty: only the paths are needed
	err   error
}

// file returns the path of a file with the value, or "" if that is empty.
func (w *fileWriter) file(id, suffix, value string) string {
	if value == "" {
		return ""
	}
	if w.vault == "" {
		return "/" + suffix
	}
	name := id + "." + suffix
	if old, _ := os.ReadFile(w.vault.path(name)); string(old) != value && w.err == nil {
		if err := w.vault.write(name, []byte(value)); err != nil {
			w.err = fmt.Errorf("its secrets cannot be stored on this node: %w", err)
		}
	}
	return w.vault.path(name)
}

func (w *fileWriter) issuers(text string) string { return w.file(idOf([]byte(text)), "pem", text) }
