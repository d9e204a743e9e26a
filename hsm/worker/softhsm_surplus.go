package worker

import (
	"os"
	"strings"
	"time"
)

// SoftHSM unlocks the file of an object before it has written the last buffer. A process that reads a file of more than 4 KB just
// then treats the object as damaged, and does not read it again until it changes. Only a new process finds it.

// A fileSurplus tracks the files of a token for which a search finds no object.
type fileSurplus struct {
	files, found int
	due          time.Time // when these numbers have lasted longer than any write; zero if there is nothing to report
	reported     int       // files that stay, such as those that a crash has left, are reported once
}

func (s *fileSurplus) record(files, found int, now time.Time) {
	s.reported = max(0, min(s.reported, files-found))
	switch {
	case files-found <= s.reported:
		s.due = time.Time{}
	case files != s.files || found != s.found || s.due.IsZero():
		s.due = now.Add(settleTime)
	}
	s.files, s.found = files, found
}

// confirmed reports, once, that a listing which started at began has confirmed a surplus.
func (s *fileSurplus) confirmed(began time.Time) bool {
	if s.due.IsZero() || began.Before(s.due) {
		return false
	}
	s.due, s.reported = time.Time{}, s.files-s.found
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
