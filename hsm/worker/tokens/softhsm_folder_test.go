package tokens

import (
	"os"
	"path/filepath"
	"testing"
)

// testFolder has three objects, which were all searched and read.
type testFolder struct {
	tokenFolder
	t *testing.T
}

func newTestFolder(t *testing.T) *testFolder {
	f := &testFolder{tokenFolder{path: t.TempDir()}, t}
	f.write("a")
	f.write("b")
	f.write("c")

	f.look(fileChanges{})
	if f.objects == nil {
		t.Skip("the temporary directory is not on a local file system")
	}
	f.noteSearch(3)
	f.noteFullRead()
	return f
}

func (f *testFolder) look(seen fileChanges) { f.rescanAfter(fewObjects+1, seen) }

func (f *testFolder) write(object string) {
	if err := os.WriteFile(filepath.Join(f.path, object+".object"), []byte(object), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *testFolder) remove(object string) {
	if err := os.Remove(filepath.Join(f.path, object+".object")); err != nil {
		f.t.Fatal(err)
	}
}

func TestWhatChangedFilesLeaveValid(t *testing.T) {
	for _, c := range []struct {
		name             string
		written, removed []string
		seen             fileChanges
		read, searched   bool
	}{
		{name: "nothing", read: true, searched: true},
		{name: "a new object", written: []string{"d"}, read: true},
		{name: "a removed object", removed: []string{"a"}, read: true},
		{name: "one object for another", written: []string{"d"}, removed: []string{"a"}, read: true},
		{name: "a change by another program", written: []string{"a"}},
		{name: "an own change", written: []string{"a"}, seen: fileChanges{rewritten: 1}, read: true, searched: true},
		{name: "both at once", written: []string{"a", "b"}, seen: fileChanges{rewritten: 1}},
		{name: "another program removes the own object, and changes one", written: []string{"b"}, removed: []string{"a"}, seen: fileChanges{rewritten: 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newTestFolder(t)
			for _, object := range c.written {
				f.write(object)
			}
			for _, object := range c.removed {
				f.remove(object)
			}

			f.look(c.seen)
			if f.read != c.read || f.compared != c.read || f.searched != c.searched {
				t.Errorf("read: %v, compared: %v, searched: %v", f.read, f.compared, f.searched)
			}
		})
	}
}

func TestFileThatReturnsIsNotNew(t *testing.T) {
	f := newTestFolder(t)
	f.remove("a")
	f.look(fileChanges{})

	f.write("a")
	f.look(fileChanges{})
	if f.read || f.compared {
		t.Error("the object of a file that was put back counts as read")
	}
}
