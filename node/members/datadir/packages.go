package datadir

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
)

// hashLimit bounds the bytes of packages that are read, because a node can store gigabytes of them.
const hashLimit = 64 << 20

// storedPackages compares the package files with their records.
func (in *inspector) storedPackages() {
	left := int64(hashLimit)
	skipped := 0
	for _, digest := range slices.Sorted(maps.Keys(in.packages)) {
		size := in.packages[digest]
		read := size <= left
		if read {
			left -= size
		} else {
			skipped++
		}

		path := in.path(packagesDir, digest+".keyferry")
		if _, err := hex.DecodeString(digest); err != nil { // it could name any file
			continue
		}
		if err := checkPackage(path, digest, size, read); err != nil {
			in.add(path, err, Mended, "The node forgets this package when it starts. If it is still needed, upload or create it again.", path)
		}
	}

	if skipped > 0 {
		in.add(in.path(packagesDir), fmt.Errorf("has %s of which only the length was checked", text.Plural(skipped, "file")), Unchecked,
			"Each package is verified when it is imported.", "")
	}
}

func checkPackage(path, digest string, want int64, read bool) error {
	f, size, err := files.OpenRegular(path)
	if err != nil {
		return err
	}
	defer f.Close()

	if size != want {
		return fmt.Errorf("has %d bytes instead of %d", size, want)
	}
	if !read {
		return nil
	}

	sum := sha256.New()
	if _, err = io.Copy(sum, f); err == nil && hex.EncodeToString(sum.Sum(nil)) != digest {
		return errors.New("is damaged: its digest is wrong")
	}
	return err
}
