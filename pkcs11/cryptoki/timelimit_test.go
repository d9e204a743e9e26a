package cryptoki

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestTimeLimit ends a limit in each way, with and without somebody who waits for it.
func TestTimeLimit(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(l *timeLimit, cancelParent func())
		want error
	}{
		"the deadline": {func(*timeLimit, func()) { time.Sleep(time.Minute + 1) }, context.DeadlineExceeded},
		"its end":      {func(l *timeLimit, _ func()) { l.end() }, context.Canceled},
		"its parent":   {func(_ *timeLimit, cancelParent func()) { cancelParent() }, context.Canceled},
	} {
		for _, awaited := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				parent, cancel := context.WithCancel(t.Context())
				defer cancel()
				l := &timeLimit{Context: parent, deadline: time.Now().Add(time.Minute)}
				if awaited {
					l.Done()
				}
				if err := l.Err(); err != nil {
					t.Errorf("before %s: %v", name, err)
				}

				c.end(l, cancel)
				if err := l.Err(); err != c.want {
					t.Errorf("after %s: %v", name, err)
				}
				select {
				case <-l.Done():
				default:
					t.Errorf("it is not done after %s", name)
				}
			})
		}
	}
}
