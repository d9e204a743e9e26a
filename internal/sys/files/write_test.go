package files

import (
	"errors"
	"io/fs"
	"testing"
)

func TestWriteNamesItsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	err := Write("gone/a.tar", nil, 0o600)
	if !errors.Is(err, fs.ErrNotExist) || err.Error() != "create gone/a.tar: no such file or directory" {
		t.Errorf("got %v", err)
	}
}
