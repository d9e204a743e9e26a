package authn

import "strings"

// BrowserName returns the browser family in a User-Agent. It is one of a few fixed words, because it goes into the audit log and pages.
func BrowserName(agent string) string {
	// The order matters: most browsers claim to be several others too.
	for _, b := range []struct{ token, name string }{
		{"Firefox/", "Firefox"}, {"Edg/", "Edge"}, {"OPR/", "Opera"}, {"Chrome/", "Chrome"}, {"Safari/", "Safari"}, {"curl/", "curl"},
	} {
		if strings.Contains(agent, b.token) {
			return b.name
		}
	}
	return "unknown client"
}
