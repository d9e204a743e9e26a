// This file recognizes a form that is sent again, as after a double click or a reload, and leads to the job that it has started. A form
// is the same if it has the same values, and either its job is still running or it comes from the same display of its page.

package base

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"
)

// jobStampField tells the displays of a page apart: it has the number of forms that were sent before.
const jobStampField = "job-stamp"

// A submission is a form that may start a job.
type submission struct {
	stamp string

	settled  chan struct{}   // closed once the next fields are final
	page     string          // of its job; empty if it has started none
	finished <-chan struct{} // closed at the end of the job
}

// submissions remembers the forms that have started jobs, and the latest form of each session, by a keyed digest of their values.
type submissions struct {
	key string

	mu    sync.Mutex
	count uint64
	sent  map[string]*submission
	last  map[string]*lastForm // by session
}

func newSubmissions() *submissions {
	return &submissions{key: rand.Text(), sent: map[string]*submission{}, last: map[string]*lastForm{}}
}

// stamp returns the stamp for a form that is rendered now.
func (s *submissions) stamp() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strconv.FormatUint(s.count, 10)
}

// mayStartJob reports whether the form of a request is one that submissions are kept for.
func (r Route) mayStartJob(c *Call) bool {
	sent := c.Request().PostForm
	elsewhere := slices.ContainsFunc(sent[OnField], func(node string) bool { return node != c.Member.Name() })
	return c.Via == nil && (r.startsJob || (r.Selects() && (elsewhere || sent.Has(ReviewedField))))
}

// submit returns the page of the job that this form has already started. Otherwise it registers the form, and the caller calls done after
// the handler.
func (r Route) submit(c *Call) (page string, done func()) {
	if c.Member == nil || !r.mayStartJob(c) {
		return "", func() {}
	}

	// The stamp must not stay with a form that is kept for a review or an approval, and is then sent again on purpose.
	sent := c.Request().PostForm
	own := &submission{stamp: cmp.Or(sent.Get(ReviewedField), sent.Get(jobStampField)), settled: make(chan struct{})}
	sent.Del(jobStampField)

	s := c.Console.submissions
	digest := s.digest(c)
	for {
		earlier := s.add(digest, own)
		if earlier == nil {
			c.submission = own
			return "", func() { s.release(digest, own) }
		}

		c.ExtendDeadline(UploadTime)
		<-earlier.settled
		if earlier.page != "" {
			return earlier.page, func() {}
		}
	}
}

func (s *submissions) digest(c *Call) string {
	mac := hmac.New(sha256.New, []byte(s.key))
	fmt.Fprintf(mac, "%q %q %s", c.Actor.Name, c.Request().URL.RequestURI(), c.Request().PostForm.Encode())
	return string(mac.Sum(nil))
}

// add registers a form, unless it repeats an earlier one, which add then returns.
func (s *submissions) add(digest string, own *submission) (earlier *submission) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if earlier = s.sent[digest]; earlier != nil && earlier.isRepeatedBy(own) {
		return earlier
	}
	s.sent[digest] = own
	s.count++
	return nil
}

func (s *submission) isRepeatedBy(later *submission) bool {
	switch {
	case !isClosed(s.settled):
		return true
	case s.page == "":
		return false
	}
	return !isClosed(s.finished) || (s.stamp != "" && s.stamp == later.stamp)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// release ends the request of a form. Its digest depends on its codes, so it is kept no longer after the job than a pending form is.
func (s *submissions) release(digest string, own *submission) {
	forget := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.sent[digest] == own {
			delete(s.sent, digest)
		}
	}

	if !isClosed(own.settled) {
		forget()
		close(own.settled)
		return
	}

	go func() {
		<-own.finished
		time.AfterFunc(reviewTime, forget)
	}()
}

// StartedJob notes the job that the form of this request has started, so that the same form leads to its page. See Route.StartsJob.
func (c *Call) StartedJob(page string, finished <-chan struct{}) {
	if s := c.submission; s != nil && !isClosed(s.settled) {
		s.page = page
		s.finished = finished
		close(s.settled)
	}
}
