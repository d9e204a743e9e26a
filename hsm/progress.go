package hsm

import (
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// Reading thousands of objects across a network can take longer than any deadline. So a child reports its progress, and counts as
// hung only once that ends.

const opProgress = "progress"

// ReportProgress tells the parent that long work continues. conn is that of Serve, and must not interleave concurrent writes.
func ReportProgress(conn io.Writer) {
	_ = writeFrame(conn, new(sync.Mutex), head{Op: opProgress}, nil) // the parent is gone if this fails
}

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

// deadline closes the connection once limit has passed without a report of progress. Closing also ends a write to a frozen child. Progress
// does not extend the limit of frequent operations. stop cancels the deadline, and reports whether it did so in time.
func (c *conn) deadline(op string, limit time.Duration) (stop func() bool) {
	var over atomic.Bool
	timer := time.AfterFunc(limit, func() {
		for !frequent[op] && !over.Load() && time.Since(c.progressed()) < limit { // signatures wait for no listing
			time.Sleep(time.Until(c.progressed().Add(limit)))
		}
		if !over.Swap(true) {
			c.rw.Close()
		}
	})
	return func() bool {
		timer.Stop()
		return !over.Swap(true)
	}
}
