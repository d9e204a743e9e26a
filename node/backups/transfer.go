// This file watches uploads and downloads for stalls, and compares a stored file with its original.

package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// stallTimeout limits the time in which a transfer makes no progress. Tests shorten it.
var stallTimeout = 5 * time.Minute

// withStallTimeout returns a context that is canceled if moved is not called for stallTimeout.
func withStallTimeout(ctx context.Context) (_ context.Context, moved, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	timeout := stallTimeout
	t := time.AfterFunc(timeout, func() {
		cancel(fmt.Errorf("nothing has moved for %s: check the network and the server", timeout))
	})
	return ctx, func() { t.Reset(timeout) }, func() { t.Stop(); cancel(nil) }
}

// A uploadReader reads a file for an upload, and reports progress.
type uploadReader struct {
	*io.SectionReader
	moved func()
}

func (s uploadReader) Read(b []byte) (int, error) {
	s.moved()
	return s.SectionReader.Read(b)
}

func (s uploadReader) ReadAt(b []byte, at int64) (int, error) {
	s.moved()
	return s.SectionReader.ReadAt(b, at)
}

// A downloadReader reads a download, reports progress, and explains errors.
type downloadReader struct {
	in    io.Reader
	moved func()
	cause func(error) error
	end   func()
}

func (r downloadReader) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	r.moved()
	if err != nil && err != io.EOF {
		err = r.cause(err)
	}
	return n, err
}

func (r downloadReader) Close() error {
	r.end()
	return nil
}

// readBackError is the error for a file that was written, and could not be read back unchanged.
type readBackError struct{ why error }

func (e readBackError) Error() string {
	return "the file was written and is not good there: " + e.why.Error()
}
func (e readBackError) Unwrap() error { return e.why }

// readBack compares a stored file with the original, byte by byte.
func readBack(stored io.Reader, original io.ReaderAt, size int64) error {
	const advice = "check the disks of the destination, and whether another program changes files there"
	got := make([]byte, 256<<10)
	want := make([]byte, 256<<10)
	for at := int64(0); ; {
		n, err := stored.Read(got)
		expected := want[:min(int64(n), size-at)]
		if _, err := original.ReadAt(expected, at); err != nil && !errors.Is(err, io.EOF) {
			return err
		}

		at += int64(n)
		switch {
		case !bytes.Equal(got[:n], expected):
			return readBackError{errors.New("it was changed: " + advice)}
		case err == io.EOF && at == size:
			return nil
		case err == io.EOF:
			return readBackError{fmt.Errorf("it has %d bytes instead of %d: %s", at, size, advice)}
		case err != nil:
			return readBackError{err}
		}
	}
}
