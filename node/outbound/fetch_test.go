package outbound

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestFetch(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a server that is not allowed was asked") }))
	defer other.Close()

	mux := http.NewServeMux()
	mux.HandleFunc("/list", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "list") })
	mux.HandleFunc("/long", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "too long") })
	mux.Handle("/moved", http.RedirectHandler("/list", http.StatusFound))
	mux.Handle("/away", http.RedirectHandler(other.URL, http.StatusFound))
	server := httptest.NewServer(mux)
	defer server.Close()

	host := server.Listener.Addr().String()
	l := Open("node1", t.TempDir(), Allowed{host})
	for address, want := range map[string]string{
		server.URL + "/list":           "list",
		server.URL + "/moved":          "list",
		server.URL + "/long":           "more than 4 bytes",
		server.URL + "/missing":        "status 404",
		server.URL + "/away":           "allowed_addresses",
		other.URL:                      "allowed_addresses",
		"http://a:b@" + host + "/list": "password",
		host:                           "http://",
	} {
		content, err := l.Fetch(t.Context(), address, 4)
		got := string(content)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || (err == nil) != (want == "list") {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
}
