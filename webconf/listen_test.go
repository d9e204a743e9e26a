package webconf

import (
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api/authn"
)

// TestCrowd: whoever opens more connections than there may be loses their own, and nobody else's.
func TestCrowd(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	const most = 5
	c := newCrowd(ln, most)
	enter := func(from string) (client, server net.Conn) {
		t.Helper()
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		client, err := d.DialContext(t.Context(), "tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		if server, err = c.Accept(); err != nil {
			t.Fatal(err)
		}
		return client, server
	}
	person, served := enter("127.0.0.2")
	var crowd []net.Conn
	for range 3 * most {
		client, _ := enter("127.0.0.3")
		crowd = append(crowd, client)
	}
	other, _ := enter("127.0.0.4")
	if c.all != most {
		t.Errorf("%d connections are open", c.all)
	}
	for i, conn := range crowd {
		conn.SetReadDeadline(time.Now().Add(time.Minute))
		if i < len(crowd)-(most-2) {
			if _, err := conn.Read(make([]byte, 1)); err == nil {
				t.Errorf("connection %d of the crowd goes on", i)
			}
		}
	}
	for _, conn := range []net.Conn{person, other, crowd[len(crowd)-1]} {
		if _, err := io.WriteString(conn, "x"); err != nil {
			t.Errorf("%v was shut out: %v", conn.LocalAddr(), err)
		}
	}
	if n, err := served.Read(make([]byte, 1)); n != 1 {
		t.Errorf("the person's connection: %v", err)
	}
	served.Close()
	served.Close() // as net/http may
	if c.all != most-1 || len(c.open) != 2 {
		t.Errorf("after one has left: %d connections of %d addresses", c.all, len(c.open))
	}
}

// TestCrowdBehindProxy: the connections of a proxy count for its clients, so the oldest one is not the one that goes.
func TestCrowdBehindProxy(t *testing.T) {
	c := newCrowd(nil, 3)
	enter := func(client string) (g, goes *guest) {
		g = &guest{crowd: c, from: authn.Network("127.0.0.1")}
		goes = c.enter(g)
		countFor(httptest.NewRequestWithContext(withGuest(t.Context(), tls.Server(g, nil)), get, "/", nil), netip.MustParseAddr(client))
		return g, goes
	}
	person, _ := enter("192.0.2.1")
	first, _ := enter("192.0.2.2")
	enter("192.0.2.2")
	if _, goes := enter("192.0.2.2"); goes != first {
		t.Errorf("%+v has to go", goes)
	}
	c.leave(person)
	if c.move(person, authn.Network("192.0.2.3")); c.all != 3 || len(c.open) != 1 {
		t.Errorf("after one has left: %d connections of %d addresses", c.all, len(c.open))
	}
}
