package support

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/keyferry/keyferry/internal/files"
)

// maxLog limits the bytes of each log in a bundle. That is several thousand lines.
const maxLog = 1 << 20

// A Log keeps the last lines that were written to it. The zero value is ready to use.
type Log struct {
	mu   sync.Mutex
	text []byte
}

func (l *Log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, b...)
	if len(l.text) > maxLog+maxLog/4 { // not at each line, since it copies
		l.text = append(l.text[:0], lastLines(l.text)...)
	}
	return len(b), nil
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(lastLines(l.text))
}

// lastLines returns at most maxLog bytes. It never starts within a line, which a Filter would not recognize.
func lastLines(text []byte) []byte {
	if len(text) <= maxLog {
		return text
	}
	_, lines, _ := bytes.Cut(text[len(text)-maxLog-1:], []byte("\n"))
	return lines
}

// Tail returns the last lines of a log file.
func Tail(path string) (string, error) {
	f, size, err := files.OpenSeekable(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	text, err := io.ReadAll(io.NewSectionReader(f, max(0, size-maxLog-1), maxLog+1))
	switch {
	case err != nil:
		return "", err
	case !bytes.Contains(text, []byte(" level=")) && !bytes.Contains(text, []byte("keyferry: ")): // it could be any file, even a key
		return "", fmt.Errorf("%s contains no lines of the daemon's log; if it is compressed, unpack it first", path)
	}
	return string(lastLines(text)), nil
}
