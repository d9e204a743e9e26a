package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/audit"
)

// Syslog is a server that receives RFC 5424 messages over TLS (RFC 5425). Its files are read for each connection, so that an
// invalid one cannot keep a node from starting; the console and the log report the error.
type Syslog struct {
	Address     string `toml:"address" comment:"host:port of the syslog server; its certificate must name the host"`
	CAFile      string `toml:"ca_file" comment:"file with the issuer of the server's certificate"`
	Certificate string `toml:"certificate,omitempty" comment:"file with a client certificate, if the server requires one"`
	Key         string `toml:"key,omitempty" comment:"file with its key"`
	Facility    string `toml:"facility,omitempty" comment:"facility of the messages, such as local0; default: authpriv"`
}

func (c *Syslog) check() error {
	if host, port, err := net.SplitHostPort(c.Address); err != nil || host == "" || port == "" {
		return fmt.Errorf("syslog.address must be host:port, not %q", c.Address)
	}
	if (c.Certificate == "") != (c.Key == "") {
		return errors.New("syslog.certificate and syslog.key must be set together")
	}

	for _, p := range []struct{ what, path string }{{"ca_file", c.CAFile}, {"certificate", c.Certificate}, {"key", c.Key}} {
		if (p.path != "" && !filepath.IsAbs(p.path)) || (p.path == "" && p.what == "ca_file") {
			return fmt.Errorf("syslog.%s must be an absolute path, not %q", p.what, p.path)
		}
	}

	c.Facility = cmp.Or(c.Facility, audit.DefaultFacility)
	if _, ok := audit.SyslogFacilities[c.Facility]; !ok {
		return fmt.Errorf("syslog.facility %q does not exist; use one of %s", c.Facility, strings.Join(slices.Sorted(maps.Keys(audit.SyslogFacilities)), ", "))
	}
	return nil
}
