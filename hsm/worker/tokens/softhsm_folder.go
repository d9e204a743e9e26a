// This file lets the worker skip work on SoftHSM tokens. SoftHSM keeps a token in a folder, with one file for each object. If
// stat(2) shows that no file has changed, the worker's listing (its cache of the token's objects) is still valid, and finding that
// out costs a tenth of a search. Where the files cannot be read or trusted, no work is skipped.

package tokens

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// A tokenFolder is the state of a token's files at the last scan. Its flags say which work on the listing is still valid. The zero
// value stands for a token without files.
type tokenFolder struct {
	path    string
	stamp   stamp // of the folder itself, before its files were listed
	names   []string
	objects map[string]stamp // by file name
	others  map[string]stamp // such as the generation number, which tells SoftHSM to list the folder again
	removed []string         // the files that are gone, while their objects may still be in the listing

	searched bool // no file has changed since the last search for all objects
	compared bool // the ID and label of each known object were read after its file last changed, or are queued for that
	read     bool // each known object was read in full after its file last changed
}

// A stamp is the metadata of a file that changes with each write. The zero stamp is unknown, and equals no other.
type stamp struct {
	inode   uint64
	size    int64
	changed int64 // ctime in nanoseconds, which programs cannot set
}

func (s stamp) same(other stamp) bool { return s == other && s != stamp{} }

// folderOf finds a token among the files of its module. SoftHSM names the folder with a UUID that ends with the serial number.
func folderOf(files, serial string) tokenFolder {
	entries, _ := os.ReadDir(files)
	var found []string
	for _, e := range entries {
		if serial != "" && strings.HasSuffix(strings.ReplaceAll(e.Name(), "-", ""), serial) {
			found = append(found, filepath.Join(files, e.Name()))
		}
	}
	if len(found) != 1 {
		return tokenFolder{}
	}
	return tokenFolder{path: found[0]}
}

// fileChanges counts the files of objects that were rewritten or removed.
type fileChanges struct{ rewritten, removed int }

// rescan reads the stamps again, and clears the flags that no longer hold. known is the number of objects in the listing. For a
// small token it clears all flags, because asking the module costs little.
func (f *tokenFolder) rescan(known int) { f.rescanAfter(known, fileChanges{}) }

// rescanAfter is rescan for a caller that has seen some objects change since the last one, and will read those again. A file does not
// say which object it holds. But if no more files have changed than those objects, all other objects are as they were.
func (f *tokenFolder) rescanAfter(known int, seen fileChanges) {
	was := *f
	if f.path == "" || known <= fewObjects || f.scanSettled(was.objects) != nil {
		f.forget()
		return
	}

	changes := f.changesSince(was.objects)
	explained := changes.rewritten == 0 || changes == seen
	valid := explained && !f.hasReturnedFile()
	f.compared = was.compared && valid
	f.read = was.read && valid

	sameFiles := changes.removed == 0 && len(f.objects) == len(was.objects)
	f.searched = was.searched && valid && sameFiles && maps.EqualFunc(was.others, f.others, stamp.same)
}

// changesSince compares the files of objects with earlier stamps, and notes the names of those that are gone.
func (f *tokenFolder) changesSince(was map[string]stamp) (changes fileChanges) {
	for name, before := range was {
		switch now, there := f.objects[name]; {
		case !there:
			changes.removed++
			f.removed = append(f.removed, name)
		case !before.same(now):
			changes.rewritten++
		}
	}
	return changes
}

// hasReturnedFile reports whether a removed file is back before a search has shown that its object is gone. It would pass for a new
// file, although the listing has its object with earlier attributes.
func (f *tokenFolder) hasReturnedFile() bool {
	return slices.ContainsFunc(f.removed, func(name string) bool { _, back := f.objects[name]; return back })
}

// nothingNew reports whether no object was added or removed since a search that found n objects. It reads only the folder's stamp,
// instead of thousands. n must match the number of files: if the search missed a file, its object can appear without a change to
// the folder.
func (f *tokenFolder) nothingNew(n int) bool {
	return f.searched && n == len(f.objects) && f.stamp.same(stampOf(unix.AT_FDCWD, f.path, fileClock()))
}

