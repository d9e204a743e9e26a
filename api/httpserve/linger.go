package httpserve

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/api"
)

const (
	// lingerTime bounds how long the rest of a refused request is discarded. An idle connection may stay as long.
	lingerTime = 2 * time.Minute

	// lingerIdle ends that earlier if nothing more arrives.
	lingerIdle = 5 * time.Second
)

// Linger delivers the refusal of a request whose body has not been read. Many clients read the response only after they have sent
// everything, and lose it if the connection is closed before (RFC 9112, section 9.6). So the response is sent at once, and the rest of the
// body is then discarded. HTTP/2 needs none of this, because it ends only the request's stream.
func Linger(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		small := r.ContentLength >= 0 && r.ContentLength <= api.MaxJSON // net/http discards that much
		if r.ProtoMajor != 1 || small {
			next.ServeHTTP(w, r)
			return
		}

		early := &earlyResponse{ResponseWriter: w, request: &watchedBody{ReadCloser: r.Body}}
		watched := *r
		watched.Body = early.request
		next.ServeHTTP(early, &watched)
		if early.status != 0 {
			early.sendAndLinger()
		}
	})
}

// A watchedBody knows whether it has been read to its end.
type watchedBody struct {
	io.ReadCloser
	ended atomic.Bool // a request that is passed on is read by another goroutine
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.ended.Store(true)
	}
	return n, err
}

// An earlyResponse holds back an error or a redirect that comes before the end of the request. It must be sent with its length, or a client
// that has stopped sending would wait for its end.
type earlyResponse struct {
	http.ResponseWriter
	request *watchedBody
	status  int // 0 unless the response is held back
	body    bytes.Buffer
}

// Unwrap is for http.ResponseController.
func (e *earlyResponse) Unwrap() http.ResponseWriter { return e.ResponseWriter }

func (e *earlyResponse) WriteHeader(status int) {
	if status < http.StatusMultipleChoices || e.request.ended.Load() {
		e.ResponseWriter.WriteHeader(status)
		return
	}
	e.status = status
}

func (e *earlyResponse) Write(p []byte) (int, error) {
	if e.status == 0 {
		return e.ResponseWriter.Write(p)
	}
	return e.body.Write(p)
}

// sendAndLinger sends the response, and discards the request until the client has finished, pauses, or has used up its time.
func (e *earlyResponse) sendAndLinger() {
	w := e.ResponseWriter
	w.Header().Set("Connection", "close")
	w.Header().Set("Content-Length", strconv.Itoa(e.body.Len()))
	w.WriteHeader(e.status)

	control := http.NewResponseController(w)
	if _, err := e.body.WriteTo(w); err != nil || control.Flush() != nil {
		return
	}

	buffer := make([]byte, 32<<10)
	for began := time.Now(); time.Since(began) < lingerTime; {
		if err := control.SetReadDeadline(time.Now().Add(lingerIdle)); err != nil {
			return
		}
		if _, err := e.request.Read(buffer); err != nil {
			return
		}
	}
}
