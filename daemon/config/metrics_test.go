package config

import (
	"strings"
	"testing"
)

// TestMetricsConfig: other machines cannot ask by mistake.
func TestMetricsConfig(t *testing.T) {
	for _, c := range []struct {
		listen, token, says string
		local               bool
	}{
		{"127.0.0.1:9464", "", "", true}, {"[::1]:9464", "", "", true}, {"127.0.0.1:9464", "/etc/token", "", true},
		{"0.0.0.0:9464", "/etc/token", "", false}, {"localhost:9464", "/etc/token", "", false},
		{"0.0.0.0:9464", "", "other machines can reach", false},
		{":9464", "", "other machines can reach", false},
		{"[::]:9464", "", "other machines can reach", false},
		{"9464", "", "host:port", false}, {"", "", "host:port", false}, {"127.0.0.1:9464", "token", "absolute path", true},
	} {
		m := Metrics{Listen: c.listen, TokenFile: c.token}
		err := m.check()
		if (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) || m.Local() != c.local {
			t.Errorf("%+v: %v, only from here: %t", c, err, m.Local())
		}
	}
}
