package backup

import (
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// A compression is a format in which a backup may be compressed. One without reader is recognized only to name its command.
type compression struct {
	name      string
	magic     string
	reader    func(io.Reader) io.Reader
	ended     func(error) bool // reports whether the reader has failed only because no further stream follows
	zipMethod uint16           // its number as a method in zip files, if one has to be registered; otherwise 0
	command   string           // how users can unpack a format that has no reader
}

var compressions = []compression{
	{name: "gzip", magic: "\x1f\x8b\x08", reader: gunzip, ended: func(err error) bool { return errors.Is(err, gzip.ErrHeader) }},
	{name: "bzip2", magic: "BZh", reader: bzip2.NewReader, zipMethod: 12,
		ended: func(err error) bool { return strings.Contains(err.Error(), "in continuation file") }},
	{name: "zstd", magic: "\x28\xb5\x2f\xfd", reader: unzstd, zipMethod: 93, ended: endOfZstd},
	{name: "zstd", magic: "\x50\x2a\x4d\x18", reader: unzstd, ended: endOfZstd}, // as pzstd begins
	{name: "xz", magic: "\xfd7zXZ\x00", command: "xz -dc FILE > backup.tar"},
	{name: "lzma", magic: "\x5d\x00\x00", command: "xz -dc FILE > backup.tar"},
	{name: "lzip", magic: "LZIP\x01", command: "lzip -dc FILE > backup.tar"},
	{name: "lz4", magic: "\x04\x22\x4d\x18", command: "lz4 -dc FILE > backup.tar"},
	{name: "compress", magic: "\x1f\x9d", command: "gzip -dc < FILE > backup.tar"},
	{name: "7-Zip", magic: "7z\xbc\xaf\x27\x1c", command: "7z x FILE"},
	{name: "RAR", magic: "Rar!\x1a\x07", command: "unrar x FILE"},
}

const thenPack = `Use the .tar file that this gives, or pack the files that it gives with "tar -cf backup.tar FOLDER"`

func compressionOf(head []byte) *compression {
	for i, c := range compressions {
		if bytes.HasPrefix(head, []byte(c.magic)) {
			return &compressions[i]
		}
	}
	return nil
}

func gunzip(in io.Reader) io.Reader {
	z, err := gzip.NewReader(in)
	if err != nil {
		return errorReader{errors.New(err.Error())} // the first header: not the end of the streams
	}
	return z
}

func unzstd(in io.Reader) io.Reader {
	// Without concurrency there is no goroutine to end. The window is the most that the zstd command accepts by default.
	z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(128<<20))
	if err != nil {
		return errorReader{err}
	}
	return z
}

func endOfZstd(err error) bool { return errors.Is(err, zstd.ErrMagicMismatch) }

type errorReader struct{ err error }

func (f errorReader) Read([]byte) (int, error) { return 0, f.err }

// An unpacker bounds what a compressed file can cost. A backup is encrypted and hardly shrinks, so a file that grows to many times
// its size is something else.
type unpacker struct {
	maxSize int64 // bytes of one decompressed file
	budget  int64 // bytes that may still be decompressed, since a stream is read several times
}

func newUnpacker(size int64) *unpacker {
	most := 4*size + 32<<20
	return &unpacker{maxSize: most, budget: 24 * most}
}

// release lifts the limit on decompressed bytes. It is called once the backup has been verified.
func (u *unpacker) release() { u.budget = math.MaxInt64 }

var (
	errTooLarge = errors.New("the file grows far more than a backup does when it is decompressed: if it has a backup in it, unpack it and use only that")
	errBudget   = errors.New("the file takes too much work to decompress: unpack it, and use the .tar file inside")
)

// decompress returns the content of a compressed file, after reading it once to its end.
func (u *unpacker) decompress(c *compression, from *io.SectionReader) (*io.SectionReader, error) {
	switch {
	case c.reader == nil && strings.HasSuffix(c.command, ".tar"):
		return nil, fmt.Errorf("this file is compressed with %s: decompress it with \"%s\", and use that file", c.name, c.command)
	case c.reader == nil:
		return nil, fmt.Errorf("this is a %s archive: unpack it with \"%s\". %s", c.name, c.command, thenPack)
	}

	open := func() io.Reader {
		// With zeros after it, a file ends in the same way whether it was padded or not: no further stream begins.
		in := io.MultiReader(io.NewSectionReader(from, 0, from.Size()), bytes.NewReader(make([]byte, 16)))
		return &budgetReader{u, c.name, multiStreamReader{c.reader(in), c.ended}}
	}

	size, err := io.Copy(io.Discard, io.LimitReader(open(), u.maxSize+1))
	if err == nil && size > u.maxSize {
		err = errTooLarge
	}
	return seekable(open, size), err
}

// multiStreamReader reads concatenated compressed streams, and ends where no further one begins.
type multiStreamReader struct {
	in    io.Reader
	ended func(error) bool
}

func (s multiStreamReader) Read(b []byte) (int, error) {
	n, err := s.in.Read(b)
	if err != nil && s.ended(err) {
		err = io.EOF
	}
	return n, err
}

// budgetReader counts decompressed bytes against the effort, and explains errors.
type budgetReader struct {
	u      *unpacker
	format string
	in     io.Reader
}

func (r *budgetReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if r.u.budget < math.MaxInt64 { // only while Read or Peek runs, on one goroutine
		if r.u.budget -= int64(n); r.u.budget < 0 {
			return 0, errBudget
		}
	}
	switch {
	case err == nil, err == io.EOF, errors.Is(err, errBudget):
		return n, err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, ErrCutOff
	}
	return n, fmt.Errorf("the %s file is damaged, or was not copied completely (%w): use another copy of the backup", r.format, err)
}

// seekable gives random access to a stream without keeping it in memory or on a disk: to go back, it starts again.
func seekable(open func() io.Reader, size int64) *io.SectionReader {
	if direct, ok := open().(*io.SectionReader); ok {
		return direct
	}
	return io.NewSectionReader(&rewindingReader{open: open}, 0, size)
}

type rewindingReader struct {
	open func() io.Reader

	mu sync.Mutex
	in io.Reader
	at int64
}

func (r *rewindingReader) ReadAt(b []byte, at int64) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.in == nil || at < r.at {
		r.in = r.open()
		r.at = 0
	}
	if _, err = io.CopyN(io.Discard, r.in, at-r.at); err == nil {
		n, err = io.ReadFull(r.in, b)
	}

	r.at = at + int64(n)
	if err != nil {
		r.in = nil
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF { // the callers stay within the size
		err = ErrCutOff
	}
	return n, err
}