// noteSearch records that a search after rescan has found n objects, before any of them is read. A file that was created in between
// gets its stamp now, or a later change to its object would look like a new file.
func (f *tokenFolder) noteSearch(n int) {
	f.searched = f.objects != nil && f.stamp.same(stampOf(unix.AT_FDCWD, f.path, fileClock()))
	if f.objects != nil && !f.searched {
		f.rescan(n)
	}

	switch {
	case n > len(f.objects):
		f.forget()
	case n == len(f.objects) && f.searched:
		f.removed = nil
	}
}

// noteComparison records that the IDs and labels of all objects are about to be read.
func (f *tokenFolder) noteComparison() { f.compared = f.objects != nil }

// noteFullRead records that all objects are about to be read in full.
func (f *tokenFolder) noteFullRead() {
	f.compared = f.objects != nil
	f.read = f.objects != nil
	f.removed = nil
}

func (f *tokenFolder) forget() { *f = tokenFolder{path: f.path} }

// scanSettled reads the stamps, and does so once more if a program has written to a new object meanwhile. That program has usually
// finished by then, and a search that begins too early has to be repeated.
func (f *tokenFolder) scanSettled(was map[string]stamp) error {
	if err := f.scan(); err != nil {
		return err
	}

	now := fileClock()
	settled := f.stamp.same(stampOf(unix.AT_FDCWD, f.path, now))
	for name, s := range f.objects {
		if _, old := was[name]; !old && settled {
			settled = s.same(stampOf(unix.AT_FDCWD, filepath.Join(f.path, name), now))
		}
	}

	if settled {
		return nil
	}
	return f.scan()
}

func (f *tokenFolder) scan() error {
	dir, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer dir.Close()

	fd := int(dir.Fd())
	if !isLocalFS(fd) {
		return unix.EREMOTE
	}

	now := fileClock()
	before := f.stamp
	if f.stamp = stampOf(fd, ".", now); !f.stamp.same(before) {
		if f.names, err = dir.Readdirnames(0); err != nil {
			return err
		}
		f.names = slices.DeleteFunc(f.names, func(name string) bool { return strings.HasSuffix(name, ".lock") })
	}

	f.objects = make(map[string]stamp, len(f.names))
	f.others = map[string]stamp{}
	for _, name := range f.names {
		if isObjectFile(name) {
			f.objects[name] = stampOf(fd, name, now)
		} else {
			f.others[name] = stampOf(fd, name, now)
		}
	}
	return nil
}

// isLocalFS reports whether only this kernel writes to a file system. Others, such as NFS, show old stamps for a while.
func isLocalFS(fd int) bool {
	var fs unix.Statfs_t
	if unix.Fstatfs(fd, &fs) != nil {
		return false
	}
	switch uint32(fs.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
		return true
	}
	return false
}

// longestTick is the coarsest resolution of file timestamps.
const longestTick = 10 * time.Millisecond

// fileClock reads the clock for file timestamps, in nanoseconds. If that fails, all files seem to be from the future and get no stamp.
func fileClock() int64 {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &now)
	return now.Nano()
}

// stampOf returns the stamp of a file; now is an earlier result of fileClock. A second write within one tick of that clock may
// leave the stamp unchanged. So stampOf waits for the next tick, and returns the zero stamp for a file that is written again and
// again.
func stampOf(dir int, name string, now int64) stamp {
	for range longestTick/time.Millisecond + 2 {
		var file unix.Stat_t
		if unix.Fstatat(dir, name, &file, 0) != nil {
			break
		}

		changed := file.Ctim.Nano()
		if file.Ctim.Nsec == 0 && now-changed < int64(time.Second) { // some file systems count whole seconds
			break
		}
		if changed < now {
			return stamp{file.Ino, file.Size, changed}
		}
		if changed > fileClock()+int64(longestTick) { // the clock was set back
			break
		}
		time.Sleep(time.Millisecond)
		now = fileClock()
	}

	return stamp{}
}
