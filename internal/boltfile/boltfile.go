// Package boltfile reads a bbolt database that may be damaged. bbolt itself trusts its file: it panics on a wrong page, faults beyond
// the end of a file that was cut, and recurses without end on a cycle. This reader maps nothing, and checks each offset.
package boltfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"

	"github.com/keyferry/keyferry/internal/files"
	"golang.org/x/sys/unix"
)

var (
	// ErrInUse means that a process has the database open for writing. Only its header and length were checked.
	ErrInUse = errors.New("is in use")

	// ErrHeader means that one of the two headers is damaged, and the rest is sound. bbolt then uses the other one, which may
	// be from before the last write.
	ErrHeader = errors.New("has a damaged header, and may have lost its last change")
)

// Version 2 of the file format, which is in the byte order of the machine.
const (
	magic   = 0xED0CDAED
	version = 2

	pageHeader   = 16 // number u64, type u16, count u16, following pages u32
	elementSize  = 16 // branch: offset u32, key size u32, page u64; leaf: flags u32, offset u32, key size u32, value size u32
	bucketHeader = 16 // root page u64, sequence u64; with root 0, the bucket's only page follows

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10
	bucketFlag   = 0x01

	noFreelist = ^uint64(0)
	longList   = 0xFFFF // as the count of the freelist: its first element is the count
)

var order = binary.NativeEndian

// A Visitor gets each record, with the name of the top-level bucket that it is in. Its error ends the walk.
type Visitor func(bucket string, key, value []byte) error

// Walk verifies the structure of a database, and visits its records in order. Errors continue a sentence that begins with the file's
// name, except those of the system.
func Walk(path string, visit Visitor) error {
	f, size, err := files.OpenRegular(path)
	if err != nil {
		return err
	}
	defer f.Close()

	inUse := errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
	if size == 0 {
		return files.ErrEmpty
	}

	m, both, err := readMeta(f)
	if err != nil {
		return err
	}
	if size, err = f.Seek(0, io.SeekEnd); err != nil { // a writer extends the file before it writes the header
		return err
	}
	if has := uint64(size) / uint64(m.PageSize); has < m.Pages {
		return fmt.Errorf("is cut off: it has %d of %d pages", has, m.Pages)
	}
	if inUse {
		return ErrInUse
	}

	w := walker{file: f, meta: m, claimed: make([]bool, m.Pages), visit: visit}
	if err := w.freelist(); err != nil {
		return err
	}
	if err := w.tree(m.Root, &cursor{}); err != nil {
		return err
	}
	if !both {
		return ErrHeader
	}
	return nil
}

// A meta is a header of the database. Writes alternate between the first two pages.
type meta struct {
	Magic, Version, PageSize, _                     uint32
	Root, _, Freelist, Pages, Transaction, Checksum uint64
}

// readMeta returns the newest valid header, and whether both are valid.
func readMeta(f *os.File) (m meta, both bool, err error) {
	first, ok1, err := metaAt(f, 0)
	if err != nil {
		return m, false, err
	}

	pageSize := int64(os.Getpagesize())
	if ok1 {
		pageSize = int64(first.PageSize)
	}

	second, ok2, err := metaAt(f, pageSize)
	switch {
	case err != nil:
		return m, false, err
	case ok2 && (!ok1 || second.Transaction > first.Transaction):
		return second, ok1, nil
	case ok1:
		return first, ok2, nil
	}

	return m, false, errors.New("is damaged: it does not begin like a database")
}

func metaAt(f *os.File, offset int64) (m meta, valid bool, err error) {
	b := make([]byte, binary.Size(m))
	if _, err := f.ReadAt(b, offset+pageHeader); err != nil && err != io.EOF {
		return m, false, err
	}
	sum := fnv.New64a()
	sum.Write(b[:len(b)-8])
	_, err = binary.Decode(b, order, &m)
	return m, m.Magic == magic && m.Version == version && m.Checksum == sum.Sum64() && m.PageSize >= 512, err
}

type walker struct {
	file    *os.File
	meta    meta
	claimed []bool // by page: it is free, or part of a tree
	visit   Visitor
}

// A cursor is the position in one bucket.
type cursor struct {
	bucket string // at the top level; empty for the list of those
	last   []byte // the key before
}

