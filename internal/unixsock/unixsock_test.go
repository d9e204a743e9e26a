package unixsock

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestSocketLeavesOthersAlone: the node is at work when the socket is made, and starts the workers of its modules. What they make
// at that moment has the permissions that it is to have.
func TestSocketLeavesOthersAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	made, end := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(made)
		for i := 0; ; i++ {
			d := filepath.Join(dir, strconv.Itoa(i))
			if err := os.Mkdir(d, 0o700); err != nil {
				t.Error(err)
			}
			info, err := os.Stat(d)
			if err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("a directory was made with the permissions %v, %v", info.Mode(), err)
				return
			}
			select {
			case <-end:
				return
			default:
			}
		}
	}()
	for i := range 200 {
		path := filepath.Join(dir, fmt.Sprintf("socket%d", i)) // a process that another test starts has the last one open for a moment
		ln, err := Listen(path)
		if err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil || info.Mode().Perm() != 0o660 {
			t.Fatalf("the socket: %v, %v", info, err)
		}
		ln.Close()
	}
	close(end)
	<-made
}

func TestLongPath(t *testing.T) {
	path := filepath.Join(t.TempDir(), strings.Repeat("d", 120), "socket")
	if _, err := Dial(t.Context(), path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Dial before Listen: %v", err)
	}
	ln, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := Dial(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if _, err := Listen(path); err == nil || !strings.Contains(err.Error(), "another daemon") {
		t.Errorf("Listen on a socket in use: %v", err)
	}
	ln.Close()
	if ln, err = Listen(path); err != nil {
		t.Fatalf("Listen on an abandoned socket: %v", err)
	}
	ln.Close()
}
