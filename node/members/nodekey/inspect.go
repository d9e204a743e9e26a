package nodekey

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/files"
)

// ErrProtected means that the file with the node key has the right form, and that only its passphrase or the TPM can show more.
var ErrProtected = errors.New("is protected, and only opening it shows whether the key in it is right")

// Files are the names that a node key can have in the data directory.
func Files() []string { return []string{keyFile, sealedFile} }

// Inspect checks the node key in dir, and changes nothing. sample, unless it is nil, was sealed under name. The error is one of the
// system, or continues a sentence that begins with path.
func Inspect(dir, name string, sample []byte) (path string, err error) {
	k := &Key{dir: dir}
	path = k.path(keyFile)
	key, err := files.ReadSmall(path)
	defer clear(key)

	if _, absent := os.Lstat(k.path(sealedFile)); errors.Is(err, fs.ErrNotExist) && absent == nil {
		return k.path(sealedFile), inspectSealed(k.path(sealedFile))
	}

	switch {
	case err != nil:
		return path, err
	case k.use(key, model.ByFile) != nil:
		return path, fmt.Errorf("has %d bytes instead of %d or a multiple of that", len(key), keySize)
	case bytes.Count(key, []byte{0}) == len(key):
		return path, errors.New("has only zeros")
	case sample == nil:
		return path, nil
	}

	plain, err := k.Open(name, sample)
	clear(plain)
	if err != nil {
		return path, errors.New("does not decrypt the authentication codes in node.db: it is damaged, or the two files are not of the same node")
	}
	return path, nil
}

func inspectSealed(path string) error {
	if _, err := files.ReadSmall(path); err != nil {
		return err
	}
	if _, err := readSealed(path); err != nil {
		return errors.New("is damaged, or was written by a newer version")
	}
	return ErrProtected
}

// NeedsTPM reports whether the node key in dir opens only with a TPM.
func NeedsTPM(dir string) bool {
	path, err := Inspect(dir, "", nil)
	if !errors.Is(err, ErrProtected) {
		return false
	}

	kept, err := readSealed(path)
	return err == nil && kept.Protector == model.ByTPM
}
