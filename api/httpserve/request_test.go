package httpserve

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/labstack/echo/v4"
)

func TestOriginOf(t *testing.T) {
	for address, want := range map[string]string{
		"https://Node1.example:443/": "https://node1.example",
		"https://node1:8443":         "https://node1:8443",
		"https://[::1]:443":          "https://[::1]",
	} {
		if got := originOf(address); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}

// An incomplete body is refused after a while. A complete one leaves its handler unlimited time.
func TestSlowForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var began time.Time
		e := echo.New()
		served := make(chan error, 1)
		h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, err := BufferBody(e.NewContext(r, w))
			if err == nil {
				time.Sleep(10 * BodyTimeout)
				err = r.Context().Err()
			}
			if err != nil {
				w.WriteHeader(httperr.Classify(err).Status)
				io.WriteString(w, httperr.Classify(err).Message)
			}
			served <- err
		})

		client, server := net.Pipe()
		site := &http.Server{Handler: h, ReadTimeout: TransferTimeout}
		go site.Serve(&oneConn{conn: server, done: t.Context().Done()})

		answers := bufio.NewReader(client)
		ask := func(body string) *http.Response {
			go io.WriteString(client, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 6\r\n\r\n"+body)
			r, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			return r
		}

		if r := ask("label="); r.StatusCode != http.StatusOK || <-served != nil {
			t.Errorf("a whole form: %s", r.Status)
		}

		began = time.Now()
		r := ask("lab")
		if b, _ := io.ReadAll(r.Body); r.StatusCode != http.StatusRequestTimeout || time.Since(began) != BodyTimeout || !strings.Contains(string(b), "within 20 s") {
			t.Errorf("a slow form after %v: %s %s", time.Since(began), r.Status, b)
		}
		client.Close()
		time.Sleep(time.Second) // in virtual time: the server lingers after an unread body
	})
}

// oneConn is a listener that accepts one connection.
type oneConn struct {
	conn net.Conn
	done <-chan struct{}
}

func (l *oneConn) Accept() (net.Conn, error) {
	if c := l.conn; c != nil {
		l.conn = nil
		return c, nil
	}
	<-l.done
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error   { return nil }
func (l *oneConn) Addr() net.Addr { return &net.TCPAddr{} }
