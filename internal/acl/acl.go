// Package acl reads and writes POSIX access control lists, by which the owner of a file lets single users and groups read it.
package acl

import (
	"encoding/binary"
	"errors"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// The format of the attribute is in the kernel's posix_acl_xattr.h: a version, then entries in the order of their tags.
const (
	attribute = "system.posix_acl_access"
	version   = 2

	tagOwner      = 0x01
	tagUser       = 0x02
	tagOwnerGroup = 0x04
	tagGroup      = 0x08
	tagMask       = 0x10
	tagOthers     = 0x20

	read = 4
	noID = math.MaxUint32
)

type entry struct {
	Tag, Permissions uint16
	ID               uint32
}

// A List says who has access to a file.
type List []entry

// Readers returns a list by which only the owner of a file and these users and groups can read it, and nobody can write.
func Readers(users, groups []int) List {
	l := List{{tagOwner, read, noID}}
	for _, id := range users {
		l = append(l, entry{tagUser, read, uint32(id)})
	}
	l = append(l, entry{tagOwnerGroup, 0, noID})
	for _, id := range groups {
		l = append(l, entry{tagGroup, read, uint32(id)})
	}
	return append(l, entry{tagMask, read, noID}, entry{tagOthers, 0, noID})
}

// Set replaces the list and the mode of a file.
func Set(f *os.File, l List) error {
	b, err := binary.Append(binary.LittleEndian.AppendUint32(nil, version), binary.LittleEndian, l)
	if err != nil {
		return err
	}
	return unix.Fsetxattr(int(f.Fd()), attribute, b, 0)
}

// Remove removes the list of a file, if it has one.
func Remove(f *os.File) error {
	if l, err := Get(f); l == nil {
		return err
	}
	return unix.Fremovexattr(int(f.Fd()), attribute)
}

// Get returns the list of a file, or nil if its mode alone decides.
func Get(f *os.File) (List, error) {
	b := make([]byte, 4096)
	n, err := unix.Fgetxattr(int(f.Fd()), attribute, b)
	switch {
	case errors.Is(err, unix.ENODATA), errors.Is(err, errors.ErrUnsupported):
		return nil, nil
	case err != nil:
		return nil, err
	case n < 4 || binary.LittleEndian.Uint32(b) != version:
		return nil, errors.New("unknown format of an access control list")
	}
	l := make(List, (n-4)/binary.Size(entry{}))
	_, err = binary.Decode(b[4:n], binary.LittleEndian, l)
	return l, err
}
