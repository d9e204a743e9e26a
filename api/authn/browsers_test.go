package authn

import "testing"

// TestBrowserNames are ours, whatever a browser says.
func TestBrowserNames(t *testing.T) {
	for agent, want := range map[string]string{
		"Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0":                                              "Firefox",
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0 Safari/537.36 Edg/156": "Edge",
		"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0 Safari/537.36":                   "Chrome",
		"Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.4 Safari/605.1.15":                       "Safari",
		"": "unknown client", "<script>alert(1)</script>": "unknown client", "\xff\x00": "unknown client",
	} {
		if got := BrowserName(agent); got != want {
			t.Errorf("%q is %s", agent, got)
		}
	}
}
