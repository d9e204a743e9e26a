package config

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/audit"
)

// A [syslog] section that cannot work is refused before the node starts.
func TestSyslogConfig(t *testing.T) {
	good := func() *Syslog {
		return &Syslog{Address: "log.example:6514", CAFile: "/etc/keyferry/syslog-ca.pem"}
	}

	c := good()
	if err := c.check(); err != nil || c.Facility != audit.DefaultFacility {
		t.Errorf("facility %q, %v", c.Facility, err)
	}

	for want, change := range map[string]func(*Syslog){
		"host:port":            func(c *Syslog) { c.Address = "log.example" },
		"not \":6514\"":        func(c *Syslog) { c.Address = ":6514" },
		"syslog.ca_file":       func(c *Syslog) { c.CAFile = "" },
		"must be set together": func(c *Syslog) { c.Certificate = "/etc/x.pem" },
		"syslog.key must": func(c *Syslog) {
			c.Certificate = "/etc/x.pem"
			c.Key = "y.pem"
		},
		"facility \"mail\"": func(c *Syslog) { c.Facility = "mail" },
	} {
		c := good()
		change(c)
		if err := c.check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %s", c, err, want)
		}
	}
}
