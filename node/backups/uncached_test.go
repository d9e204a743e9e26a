package backups

import (
	"bytes"
	"io"
	"testing"

	"github.com/keyferry/keyferry/internal/testenv"
	"golang.org/x/sys/unix"
)

// TestReadBackReachesTheDisk counts what the kernel fetches from the disk. That stands in for an NFS server: the client of NFS
// keeps written files in the same page cache.
func TestReadBackReachesTheDisk(t *testing.T) {
	fetched := func() int64 {
		var u unix.Rusage
		if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return u.Inblock * 512
	}

	d := Directory{Path: testenv.OnDisk(t)}
	var disk unix.Statfs_t
	if err := unix.Statfs(d.Path, &disk); err != nil || (disk.Type != unix.EXT4_SUPER_MAGIC && disk.Type != unix.XFS_SUPER_MAGIC) {
		t.Skipf("the temporary directory is not on ext4 or XFS, whose reads can be counted (%v)", err)
	}

	_, m := fixture(t)
	b := bytes.Repeat([]byte("backup\n"), 300_000)
	before := fetched()
	size := int64(len(b))
	if err := d.Put(bytes.NewReader(b), size, m); err != nil {
		t.Fatal(err)
	}
	if got := fetched() - before; got < size/2 {
		t.Errorf("reading back has fetched %d of %d bytes", got, size)
	}

	before = fetched()
	in, err := d.Open(m.FileName())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()

	if _, err := io.Copy(io.Discard, in); err != nil || fetched()-before < size/2 {
		t.Errorf("Open has fetched %d of %d bytes, %v", fetched()-before, size, err)
	}
}