func badPage(id uint64) error { return fmt.Errorf("is damaged at page %d", id) }

// claim reports whether a page exists and has no other use. That also rules out cycles.
func (w *walker) claim(id uint64) bool {
	if id < 2 || id >= w.meta.Pages || w.claimed[id] {
		return false
	}
	w.claimed[id] = true
	return true
}

// page reads a page with those that continue it.
func (w *walker) page(id uint64) ([]byte, error) {
	if !w.claim(id) {
		return nil, badPage(id)
	}

	size := uint64(w.meta.PageSize)
	p := make([]byte, size)
	if _, err := w.file.ReadAt(p, int64(id*size)); err != nil {
		return nil, err
	}
	if order.Uint64(p) != id {
		return nil, badPage(id)
	}

	more := uint64(order.Uint32(p[12:]))
	for i := range more {
		if !w.claim(id + 1 + i) {
			return nil, badPage(id)
		}
	}

	p = append(p, make([]byte, more*size)...)
	_, err := w.file.ReadAt(p[size:], int64((id+1)*size))
	return p, err
}

func (w *walker) freelist() error {
	id := w.meta.Freelist
	if id == noFreelist {
		return nil
	}

	p, err := w.page(id)
	if err != nil {
		return err
	}

	count := uint64(order.Uint16(p[10:]))
	ids := p[pageHeader:]
	if count == longList {
		count = order.Uint64(ids)
		ids = ids[8:]
	}
	if order.Uint16(p[8:]) != freelistPage || count > uint64(len(ids)/8) {
		return badPage(id)
	}

	for i := range count {
		if !w.claim(order.Uint64(ids[8*i:])) {
			return badPage(id)
		}
	}
	return nil
}

func (w *walker) tree(id uint64, at *cursor) error {
	p, err := w.page(id)
	if err != nil {
		return err
	}
	if order.Uint16(p[8:]) != branchPage {
		return w.leaf(id, p, at)
	}

	count := int(order.Uint16(p[10:]))
	if count == 0 || pageHeader+count*elementSize > len(p) {
		return badPage(id)
	}

	for i := range count {
		e := p[pageHeader+i*elementSize:]
		key, ok := part(e, uint64(order.Uint32(e)), order.Uint32(e[4:]))
		if !ok || bytes.Compare(key, at.last) <= 0 {
			return badPage(id)
		}
		if err := w.tree(order.Uint64(e[8:]), at); err != nil {
			return err
		}
	}

	return nil
}

// leaf walks a page with records, which is page id or a part of it.
func (w *walker) leaf(id uint64, p []byte, at *cursor) error {
	if len(p) < pageHeader || order.Uint16(p[8:]) != leafPage {
		return badPage(id)
	}

	count := int(order.Uint16(p[10:]))
	if pageHeader+count*elementSize > len(p) {
		return badPage(id)
	}

	for i := range count {
		e := p[pageHeader+i*elementSize:]
		offset := uint64(order.Uint32(e[4:]))
		key, hasKey := part(e, offset, order.Uint32(e[8:]))
		value, hasValue := part(e, offset+uint64(len(key)), order.Uint32(e[12:]))
		if !hasKey || !hasValue || bytes.Compare(key, at.last) <= 0 {
			return badPage(id)
		}

		at.last = key
		var err error
		switch flags := order.Uint32(e); {
		case flags == bucketFlag && len(value) >= bucketHeader:
			err = w.bucket(id, key, value, at)
		case flags == 0 && at.bucket != "":
			err = w.visit(at.bucket, key, value)
		default:
			err = badPage(id)
		}
		if err != nil {
			return err
		}
	}

	return nil
}

func (w *walker) bucket(id uint64, name, value []byte, parent *cursor) error {
	at := &cursor{bucket: parent.bucket}
	if at.bucket == "" {
		at.bucket = string(name)
	}
	if root := order.Uint64(value); root != 0 {
		return w.tree(root, at)
	}
	return w.leaf(id, value[bucketHeader:], at)
}

// part returns size bytes at an offset of b, if it has them.
func part(b []byte, offset uint64, size uint32) ([]byte, bool) {
	if offset+uint64(size) > uint64(len(b)) {
		return nil, false
	}
	return b[offset : offset+uint64(size)], true
}
