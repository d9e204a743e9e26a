package config

import (
	"strings"
	"testing"
)

func TestWebConfRefuses(t *testing.T) {
	for _, c := range []struct {
		settings WebConf
		want     string
	}{
		{WebConf{Key: "/a"}, "webconf.certificate is missing"},
		{WebConf{Certificate: "console.crt"}, "webconf.certificate must be the absolute path"},
		{WebConf{Certificate: "/a", Key: "-----BEGIN PRIVATE KEY-----"}, "webconf.key must be the absolute path"},
		{WebConf{TrustedProxies: []string{"localhost"}}, `webconf.trusted_proxies: "localhost" is not an IP address`},
	} {
		c.settings.URL = "https://node1"
		if err := c.settings.check(); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "BEGIN") {
			t.Errorf("%+v: %v, want %q", c.settings, err, c.want)
		}
	}
}
