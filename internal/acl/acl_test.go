package acl

import (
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
