package hsm

import (
	"errors"
	"os"
	"time"
)

// Reading thousands of objects across a network can take longer than any deadline. So a child reports its progress, and counts as
// hung only once that ends.

// Progressed returns when the module last reported progress with many objects, or the zero time. It does not block.
func (m *Module) Progressed() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.up == nil {
		return time.Time{}
	}
	return m.up.conn.progressed()
}

func (c *conn) progressed() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.progress
}

// Read reads a part of the answer. It moves the deadline for as long as the child makes progress.
func (l *link) Read(p []byte) (int, error) {
	for {
		n, err := l.stream.Read(p)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}

		later := l.conn.progressed().Add(l.patience)
		if !later.After(time.Now()) {
			return n, err
		}
		l.socket.SetReadDeadline(later)
	}
}
