// This file is the child's end of the connection. conn.go has the parent's.

package hsm

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// A Server answers the parent's calls in the child. No call waits for another.
type Server struct {
	Control *net.UnixConn
	Handle  func(op string, decode func(any) error) (any, error)
	Calls   func() uint64 // the PKCS#11 calls so far, which each answer carries

	serving sync.WaitGroup
	open    atomic.Int64 // links
}

// Serve accepts links until the parent closes the connection. Calls may still run then: see Wait.
func (s *Server) Serve() error {
	for {
		socket, err := s.accept()
		if isHangUp(err) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("receiving a link from the daemon: %w", err)
		}

		// A thread keeps its processor while it waits in a read or in the module. Without a free one, Go would take them away and
		// hand them back for each call, which costs more than a signature.
		if needed := int(s.open.Add(1)) + 1; needed > runtime.GOMAXPROCS(0) {
			runtime.GOMAXPROCS(needed)
		}

		s.serving.Go(func() {
			defer s.open.Add(-1)
			defer socket.Close()
			if err := s.answerAll(socket); !isHangUp(err) {
				fmt.Fprintln(os.Stderr, "a call of the daemon:", err) // the daemon logs it, and ends this process
			}
		})
	}
}

// Wait returns when all calls have ended. It is for use after Serve.
func (s *Server) Wait() { s.serving.Wait() }

// ReportProgress tells the parent that long work continues.
func (s *Server) ReportProgress() {
	s.Control.Write([]byte{0}) // the parent is gone if this fails
}

// accept receives the socket of a new link. It blocks, so the system wakes the very thread that calls the module.
func (s *Server) accept() (*os.File, error) {
	rights := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := s.Control.ReadMsgUnix(make([]byte, 1), rights)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, errors.New("it has no socket, perhaps because too many files are open")
	}

	header, data, _, err := unix.ParseOneSocketControlMessage(rights[:n])
	if err != nil {
		return nil, err
	}
	sockets, err := unix.ParseUnixRights(&unix.SocketControlMessage{Header: header, Data: data})
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(sockets[0]), "daemon"), nil
}

// isHangUp reports whether an error only says that the parent has closed a socket.
func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, unix.ECONNRESET) || errors.Is(err, unix.EPIPE)
}

// answerAll answers the calls on one link, and returns why it has ended.
func (s *Server) answerAll(socket io.ReadWriter) error {
	f := new(frame)
	defer f.wipe()
	decode := f.body
	for {
		if err := f.read(socket); err != nil {
			return err
		}

		reply, failure := s.Handle(f.Op, decode)
		if err := s.answer(socket, f, reply, failure); err != nil {
			return err
		}
	}
}

// answer sends the result of the call that f holds.
func (s *Server) answer(socket io.Writer, f *frame, reply any, failure error) error {
	h := head{Op: f.Op, Calls: s.Calls()}
	if r, ok := reply.(BytesReply); ok && frequent[h.Op] {
		defer clear(r.Bytes)
	}
	if failure != nil {
		h.Err = asError(failure)
	}

	err := f.write(socket, h, reply)
	if unsendable, ok := errors.AsType[*Error](err); ok {
		h.Err = unsendable
		return f.write(socket, h, nil)
	}
	return err
}

func asError(err error) *Error {
	if e, ok := err.(*Error); ok {
		return e
	}
	return &Error{Code: CodeOf(err), Detail: err.Error()}
}
