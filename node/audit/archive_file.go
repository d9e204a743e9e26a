package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A File describes one file of an archive: a compressed export of 10,000 entries.
type File struct {
	Name   string    `json:"name"`
	First  uint64    `json:"first"`  // its first entry
	Last   uint64    `json:"last"`   // its last entry
	Before string    `json:"before"` // the hash before the first entry
	Hash   string    `json:"hash"`   // the hash of the last entry
	Oldest time.Time `json:"oldest"` // the earliest time in it
	Newest time.Time `json:"newest"` // the latest time in it
	Size   int64     `json:"size"`   // in bytes
	SHA256 string    `json:"sha256"` // of the file

	OldestUse time.Time `json:"oldest_use,omitzero"` // the earliest use of a key that it records, if that is before Oldest
}

// after reports whether all entries of the file, and all uses that they record, are later than t.
func (f File) after(t time.Time) bool {
	return f.Oldest.After(t) && (f.OldestUse.IsZero() || f.OldestUse.After(t))
}

// FileSuffix ends the name of each file of an archive.
const FileSuffix = ".jsonl.gz"

// MaxFile limits the size of a file. A usual one has less than a megabyte.
const MaxFile = 256 << 20

// maxUnpacked limits the export in it.
const maxUnpacked = 1 << 30

var fileName = regexp.MustCompile(`^\d{12,}-\d{12,}-[0-9a-f]{16}\.jsonl\.gz$`)

// nameOf returns the name of the file that ends with an entry. The hash tells apart the files of histories that have diverged.
func (a *Archive) nameOf(last uint64, hash string) string {
	return fmt.Sprintf("%012d-%012d-%.16s%s", last+1-a.perFile, last, hash, FileSuffix)
}

func digest(content []byte) string { return acts.DigestHex(content) }

// encode returns the content of the file for some entries of s. It leaves out invalid signatures, such as those of a node
// with a wrong clock: they prove nothing, and would keep the entries out of the archive.
func (a *Archive) encode(ctx context.Context, s *state.State, entries []model.Entry) ([]byte, error) {
	pik, err := a.keys.Signer()
	if err != nil {
		return nil, err
	}

	signers := newSignerList(s, signersOf(s, Signer{a.h.Name(), a.keys.NodeCertificate()}))
	p := partOf(s, entries)
	for _, e := range entries {
		if list := p.signatures[e.Seq]; list != nil {
			p.signatures[e.Seq] = slices.DeleteFunc(list, func(jws string) bool { return !signers.valid(s.Cluster.ID, jws, e) })
		}
	}

	var content bytes.Buffer
	z := gzip.NewWriter(&content)
	err = cmp.Or(writeParts(ctx, z, newHeader(s, formatOf(entries), signers.list), p.alone, a.h.Name(), pik), z.Close())
	return content.Bytes(), err
}

// errForeign is the error for a file that may be intact, but is not of this cluster as it is now.
var errForeign = errors.New("it is of another cluster, or signed under an owner that this cluster does not know")

// inspect verifies the content of a file completely.
func (a *Archive) inspect(s *state.State, content []byte) (File, error) {
	h, err := readHeader(content)
	if err != nil {
		return File{}, err
	}

	owners := a.keys.OwnersEver(s)
	owner := slices.IndexFunc(owners, func(c *x509.Certificate) bool { return bytes.Equal(c.Raw, h.Owner) })
	if h.Cluster != s.Cluster.ID || owner < 0 {
		return File{}, errForeign
	}

	text, err := unpack(content)
	if err != nil {
		return File{}, err
	}

	v, err := Verify(text, owners[owner], owners...)
	switch {
	case err != nil:
		return File{}, unpackError(err)
	case !v.Intact():
		return File{}, errors.New(v.Findings[0])
	case uint64(v.Entries) != a.perFile || v.Last%a.perFile != 0:
		return File{}, fmt.Errorf("it is an export of the entries %d to %d, not a file of an archive", v.First, v.Last)
	}

	p, err := readPart(content)
	if err != nil {
		return File{}, err
	}

	hash := p.entries[len(p.entries)-1].Hash
	f := File{Name: a.nameOf(v.Last, hash), First: v.First, Last: v.Last, Before: p.before, Hash: hash, Size: int64(len(content)), SHA256: digest(content)}
	f.Oldest, f.Newest = timeRange(p.entries)
	for _, e := range p.entries {
		if used := model.UseTime(e); f.after(used) {
			f.OldestUse = used
		}
	}
	return f, nil
}

// timeRange returns the earliest and the latest time of some entries. They need not be in order, if clocks were wrong.
func timeRange(entries []model.Entry) (oldest, newest time.Time) {
	byTime := func(a, b model.Entry) int { return a.Time.Compare(b.Time) }
	return slices.MinFunc(entries, byTime).Time, slices.MaxFunc(entries, byTime).Time
}

// readContent reads a whole file.
func readContent(from io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(from, MaxFile+1))
	if err == nil && len(content) > MaxFile {
		err = fmt.Errorf("it has more than %d MiB", MaxFile>>20)
	}
	return content, err
}

func unpack(content []byte) (io.Reader, error) {
	if len(content) == 0 {
		return nil, errors.New("it is empty")
	}
	z, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, unpackError(err)
	}
	return io.LimitReader(z, maxUnpacked), nil
}

// unpackError words an error of gzip.
func unpackError(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("it is cut off")
	case errors.Is(err, gzip.ErrHeader):
		return errors.New("it is not in the gzip format")
	}
	return fmt.Errorf("it was changed (%w)", err)
}

// Unpacked returns the export in a file as it was written. The file is compressed if it is from an archive. Otherwise, an editor may
// have changed its encoding and its line ends.
func Unpacked(file io.Reader) (io.Reader, error) {
	r := bufio.NewReader(file)
	if magic, _ := r.Peek(2); string(magic) != "\x1f\x8b" {
		return files.TextReader(r), nil
	}
	return gzip.NewReader(r)
}

func readHeader(content []byte) (*header, error) {
	text, err := unpack(content)
	if err != nil {
		return nil, err
	}
	first, err := bufio.NewReader(io.LimitReader(text, maxLine)).ReadBytes('\n')
	if err != nil && err != io.EOF {
		return nil, unpackError(err)
	}
	if l, err := decodeLine(first); err == nil && l.Header != nil {
		return l.Header, nil
	}
	return nil, errors.New("it does not begin as an audit log")
}

// readPart returns the entries and signatures in a file that was verified.
func readPart(content []byte) (part, error) {
	p := part{signatures: map[uint64][]string{}}
	text, err := unpack(content)
	if err != nil {
		return p, err
	}

	var last uint64
	for lines := json.NewDecoder(text); ; {
		var l line
		switch err := lines.Decode(&l); {
		case err != nil:
			return p, unpackError(err)
		case l.Header != nil:
			p.before = l.Header.Before
		case l.Entry != nil:
			if l.Entry.Reason != "" { // the hash does not cover these words
				l.Entry.Detail = model.Sentence(l.Entry.Reason, l.Entry.Values)
			}
			p.entries = append(p.entries, *l.Entry)
			last = l.Entry.Seq
		case l.Signature != "":
			p.signatures[last] = append(p.signatures[last], l.Signature)
		default:
			return p, nil
		}
	}
}
