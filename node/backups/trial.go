// This file tests a destination on request, with a small file instead of a backup.

package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Trial is the result of testing a destination.
type Trial struct {
	Target  string      `json:"target"`
	Address string      `json:"address"`
	Good    bool        `json:"good"` // every step has passed
	Steps   []TrialStep `json:"steps"`
	Left    string      `json:"left,omitempty"` // the test file, if it could not be removed

	Local bool `json:"local,omitempty"` // it works, but is on the machine of the node, so its backups are lost with that

	OtherMachine bool `json:"other_machine,omitempty"` // it is local although its settings have other_machine
}

// Caveat says what a destination that has passed the test does not protect against, or returns "".
func (t Trial) Caveat() string {
	if !t.Local {
		return ""
	}

	text := "The destination " + t.Target + " is on the machine of the node, so its backups count as local, and are lost with it."
	if t.Target == builtIn {
		return text
	}
	if t.OtherMachine {
		return text + " other_machine has no effect on the file system of the node's data. Use a mounted share or another server."
	}
	return text + " Use a mounted share or another server. " +
		"If it only looks local, and is not on the file system of the node's data, define the whole destination in a [[backup]] section " +
		"on each node, and set other_machine there. The destination " + builtIn + " then gets no further backups."
}

// A TrialStep is one step in the test of a destination. If it has neither passed nor an error, it was skipped because an
// earlier one failed.
type TrialStep struct {
	Name   string `json:"name"` // such as "connect", "write", "list" or "read back"
	Passed bool   `json:"passed"`
	Error  string `json:"error,omitempty"`
}

// testable holds the operations that Test needs. A destination's Put and List use the same methods.
type testable interface {
	reach(ctx context.Context) error
	store(ctx context.Context, name string, from io.ReaderAt, size int64) error // also reads the file back
	find(ctx context.Context, prefix string) ([]entry, error)
	discard(ctx context.Context, name string) (gone bool)
}

var _ = []testable{Directory{}, new(objectStore), new(sftpServer)}

const (
	testAct      = "backup.test"
	testPrefix   = filePrefix + "test-" // so that a policy for the names of backups covers the test file
	testText     = "Keyferry wrote this file to test a destination for backups. It is not a backup, and can be deleted.\n"
	trialTimeout = 40 * time.Second // longer than the timeout for connecting, whose error has the better message
)

// Test tries the destination with this name, or each one if name is empty. Failures are in the results; an error means that
// no test was run.
func (b *Backups) Test(ctx context.Context, caller callers.Caller, name string) ([]Trial, error) {
	targets := b.all()
	if name != "" {
		t, err := b.targetNamed(name)
		if err != nil {
			return nil, err
		}
		targets = []*target{t}
	}

	var names []string
	for _, t := range targets {
		names = append(names, t.Name)
	}

	var trials []Trial
	act := acts.Act{Caller: caller, Permission: model.MayMakeBackups, Name: testAct, Object: "node/" + b.h.Name(), Detail: strings.Join(names, ", ")}
	err := b.h.Acts.DoLocally(ctx, act, func() error {
		ctx, cancel := context.WithTimeout(ctx, trialTimeout)
		defer cancel()
		trials = make([]Trial, len(targets))
		var all sync.WaitGroup
		for i, t := range targets {
			all.Go(func() {
				if trials[i] = testDestination(ctx, t.Name, t.Destination, b.h.Name()); trials[i].Good {
					trials[i].Local = b.isLocal(ctx, t)
					trials[i].OtherMachine = trials[i].Local && t.OtherMachine
					b.retryFailed(t)
				}
			})
		}
		all.Wait()
		return Failed(trials) // for the audit log
	})

	if trials != nil {
		return trials, nil
	}
	return nil, err
}

// isLocal reports whether a target is not known to be on another machine.
func (b *Backups) isLocal(ctx context.Context, t *target) bool {
	offsite := make(chan bool, 1)
	go func() { offsite <- t.offsite(ctx, b.deps.Dir, net.DefaultResolver.LookupIP) }() // a network disk may never answer
	select {
	case is := <-offsite:
		return !is
	case <-ctx.Done():
		return true
	}
}

// retryFailed repeats a failed backup or listing at once, because its cause may have been removed on the server.
func (b *Backups) retryFailed(t *target) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if t.run.Error+t.run.Unlisted != "" {
		t.requested = t.requested || t.run.Error != ""
		t.surveyed = time.Time{}
		b.wakeUp()
	}
}

// Failed returns an error that names the destinations which did not pass, if there are any.
func Failed(trials []Trial) error {
	var names []string
	for _, t := range trials {
		if !t.Good {
			names = append(names, t.Target)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("the test of %s failed", strings.Join(names, ", "))
}

// testDestination connects, writes a small file, lists it, reads it back and removes it. The file has a new name each time, since
// nothing is ever replaced. No listing takes that name for a backup, which matters because many destinations forbid deleting the file.
func testDestination(ctx context.Context, name string, dest Destination, node string) Trial {
	t := Trial{Target: name, Address: dest.String(), Steps: []TrialStep{{Name: "connect"}, {Name: "write"}, {Name: "list"}, {Name: "read back"}}}
	connect := &t.Steps[0]
	write := &t.Steps[1]
	list := &t.Steps[2]
	read := &t.Steps[3]
	if u, is := dest.(unusable); is {
		connect.end(u.err())
		return t
	}

	d, ok := dest.(testable)
	if !ok {
		connect.end(errors.New("this kind of destination cannot be tested: create a backup instead"))
		return t
	}

	connect.end(within(ctx, dest, func() error { return d.reach(ctx) }))
	if !connect.Passed {
		return t
	}

	file := testPrefix + node + "-" + strings.ToLower(rand.Text()[:8]) + ".txt"
	err := within(ctx, dest, func() error { return d.store(ctx, file, strings.NewReader(testText), int64(len(testText))) })
	unread, written := errors.AsType[readBackError](err)
	if written {
		write.end(nil)
		read.end(unread.why)
	} else {
		write.end(err)
		if write.Passed {
			read.end(nil)
		}
	}

	list.end(within(ctx, dest, func() error {
		found, listing := d.find(ctx, file)
		if listing == nil && err == nil && !slices.Contains(found, entry{file, int64(len(testText))}) {
			return errors.New("the file that was just written is not in the list, so backups would not be found: check the right to list files, and caches in between")
		}
		return listing
	}))

	stays := within(ctx, dest, func() error {
		if !d.discard(ctx, file) {
			return fs.ErrExist
		}
		return nil
	})
	if stays != nil && write.Passed {
		t.Left = file
	}
	t.Good = write.Passed && list.Passed && read.Passed
	return t
}

func (s *TrialStep) end(err error) {
	s.Passed = err == nil
	if err != nil {
		s.Error = acts.Line(err.Error())
	}
}
