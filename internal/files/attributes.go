package files

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	aclAttribute = "system.posix_acl_access"
	maxAttribute = 64 << 10 // Linux's limit for a value, and for the list of names
)

// contentAttributes vouch for the old content of a file.
var contentAttributes = []string{"security.capability", "security.ima", "security.evm"}

// copyAttributes gives a file the owner, group, mode and extended attributes of the one at path. Access control lists and the labels of
// SELinux are such attributes.
func copyAttributes(path string, old fs.FileInfo, to *os.File) error {
	if err := to.Chown(int(stat(old).Uid), int(stat(old).Gid)); err != nil {
		return err
	}

	fd := int(to.Fd())
	err := unix.Fremovexattr(fd, aclAttribute) // one that it has inherited from its directory
	if err != nil && !errors.Is(err, unix.ENODATA) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}

	names, err := attributeNames(path)
	if err != nil {
		return err
	}

	value := make([]byte, maxAttribute)
	for _, name := range names {
		n, err := unix.Lgetxattr(path, name, value)
		if err == nil {
			err = unix.Fsetxattr(fd, name, value[:n], 0)
		}
		if err != nil {
			return err
		}
	}

	return to.Chmod(old.Mode().Perm())
}

func attributeNames(path string) ([]string, error) {
	list := make([]byte, maxAttribute)
	n, err := unix.Llistxattr(path, list)
	if errors.Is(err, errors.ErrUnsupported) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	names := strings.Split(string(list[:n]), "\x00")
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || slices.Contains(contentAttributes, name) }), nil
}
