package authn

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// open begins a session and returns its cookie.
func open(t *testing.T, s *Store[string], account string) *http.Cookie {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	w := httptest.NewRecorder()
	session, err := s.Open(r)
	if err != nil {
		t.Fatal(err)
	}

	session.Data = account
	if err := session.Save(w, r); err != nil {
		t.Fatal(err)
	}

	cookies := w.Result().Cookies()
	if len(cookies) != 1 {
		t.Fatalf("%d cookies", len(cookies))
	}
	return cookies[0]
}

// whose tells to whom a cookie's session belongs; "" when it opens none.
func whose(t *testing.T, s *Store[string], c *http.Cookie) string {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.AddCookie(c)
	session, err := s.Open(r)
	if err != nil {
		t.Fatal(err)
	}
	return session.Data
}

// TestSessionEnds: after a while without a click, and after a working day in any case.
func TestSessionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewStore[string]("node1", nil)
		c := open(t, s, "alice")
		time.Sleep(DefaultSessionIdle - time.Second)
		if whose(t, s, c) != "alice" {
			t.Fatal("the session ended too early")
		}

		time.Sleep(DefaultSessionIdle)
		if whose(t, s, c) != "" || len(s.live) != 0 {
			t.Fatal("an idle session is still there")
		}

		c = open(t, s, "alice")
		for began := time.Now(); time.Since(began) < SessionLifetime-time.Minute; time.Sleep(time.Minute) {
			if whose(t, s, c) != "alice" {
				t.Fatalf("the session ended after %v", time.Since(began))
			}
		}

		time.Sleep(time.Minute)
		if whose(t, s, c) != "" {
			t.Fatal("a session is older than a working day")
		}
	})
}

// TestSessionCookie looks at what the browser is given, and at what it is not.
func TestSessionCookie(t *testing.T) {
	s := NewStore[string]("node1", nil)
	c := open(t, s, "alice")
	if c.Name != "__Host-keyferry-node1" || !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != "/" || c.Domain != "" || c.MaxAge != 0 {
		t.Errorf("the cookie is %+v", c)
	}
	if len(c.Value) < 52 { // 256 bits at 5 bits a character
		t.Errorf("the token is short: %d", len(c.Value))
	}

	for id := range s.live {
		if strings.Contains(id, c.Value) || id == c.Value {
			t.Error("the store holds the token itself")
		}
	}

	for _, wrong := range []string{"", "x", c.Value + "x", hashCookie(c.Value)} {
		if who := whose(t, s, &http.Cookie{Name: c.Name, Value: wrong}); who != "" {
			t.Errorf("the token %q opens the session of %s", wrong, who)
		}
	}
}

// TestSessionsAreBounded: the one idle for longest makes room.
func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewStore[string]("node1", nil)
		first := open(t, s, "first")
		second := open(t, s, "second")
		time.Sleep(time.Second)
		whose(t, s, first) // is used again
		for i := range maxSessions {
			time.Sleep(time.Millisecond)
			open(t, s, fmt.Sprint(i))
		}

		if len(s.live) != maxSessions {
			t.Errorf("%d sessions", len(s.live))
		}
		if whose(t, s, second) != "" {
			t.Error("the session idle for longest is still there")
		}
	})
}

// TestSavingAnEndedSession does not bring it back.
func TestSavingAnEndedSession(t *testing.T) {
	s := NewStore[string]("node1", nil)
	c := open(t, s, "alice")
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	w := httptest.NewRecorder()
	r.AddCookie(c)
	session, err := s.Open(r)
	if err != nil {
		t.Fatal(err)
	}

	s.delete(session.ID())
	if err := session.Save(w, r); err != nil {
		t.Fatal(err)
	}
	if len(s.live) != 0 || len(w.Result().Cookies()) != 0 {
		t.Error("an ended session is there again")
	}
}

// TestIdleTimeIsASetting: it holds for sessions that are open when it changes.
func TestIdleTimeIsASetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idle := time.Hour
		s := NewStore[string]("node1", func() time.Duration { return idle })
		c := open(t, s, "alice")
		time.Sleep(59 * time.Minute)
		if whose(t, s, c) != "alice" {
			t.Fatal("the session ended too early")
		}
		time.Sleep(5 * time.Minute)
		idle = 5 * time.Minute
		if whose(t, s, c) != "" {
			t.Fatal("the session is older than the new setting allows")
		}
	})
}
