package backup

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"regexp"
	"strings"
	"syscall"
)

// Users unpack backups, pack them again with any tool, and compress them. This file finds the files of a backup
// in the result. Nothing here is trusted: the signed manifest decides whether they are intact.

const (
	block      = 512
	maxLayers  = 5            // of archives and compression around the files
	maxMembers = 5 * maxParts // macOS adds up to two for each file
	maxPath    = 4096
	maxIndex   = 4 << 20 // of a zip file
)

const packAgain = `unpack it into an empty folder, and pack that with "tar -cf backup.tar FOLDER"`

// A member is a regular file in an archive.
type member struct {
	size  int64
	order int // in the archive
	open  func() io.Reader
}

// An archive is the content of a tar or zip file.
type archive struct {
	members   map[string]member // by path, which begins with a slash
	formatErr error             // why the archive is malformed or incomplete; members still has what was found
}

func (a *archive) add(name string, size int64, open func() io.Reader) error {
	if len(name) > maxPath {
		return errors.New("this is not a backup of Keyferry: a name in it is too long")
	}
	name = path.Clean("/" + strings.ReplaceAll(name, `\`, "/")) // some tools for Windows write backslashes
	if _, twice := a.members[name]; twice {
		return fmt.Errorf("the archive has two files named %.100q, so it is not clear which one counts: use another copy of the backup, or %s", name[1:], packAgain)
	}
	a.members[name] = member{size, len(a.members), open}
	return nil
}

var errTooManyMembers = fmt.Errorf("the archive has more than %d files, which no backup has: unpack it, and use only the backup", maxMembers)

// unpack finds the files of a backup under all layers of compression and archives. The result has them by their plain names.
func (u *unpacker) unpack(from *io.SectionReader) (*archive, error) {
	var flaw error // the formatErr of an outer archive
	for range maxLayers {
		head := make([]byte, min(block, from.Size()))
		if _, err := from.ReadAt(head, 0); errors.Is(err, syscall.EISDIR) {
			return nil, errors.New(`this is a folder: pack it with "tar -cf backup.tar FOLDER", and use that file`)
		} else if err != nil && len(head) > 0 {
			return nil, err
		}

		var a *archive
		var err error
		switch c := compressionOf(head); {
		case len(head) == 0:
			return nil, errors.New("the file is empty")
		case c != nil:
			if from, err = u.decompress(c, from); err != nil {
				return nil, err
			}
			continue
		case bytes.HasPrefix(head, []byte("PK\x03\x04")):
			a, err = u.readZip(from)
		case len(head) < block && strings.HasPrefix(readmeName, string(head[:min(len(head), len(readmeName))])):
			return nil, ErrCutOff
		default:
			a, err = readTar(from)
		}
		if err != nil {
			return nil, err
		}

		if a.formatErr == nil {
			a.formatErr = flaw
		}
		if found, err := a.enterBackup(); found || err != nil {
			return a, err
		}

		inner, err := a.inner()
		if err != nil {
			return nil, err
		}
		from = seekable(inner.open, inner.size)
		flaw = a.formatErr
	}

	return nil, errors.New("the file is packed too many times over: unpack it, and use the .tar file inside")
}

// enterBackup keeps the files in the folder that has a backup, and reports whether there is one.
func (a *archive) enterBackup() (bool, error) {
	signs := map[string]int{} // by folder: how many of the four files that every backup has are in it
	for name := range a.members {
		switch dir, base := path.Split(name); base {
		case manifestName, signatureName, sumsName, readmeName:
			signs[dir]++
		}
	}

	folder := ""
	for dir, n := range signs {
		_, signed := a.members[dir+signatureName]
		switch {
		case !signed && n < 3: // other programs have such files, too
		case folder != "":
			return false, errors.New(`the archive has several backups in it: unpack it, and pack the folder of one with "tar -cf backup.tar FOLDER"`)
		default:
			folder = dir
		}
	}

	if folder == "" {
		return false, nil
	}

	files := map[string]member{}
	for name, m := range a.members {
		if dir, base := path.Split(name); dir == folder {
			files[base] = m
		}
	}
	a.members = files
	return true, nil
}

var archiveName = regexp.MustCompile(`(?i)\.(tar|zip|t?gz|t?bz2?|t?zst|t?xz|7z)$`)

// inner returns the only archive in this one.
func (a *archive) inner() (member, error) {
	var found []member
	for name, m := range a.members {
		if archiveName.MatchString(name) && !strings.HasPrefix(path.Base(name), "._") {
			found = append(found, m)
		}
	}

	switch {
	case len(found) == 1:
		return found[0], nil
	case a.formatErr != nil:
		return member{}, a.formatErr
	case len(found) > 1:
		return member{}, fmt.Errorf("the archive has %d other archives in it: unpack it, and choose one backup", len(found))
	}

	return member{}, fmt.Errorf("this is not a backup of Keyferry: the archive has no %s with its %s", manifestName, signatureName)
}

func readTar(from *io.SectionReader) (*archive, error) {
	a := &archive{members: map[string]member{}}
	in := io.NewSectionReader(from, 0, from.Size())
	t := tar.NewReader(in)

	var gaps []*io.SectionReader // that fill the last block of each file
	var end int64                // of the last member
	for n := 0; ; n++ {
		h, err := t.Next()
		at, _ := in.Seek(0, io.SeekCurrent)
		switch {
		case err == io.EOF && at-end >= 2*block:
			a.formatErr = checkFilling(gaps, io.NewSectionReader(from, at, from.Size()-at))
			return a, nil
		case errors.Is(err, errBudget):
			return nil, err
		case n == 0 && (errors.Is(err, tar.ErrHeader) || at < block):
			return nil, errNoTar
		case err == io.EOF, errors.Is(err, io.ErrUnexpectedEOF), err == nil && h.Typeflag == tar.TypeReg && h.Size > from.Size()-at:
			a.formatErr = ErrCutOff
			return a, nil
		case errors.Is(err, tar.ErrHeader), errors.Is(err, tar.ErrFieldTooLong):
			a.formatErr = fmt.Errorf("the archive is damaged near byte %d", at)
			return a, nil
		case err != nil && !errors.Is(err, tar.ErrInsecurePath): // nothing is written under these names
			return nil, err
		case n == maxMembers:
			return nil, errTooManyMembers
		}

		size := h.Size
		if h.Typeflag != tar.TypeReg {
			size = 0 // a link has the name of a part, and never its content
		}

		end = (at + size + block - 1) / block * block
		if h.Typeflag == tar.TypeDir || h.Typeflag == tar.TypeXGlobalHeader {
			continue
		}

		gaps = append(gaps, io.NewSectionReader(from, at+size, end-at-size))
		if err := a.add(h.Name, size, func() io.Reader { return io.NewSectionReader(from, at, size) }); err != nil {
			return nil, err
		}
	}
}

// filler has the bytes that tapes, block devices and transfers append to a file.
const filler = "\x00\x1a\xff \r\n"

// checkFilling refuses data between the files of a tar and after its end, such as a second archive that other programs would read.
func checkFilling(gaps []*io.SectionReader, rest io.Reader) error {
	for _, gap := range gaps {
		if _, err := io.Copy(fillerChecker{"\x00", errors.New("the archive has other data between its files")}, gap); err != nil {
			return err
		}
	}
	_, err := io.Copy(fillerChecker{filler, errors.New("the archive has other data after its end")}, rest)
	return err
}

// fillerChecker is a writer that accepts certain bytes and fails at any other.
type fillerChecker struct {
	allowed string
	err     error
}

func (o fillerChecker) Write(b []byte) (int, error) {
	if len(trimRight(b, o.allowed)) > 0 {
		return 0, o.err
	}
	return len(b), nil
}

// trimRight is bytes.TrimRight for bytes that need not be UTF-8.
func trimRight(b []byte, set string) []byte {
	for len(b) > 0 && strings.IndexByte(set, b[len(b)-1]) >= 0 {
		b = b[:len(b)-1]
	}
	return b
}

// unpaddedSize returns the latest possible end of a zip file, from which its index is found.
func unpaddedSize(from *io.SectionReader) (int64, error) {
	const record = 22 // the last one, which may end in zeros
	buf := make([]byte, 1<<20)
	for end := from.Size(); end > 0; end -= int64(len(buf)) {
		start := max(0, end-int64(len(buf)))
		if _, err := from.ReadAt(buf[:end-start], start); err != nil {
			return 0, err
		}
		if n := len(trimRight(buf[:end-start], filler)); n > 0 {
			return min(from.Size(), start+int64(n)+record), nil
		}
	}
	return 0, nil
}

func (u *unpacker) readZip(from *io.SectionReader) (*archive, error) {
	size, err := unpaddedSize(from)
	if err != nil {
		return nil, err
	}

	index := &limitedReaderAt{from, maxIndex} // the library keeps all of it in memory
	z, err := zip.NewReader(index, size)
	switch {
	case errors.Is(err, errBudget), errors.Is(err, errTooManyMembers):
		return nil, err
	case err != nil && !errors.Is(err, zip.ErrInsecurePath):
		return nil, errors.New("the zip file is damaged, or was not copied completely: use another copy of the backup")
	case len(z.File) > maxMembers:
		return nil, errTooManyMembers
	}

	index.left = math.MaxInt64
	for i := range compressions {
		if c := &compressions[i]; c.zipMethod != 0 {
			z.RegisterDecompressor(c.zipMethod, func(in io.Reader) io.ReadCloser { return io.NopCloser(c.reader(in)) })
		}
	}

	a := &archive{members: map[string]member{}}
	for _, f := range z.File {
		switch {
		case strings.HasSuffix(f.Name, "/"), strings.HasSuffix(f.Name, `\`):
			continue
		case f.Flags&1 != 0:
			return nil, errors.New(`the zip file has a password: unpack it with "7z x FILE". ` + thenPack)
		case f.UncompressedSize64 > uint64(u.maxSize):
			return nil, errTooLarge
		}
		if err := a.add(f.Name, int64(f.UncompressedSize64), func() io.Reader { return u.openZipped(f) }); err != nil {
			return nil, err
		}
	}

	return a, nil
}

func (u *unpacker) openZipped(f *zip.File) io.Reader {
	in, err := f.Open()
	if errors.Is(err, zip.ErrAlgorithm) {
		return errorReader{errors.New(`the zip file is compressed with a method that Keyferry does not read: unpack it with "7z x FILE". ` + thenPack)}
	} else if err != nil {
		in = io.NopCloser(errorReader{err})
	}
	return &budgetReader{u, "zip", in}
}

// limitedReaderAt is a ReaderAt with a limit on the total bytes read.
type limitedReaderAt struct {
	from io.ReaderAt
	left int64
}

func (r *limitedReaderAt) ReadAt(b []byte, at int64) (int, error) {
	if r.left < math.MaxInt64 {
		if r.left -= int64(len(b)); r.left < 0 {
			return 0, errTooManyMembers
		}
	}
	return r.from.ReadAt(b, at)
}
