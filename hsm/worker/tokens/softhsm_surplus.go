// This file detects objects that SoftHSM overlooks, by counting its files. SoftHSM unlocks the file of an object before it has
// written the last buffer. A process that reads a file of more than 4 KB just then treats the object as damaged, and does not read
// it again until it changes. Only a new process finds it, so the worker tells the daemon if there are more files than objects for
// some time.

package tokens

import (
	"os"
	"strings"
	"time"
)

// A fileSurplus tracks how many more object files a token has than a search finds objects.
type fileSurplus struct {
	files, found int
	due          time.Time // when these numbers will have lasted longer than any write; zero if there is nothing to report
	reported     int       // the surplus that was already reported: files that a crash has left are reported only once
}

// record notes the number of files, and of the objects that a search has found.
func (s *fileSurplus) record(files, found int, now time.Time) {
	s.reported = max(0, min(s.reported, files-found))
	switch {
	case files-found <= s.reported:
		s.due = time.Time{}
	case files != s.files || found != s.found || s.due.IsZero():
		s.due = now.Add(settleTime)
	}
	s.files = files
	s.found = found
}

// confirmed reports whether a listing that started at began has seen a surplus that lasted long enough. It reports each only once.
func (s *fileSurplus) confirmed(began time.Time) bool {
	if s.due.IsZero() || began.Before(s.due) {
		return false
	}
	s.due = time.Time{}
	s.reported = s.files - s.found
	return true
}

// count returns the number of files with objects; zero if it is not known.
func (f *tokenFolder) count() (n int) {
	if f.path == "" || f.objects != nil {
		return len(f.objects)
	}
	entries, _ := os.ReadDir(f.path)
	for _, e := range entries {
		if isObjectFile(e.Name()) {
			n++
		}
	}
	return n
}

func isObjectFile(name string) bool {
	return strings.HasSuffix(name, ".object") && name != "token.object"
}
