// Package pending lets background tasks report whether they have work, so that tests can wait for them instead of racing them.
package pending

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Work is a set of tasks. A nil Work tracks nothing.
type Work struct {
	mu    sync.Mutex
	tasks []*Task
}

// A Task is a job or a loop. It is pending from Begin to End, except during a pause in which nothing is due.
type Task struct {
	work *Work
	name string
	due  atomic.Pointer[func() bool] // nil while it runs
}

// Begin adds a running task.
func (w *Work) Begin(name string) *Task {
	t := &Task{work: w, name: name}
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.tasks = append(w.tasks, t)
	}
	return t
}

// Pending returns the names of the tasks that run or have work due.
func (w *Work) Pending() (names []string) {
	w.mu.Lock()
	tasks := slices.Clone(w.tasks)
	w.mu.Unlock()
	for _, t := range tasks {
		// The second load catches a task that has resumed while due was running.
		if due := t.due.Load(); due == nil || (*due)() || t.due.Load() != due {
			names = append(names, t.name)
		}
	}
	return names
}

// Pause says that the task waits. Other goroutines call due, which reports whether it has a reason to continue other than its schedule.
func (t *Task) Pause(due func() bool) { t.due.Store(&due) }

// Resume ends a pause.
func (t *Task) Resume() { t.due.Store(nil) }

// End removes the task.
func (t *Task) End() {
	if w := t.work; w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.tasks = slices.DeleteFunc(w.tasks, func(o *Task) bool { return o == t })
	}
}
