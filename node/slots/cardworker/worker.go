package cardworker

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/proc"
	"golang.org/x/sys/unix"
)

// Main runs the worker, which handles one request.
func Main() error {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP) // the daemon ends it, by closing the pipe
	if err := proc.Harden(); err != nil {
		return err
	}

	hsm.LockMemory() // the daemon has the same limit, and warns
	f := os.NewFile(pipeFD, "daemon")
	pipe, err := net.FileConn(f)
	if err != nil {
		return fmt.Errorf("this command is for the daemon to start: %w", err)
	}
	defer f.Close()

	unix.CloseOnExec(pipeFD)
	go exitWithDaemon()
	in := bufio.NewReader(pipe)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return err
	}

	w := worker{in: in, out: json.NewEncoder(pipe)}
	if err := json.Unmarshal(line, &w.workerRequest); err != nil {
		return err
	}
	if err := reader.Confine(w.Readers); err != nil {
		return w.send(reply{}, err)
	}
	if w.library, err = reader.Load(w.Module); err != nil {
		return w.send(reply{}, err)
	}
	defer w.library.Close()
	return w.send(w.work())
}

// exitWithDaemon ends a worker that hangs after its daemon was killed.
func exitWithDaemon() {
	for {
		if _, err := unix.Poll([]unix.PollFd{{Fd: pipeFD, Events: unix.POLLRDHUP}}, -1); err != unix.EINTR {
			break
		}
	}
	time.Sleep(exitTimeout)
	os.Exit(1)
}

type worker struct {
	workerRequest
	in      io.Reader
	out     *json.Encoder
	library *reader.Reader
}

func (w *worker) send(r reply, err error) error {
	if err != nil {
		r = reply{Error: &reader.Error{Code: reader.CodeOf(err), Message: err.Error()}}
	}
	return w.out.Encode(r)
}

func (w *worker) work() (reply, error) {
	if w.Do == doReaders {
		names, err := w.library.Connected()
		return reply{Readers: names}, err
	}

	cards, err := w.library.Inserted(w.Readers...)
	cards = slices.DeleteFunc(cards, func(c reader.Card) bool {
		return slices.ContainsFunc(w.Hidden, func(serial string) bool { return IsToken(c, serial) })
	})
	if err != nil || w.Do == doList {
		return reply{Cards: cards}, err
	}

	c, key, err := find(cards, w.Card)
	if err != nil {
		return reply{}, err
	}
	if err := w.send(reply{Cards: []reader.Card{c}}, nil); err != nil {
		return reply{}, err
	}

	var pins [2][]byte
	for i := range pins {
		if pins[i], err = readPIN(w.in); err != nil {
			return reply{}, err
		}
		defer clear(pins[i])
	}

	if w.Do == doChange {
		return reply{}, w.library.ChangePIN(c, pins[0], pins[1])
	}
	return w.answer(c, key, pins[0])
}

// find refuses to choose between tokens with the same key, because each may have another PIN.
func find(cards []reader.Card, id []byte) (c reader.Card, key reader.Key, err error) {
	found := 0
	for _, candidate := range cards {
		if k, ok := candidate.Key(id); ok || (len(id) > 0 && slices.Equal(ID(candidate), id)) {
			c = candidate
			key = k
			found++
		}
	}

	switch {
	case found == 0:
		err = reader.Errorf(reader.NoCard, "no PIN was tried: the chosen card is in no reader of this node. Insert it and try again")
	case found > 1:
		err = reader.Errorf(reader.Ambiguous, "no PIN was tried: %d cards have the same key or serial number. Leave only one of them inserted", found)
	}
	return c, key, err
}

func (w *worker) answer(c reader.Card, key reader.Key, pin []byte) (r reply, err error) {
	asked, err := card.ParseRequest([]byte(w.Request))
	if err != nil {
		return r, err
	}
	r.Answer, err = w.library.Answer(c, key, pin, asked, func() {
		_ = w.send(reply{Working: true}, nil) // if the pipe is broken, the last reply fails too
	})
	return r, err
}
