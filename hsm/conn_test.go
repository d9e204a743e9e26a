package hsm

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

// An echo stands in for a child, in this process. It answers with the arguments of each call, but holds those that say "wait".
type echo struct {
	*conn
	server  *Server
	waiting chan struct{} // gets a value for each call that is held
	release chan struct{} // lets one of them go on
}

func newEcho(t *testing.T) *echo {
	ours, theirs, err := socketPair()
	if err != nil {
		t.Fatal(err)
	}
	defer theirs.Close()
	control, err := net.FileConn(theirs)
	if err != nil {
		t.Fatal(err)
	}

	e := &echo{conn: newConn(ours), waiting: make(chan struct{}, 1), release: make(chan struct{})}
	e.server = &Server{Control: control.(*net.UnixConn), Handle: e.handle, Calls: func() uint64 { return 0 }}
	served := make(chan error)
	go func() { served <- e.server.Serve() }()

	t.Cleanup(func() {
		e.close()
		close(e.release)
		if err := <-served; err != nil {
			t.Error(err)
		}
		e.server.Wait()
		control.Close()
	})
	return e
}

func (e *echo) handle(_ string, decode func(any) error) (any, error) {
	var args BytesReply
	err := decode(&args)
	switch string(args.Bytes) {
	case "wait":
		e.waiting <- struct{}{}
		<-e.release
	case "no message":
		return func() {}, nil
	}
	return args, err
}

// ask returns an error unless the answer is that to this call.
func (e *echo) ask(ctx context.Context, op, text string, limit time.Duration) error {
	var reply BytesReply
	err := e.roundTrip(ctx, op, BytesReply{[]byte(text)}, &reply, limit)
	if err == nil && string(reply.Bytes) != text {
		return errors.New("the answer is " + string(reply.Bytes))
	}
	return err
}

// hold returns once the child has a call that it does not answer yet.
func (e *echo) hold(ctx context.Context, op string, limit time.Duration) <-chan error {
	result := make(chan error, 1)
	go func() { result <- e.ask(ctx, op, "wait", limit) }()
	<-e.waiting
	return result
}

func TestCallsHaveTheirOwnLinks(t *testing.T) {
	e := newEcho(t)
	held := e.hold(t.Context(), OpObjects, time.Minute)
	for range 20 {
		if err := e.ask(t.Context(), OpSign, "quick", time.Minute); err != nil {
			t.Fatal(err)
		}
	}

	e.release <- struct{}{}
	if err := <-held; err != nil {
		t.Error(err)
	}
	if open := e.server.open.Load(); open != 2 {
		t.Errorf("%d links for two calls at a time", open)
	}
}

func TestLateAnswerReachesNobody(t *testing.T) {
	e := newEcho(t)
	ctx, cancel := context.WithCancel(t.Context())
	held := e.hold(ctx, OpSign, time.Minute)
	cancel()
	if err := <-held; !errors.Is(err, context.Canceled) {
		t.Errorf("the call that was given up: %v", err)
	}

	e.release <- struct{}{}
	if err := e.ask(t.Context(), OpSign, "next", time.Minute); err != nil {
		t.Errorf("the next call: %v", err)
	}
}

func TestAnswerThatCannotBeSent(t *testing.T) {
	e := newEcho(t)
	if err := e.ask(t.Context(), OpSign, "no message", time.Minute); CodeOf(err) != Internal {
		t.Errorf("the call: %v", err)
	}
	if err := e.ask(t.Context(), OpSign, "next", time.Minute); err != nil {
		t.Errorf("the next call: %v", err)
	}
}

func TestClosingFailsAllCalls(t *testing.T) {
	e := newEcho(t)
	held := e.hold(t.Context(), OpSign, time.Minute)
	e.close()
	if err := <-held; CodeOf(err) != Down {
		t.Errorf("the call in flight: %v", err)
	}
	if err := e.ask(t.Context(), OpSign, "next", time.Minute); CodeOf(err) != Down {
		t.Errorf("the next call: %v", err)
	}
}

func TestProgressMovesTheDeadline(t *testing.T) {
	t.Parallel()
	const limit = 500 * time.Millisecond
	for op, want := range map[string]error{OpObjects: nil, OpSign: errDeadline} {
		e := newEcho(t)
		held := e.hold(t.Context(), op, limit)
		for began := time.Now(); time.Since(began) < 3*limit && len(held) == 0; time.Sleep(limit / 50) {
			e.server.ReportProgress()
		}

		e.release <- struct{}{}
		if err := <-held; err != want {
			t.Errorf("%s: %v", op, err)
		}
	}
}
