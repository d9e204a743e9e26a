package files

import (
	"errors"
	"io/fs"
	"os"
	"testing"
)

func TestWriteNamesItsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	err := Write("gone/a.tar", nil, 0o600)
	if !errors.Is(err, fs.ErrNotExist) || err.Error() != "create gone/a.tar: no such file or directory" {
		t.Errorf("got %v", err)
	}
	for want, fill := range map[string]func(*os.File) error{
		"sync a.tar: file already closed":          (*os.File).Close,
		"replace a.tar: no such file or directory": func(f *os.File) error { return os.Remove(f.Name()) },
	} {
		if err := Replace("a.tar", fill); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
