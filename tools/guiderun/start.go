package guiderun

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"syscall"
	"time"
)

// A Start is a state of the machines with which scenarios begin. It is prepared once, and kept beside the program in guide-starts.
type Start struct {
	Name    string
	From    *Start       // nil for new machines
	Prepare func(*World) // leads from there to this state
	Resume  func(*World) // boots the machines of a copy, and waits until they are ready
}

// enter brings a new world into the state.
func (s *Start) enter(w *World) {
	if s == nil {
		return
	}

	dir := filepath.Join(filepath.Dir(os.Getenv(programVariable)), "guide-starts")
	w.check(os.MkdirAll(dir, 0o700))
	lock, err := os.Create(filepath.Join(dir, s.Name+".lock"))
	w.check(err)
	defer lock.Close()
	w.check(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))

	archive := filepath.Join(dir, fmt.Sprintf("%s.%.8x.tar", s.Name, sha256.Sum256([]byte(s.version(w)))))
	transcript := filepath.Join(w.dir, "seen")
	if _, err := os.Stat(archive); err == nil {
		w.check(command("tar", "-xf", archive, "-C", w.dir))
		seen, err := os.ReadFile(transcript)
		w.check(err)
		w.seen = string(seen)
	} else {
		s.From.enter(w)
		s.Prepare(w)
		w.shutDown()
		w.check(os.WriteFile(transcript, []byte(w.seen), 0o600))
		w.check(command("sh", "-ec", `rm -f "$1".*.tar; tar -cf "$1.part" --exclude etc.work -C "$2" .; mv "$1.part" "$3"`,
			"sh", filepath.Join(dir, s.Name), w.dir, archive))
	}

	lock.Close() // other scenarios need not wait while this one boots
	s.Resume(w)
}

// version changes with the program, with the file that has the Prepare of this start or an earlier one, and each hour, because
// the output of some commands depends on the age of a backup.
func (s *Start) version(w *World) string {
	if s == nil {
		program, err := os.Stat(os.Getenv(programVariable))
		w.check(err)
		return fmt.Sprint(program.Size(), program.ModTime().UnixNano(), time.Now().Unix()/3600)
	}

	prepare := reflect.ValueOf(s.Prepare).Pointer()
	file, _ := runtime.FuncForPC(prepare).FileLine(prepare)
	source, err := os.ReadFile(filepath.Base(file))
	w.check(err)
	return s.From.version(w) + string(source)
}

// shutDown stops all machines in good order, and so that none sees another one go. They boot when they are next named.
func (w *World) shutDown() {
	for _, m := range w.machines {
		if m.init != nil {
			m.Must("test ! -e /run/keyferry.pid || kill $(cat /run/keyferry.pid)")
		}
	}
	for _, m := range w.machines {
		if m.init != nil {
			m.Must("systemctl stop keyferry 2>/dev/null; systemctl stop keyferry-client")
		}
	}
	w.powerOff()
	clear(w.machines)
}
