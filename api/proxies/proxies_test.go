package proxies

import (
	"strings"
	"testing"
)

func TestClient(t *testing.T) {
	trusted, err := Parse([]string{"10.0.0.0/24", "::1", "::ffff:10.1.1.1"})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name, from string
		header     []string
		want       string
		forwarded  bool
	}{
		{"no proxy", "192.0.2.1:5", nil, "192.0.2.1", false},
		{"header of a stranger", "192.0.2.1:5", []string{"192.0.2.9"}, "192.0.2.1", false},
		{"loopback is not trusted by default", "127.0.0.1:5", []string{"192.0.2.9"}, "127.0.0.1", false},
		{"the proxy itself", "10.0.0.1:5", nil, "10.0.0.1", false},
		{"one proxy", "10.0.0.1:5", []string{"192.0.2.9"}, "192.0.2.9", true},
		{"the client has sent a header", "10.0.0.1:5", []string{"10.0.0.7, 198.51.100.1, 192.0.2.9"}, "192.0.2.9", true},
		{"two proxies", "[::1]:5", []string{"198.51.100.1,192.0.2.9, 10.1.1.1"}, "192.0.2.9", true},
		{"two lines", "10.0.0.1:5", []string{"198.51.100.1", "192.0.2.9"}, "192.0.2.9", true},
		{"only proxies", "10.0.0.1:5", []string{"10.0.0.3, 10.0.0.2"}, "10.0.0.3", true},
		{"port", "[::ffff:10.0.0.1]:5", []string{"192.0.2.9:4711"}, "192.0.2.9", true},
		{"IPv6 with port", "10.0.0.1:5", []string{"[2001:DB8::1]:4711"}, "2001:db8::1", true},
		{"text as a zone", "10.0.0.1:5", []string{"fe80::1%<b>"}, "fe80::1", true},
		{"nothing beyond what is no address", "10.0.0.1:5", []string{"192.0.2.9, unknown"}, "10.0.0.1", false},
		{"Unix socket", "@", []string{"192.0.2.9"}, "invalid IP", false},
	} {
		got, forwarded := trusted.Client(c.from, c.header)
		if got.String() != c.want || forwarded != c.forwarded {
			t.Errorf("%s: %v, %v; want %s, %v", c.name, got, forwarded, c.want, c.forwarded)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"":                   "is not an IP address",
		"proxy.example":      "is not an IP address",
		"10.0.0.1:443":       "is not an IP address",
		"10.0.0.1, 10.0.0.2": "is not an IP address",
		"0.0.0.0/0":          "every client",
		"::/0":               "every client",
		"10.0.0.7/24":        "10.0.0.7 for the address, or 10.0.0.0/24",
	} {
		if _, err := Parse([]string{text}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
