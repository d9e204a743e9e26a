package files_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/testenv"
)

func check(t *testing.T, steps ...error) {
	t.Helper()
	if err := errors.Join(steps...); err != nil {
		t.Fatal(err)
	}
}

func save(path string) error {
	return files.SaveBytes(files.Output{Path: path, Mode: 0o644}, []byte("new"))
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s has %q, want %q: %v", path, got, want, err)
	}
}

func statOf(t *testing.T, path string) (s syscall.Stat_t) {
	t.Helper()
	check(t, syscall.Stat(path, &s))
	return s
}

func TestSaveNewFile(t *testing.T) {
	t.Chdir(t.TempDir())
	defer syscall.Umask(syscall.Umask(0o077))
	check(t, save("file"))
	if mode := statOf(t, "file").Mode & 0o777; mode != 0o644 {
		t.Errorf("the mode is %o", mode)
	}

	failed := errors.New("cut off")
	err := files.Save(files.Output{Path: "file"}, func(*os.File) error { return failed })
	if left, _ := os.ReadDir("."); !errors.Is(err, failed) || len(left) != 1 {
		t.Errorf("%v, with the files %v", err, left)
	}

	err = files.Save(files.Output{Path: "raced", MustBeNew: true}, func(*os.File) error { return save("raced") })
	if !errors.Is(err, fs.ErrExist) {
		t.Errorf("a file that was created meanwhile: %v", err)
	}
	wantContent(t, "file", "new")
	wantContent(t, "raced", "new")
}

func TestSaveKeepsAttributes(t *testing.T) {
	t.Chdir(t.TempDir())
	// User 1234 may read.
	acl, _ := hex.DecodeString("02000000" + "01000600ffffffff" + "02000400d2040000" + "04000000ffffffff" + "10000400ffffffff" + "20000000ffffffff")
	const access = "system.posix_acl_access"
	check(t, os.WriteFile("listed", nil, 0o600), os.WriteFile("plain", nil, 0o640), syscall.Setxattr("listed", access, acl, 0),
		syscall.Setxattr(".", "system.posix_acl_default", acl, 0))
	if os.Geteuid() == 0 {
		check(t, os.Chown("plain", 1234, 5678))
	}

	for path, want := range map[string]string{"listed": string(acl), "plain": ""} {
		old := statOf(t, path)
		check(t, save(path))
		now := statOf(t, path)
		got := make([]byte, 100)
		n, _ := syscall.Getxattr(path, access, got) // "plain" has none
		if now.Ino == old.Ino || now.Mode != old.Mode || now.Uid != old.Uid || now.Gid != old.Gid || string(got[:max(n, 0)]) != want {
			t.Errorf("%s was %+v, and is %+v with an ACL of %d bytes", path, old, now, n)
		}
	}
}

func TestSaveThroughLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, os.WriteFile("one", []byte("older and longer"), 0o600), os.Link("one", "two"), os.Symlink("two", "link"))
	check(t, save("link"))
	wantContent(t, "two", "new")
	wantContent(t, "one", "older and longer") // it may be an earlier generation
}

func TestSaveInClosedDirectory(t *testing.T) {
	if !testenv.AsNobody(t) {
		return
	}

	dir := t.TempDir()
	check(t, os.WriteFile(dir+"/file", []byte("older and longer"), 0o600), os.Chmod(dir, 0o500))
	defer os.Chmod(dir, 0o700)
	check(t, save(dir+"/file"))
	wantContent(t, dir+"/file", "new")
}

func TestSaveAndReadPipes(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, syscall.Mkfifo("fifo", 0o600))
	saved := make(chan error, 1)
	go func() { saved <- save("fifo") }()
	f, size, err := files.OpenSeekable("fifo")
	check(t, err, <-saved)
	defer f.Close()
	if got, err := io.ReadAll(io.NewSectionReader(f, 1, size)); string(got) != "ew" {
		t.Errorf("got %q, %v", got, err)
	}

	// A descriptor keeps its position, as after ">>".
	log, err := os.Create("log")
	check(t, err)
	defer log.Close()
	path := fmt.Sprint("/dev/fd/", log.Fd())
	check(t, save(path), save(path), save(os.DevNull))
	wantContent(t, "log", "newnew")

	for path, says := range map[string]string{"/dev/zero": "too large for a test", "/dev/fd/999": "is not open", ".": "is a directory"} {
		if _, err := files.Read(path, 1024, "a test"); !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%s: %v", path, err)
		}
	}
}
