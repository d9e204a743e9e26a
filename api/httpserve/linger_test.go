package httpserve

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/labstack/echo/v4"
)

// A request that is too large gets its whole answer, whether the client reads it before, or only after, it has sent everything.
func TestLinger(t *testing.T) {
	refusal := strings.Repeat("too large ", 1000) // more than net/http buffers
	e := echo.New()
	e.POST("/", func(c echo.Context) error {
		LimitBody(c, 1024)
		if _, err := BufferBody(c); err != nil {
			return c.String(http.StatusRequestEntityTooLarge, refusal)
		}
		return c.NoContent(http.StatusNoContent)
	})
	server := httptest.NewServer(Linger(e))
	defer server.Close()

	large := strings.Repeat("x", 32<<20)
	for name, request := range map[string]string{
		"all sent":       fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(large), large),
		"in chunks":      fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(large), large),
		"only announced": "Content-Length: 10000000000\r\n\r\n",
		"asked first":    "Content-Length: 10000000000\r\nExpect: 100-continue\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			conn, err := net.Dial("tcp", server.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()

			if _, err := io.WriteString(conn, "POST / HTTP/1.1\r\nHost: node1\r\n"+request); err != nil {
				t.Fatalf("sending: %v", err)
			}

			conn.SetReadDeadline(time.Now().Add(lingerIdle - time.Second))
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(response.Body)
			if err != nil || response.StatusCode != http.StatusRequestEntityTooLarge || string(body) != refusal {
				t.Errorf("%s with %d bytes: %v", response.Status, len(body), err)
			}
		})
	}
}
