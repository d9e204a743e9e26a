package acl

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func create(t *testing.T) *os.File {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(hsmtest.InMemory(t), "secret"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestReaders(t *testing.T) {
	f := create(t)
	if err := Set(f, Readers([]int{12345}, []int{54321})); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(hsmtest.Tool(t, "getfacl"), "--omit-header", "--numeric", f.Name()).Output()
	const want = "user::r-- user:12345:r-- group::--- group:54321:r-- mask::r-- other::---"
	if got := strings.Join(strings.Fields(string(out)), " "); err != nil || got != want {
		t.Errorf("getfacl prints %q, %v", got, err)
	}
}

func TestPrivate(t *testing.T) {
	us := fmt.Sprintf("u:%d:r", os.Getuid())
	for list, want := range map[string]bool{
		"u::rw,g::-,o::-":                     true,
		"u::r,g::r,o::-":                      false,
		"u::r,g::-,o::r":                      false,
		"u::r,g::-,o::-," + us:                true, // a credential of systemd
		"u::r,g::r,o::-," + us:                false,
		"u::r,g::-,o::r," + us:                false,
		"u::r,g::-,o::-,u:12345:r," + us:      false,
		"u::r,g::-,o::-,g:12345:r," + us:      false,
		"u::r,g::-,o::-,u:12345:r,m::-," + us: true, // after chmod 400
	} {
		f := create(t)
		if out, err := exec.Command(hsmtest.Tool(t, "setfacl"), "--set", list, f.Name()).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		info, err := f.Stat()
		if err != nil {
			t.Fatal(err)
		}
		if got := Private(f, info.Mode()); got != want {
			t.Errorf("%s (%v): private is %t", list, info.Mode(), got)
		}
	}
}
