// This file gives the second click of a double click the answer to the first. A browser gives up the first request then, so a form is
// carried out to its end regardless. A form that has started a job leads to that job instead: see forward_repeated.go.

package base

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"mime"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httpserve"
)

const (
	doubleClick = 500 * time.Millisecond // the longest time between its clicks
	answerTime  = 5 * time.Second        // for which an answer is kept; it can hold a secret
	maxAnswer   = 1 << 20                // bytes of an answer that is kept
)

// A lastForm is the latest form of a session.
type lastForm struct {
	digest string
	began  time.Time
	pages  int // sent to the session since; guarded by submissions.mu

	ended   chan struct{} // closed once the next fields are final
	answer  *keptAnswer   // nil if it cannot be given again
	givenUp bool          // the browser has not waited for the answer
}

// isRepeatedBy reports whether a form comes from the same display of its page as this one. The first page after a form is its answer,
// which may still have been on its way at the second click.
func (f *lastForm) isRepeatedBy(later *lastForm) bool {
	switch {
	case f.digest != later.digest:
		return false
	case !isClosed(f.ended):
		return true
	case f.answer == nil || f.pages > 1:
		return false
	}
	return f.givenUp || later.began.Sub(f.began) < doubleClick
}

// BufferForm reads the body of a small form into memory.
func (c *Call) BufferForm() (err error) {
	c.body, err = httpserve.BufferBody(c)
	return err
}

// mayBeDoubleClick reports whether a person who is logged in has sent this request from a page. Scripts mean each request that they send.
func (c *Call) mayBeDoubleClick() bool {
	r := c.Request()
	loggedIn := c.Session != nil && c.Actor.Kind != ""
	return loggedIn && c.needs != Public && r.URL.Path != "/logout" && r.Header.Get("Sec-Fetch-Mode") == "navigate"
}

// AnswerOnce calls handle for the form that BufferForm has read, unless it repeats the session's latest form. It then gets the same answer.
func (c *Call) AnswerOnce(handle func() error) error {
	if !c.mayBeDoubleClick() {
		return handle()
	}

	s := c.Console.submissions
	session := c.Session.ID()
	own := &lastForm{digest: s.bodyDigest(c), began: time.Now(), ended: make(chan struct{})}
	for {
		earlier := s.begin(session, own)
		if earlier == nil {
			defer s.end(session, own)
			c.carryOut(own, handle)
			return nil
		}

		c.ExtendDeadline(UploadTime)
		<-earlier.ended
		if earlier.answer != nil {
			return earlier.answer.send(c)
		}
	}
}

// bodyDigest identifies a form by its address and its body, without the boundary of its parts, which is new each time.
func (s *submissions) bodyDigest(c *Call) string {
	body := c.body
	if _, params, _ := mime.ParseMediaType(c.Request().Header.Get("Content-Type")); params["boundary"] != "" {
		body = bytes.ReplaceAll(body, []byte(params["boundary"]), nil)
	}

	mac := hmac.New(sha256.New, []byte(s.key))
	fmt.Fprintf(mac, "%q %s", c.Request().URL.RequestURI(), body)
	return string(mac.Sum(nil))
}

// begin makes a form the latest of its session, unless it repeats that one, which begin then returns.
func (s *submissions) begin(session string, own *lastForm) (earlier *lastForm) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if earlier = s.last[session]; earlier != nil && earlier.isRepeatedBy(own) {
		return earlier
	}
	s.last[session] = own
	return nil
}

// end passes the answer to the repetitions that wait for it, and forgets it soon.
func (s *submissions) end(session string, own *lastForm) {
	close(own.ended)
	time.AfterFunc(answerTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.last[session] == own {
			delete(s.last, session)
		}
	})
}

// countPage notes that the person is sent a page.
func (c *Call) countPage() {
	if c.Session == nil || authn.IsBackground(c.Request()) {
		return
	}

	s := c.Console.submissions
	s.mu.Lock()
	defer s.mu.Unlock()
	if f := s.last[c.Session.ID()]; f != nil {
		f.pages++
	}
}

// carryOut handles a form to its end, and keeps the answer. A request that was given up ends early only if the server stops.
func (c *Call) carryOut(own *lastForm, handle func() error) {
	request, running := c.Request().Context(), c.Console.Running
	ctx, cancel := context.WithCancel(context.WithoutCancel(request))
	defer cancel()
	stop := context.AfterFunc(request, func() {
		select {
		case <-running.Done():
			cancel()
		case <-ctx.Done():
		}
	})
	defer stop()
	c.SetRequest(c.Request().WithContext(ctx))

	recorder := &answerRecorder{ResponseWriter: c.Response().Writer}
	c.Response().Writer = recorder
	defer func() { c.Response().Writer = recorder.ResponseWriter }()

	// An error is answered here, because a review or a request for approval is one.
	if err := handle(); err != nil {
		c.Error(err)
	}
	own.answer = recorder.kept
	own.givenUp = request.Err() != nil
}

// A keptAnswer is a response as it was sent.
type keptAnswer struct {
	status int
	header http.Header
	body   []byte
}

func (a *keptAnswer) send(c *Call) error {
	for name, values := range a.header.Clone() {
		c.Response().Header()[name] = values
	}
	c.Response().WriteHeader(a.status)
	_, err := c.Response().Write(a.body)
	return err
}

// An answerRecorder copies a response, unless that is a download or large.
type answerRecorder struct {
	http.ResponseWriter
	kept *keptAnswer
}

func (r *answerRecorder) WriteHeader(status int) {
	if r.Header().Get("Content-Disposition") == "" {
		r.kept = &keptAnswer{status: status, header: r.Header().Clone()}
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *answerRecorder) Write(b []byte) (int, error) {
	if r.kept != nil && len(r.kept.body)+len(b) <= maxAnswer {
		r.kept.body = append(r.kept.body, b...)
	} else {
		r.kept = nil
	}
	return r.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (r *answerRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
