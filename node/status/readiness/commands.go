package readiness

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/text"
)

// runOn names the nodes of some facts after a command that acts only where it is run. As a comment, the names can be pasted with it.
func (s *survey) runOn(command string, facts []fact) string {
	if !slices.ContainsFunc(facts, func(f fact) bool { return f.name != s.Node }) {
		return command
	}
	return command + "  # on " + namesOf(facts)
}

// runOnOneOf is runOn for a command that one of several nodes has to run.
func (s *survey) runOnOneOf(command string, nodes []string) string {
	if len(nodes) == 0 || slices.Contains(nodes, s.Node) {
		return command
	}
	return s.runOn(command, []fact{{name: nodes[0]}})
}

var defaultPorts = map[string]string{"https": "443", "http": "80", "sftp": "22"}

// AllowCommand returns the command with which root lets a node reach the addresses of some destinations or recipients.
func AllowCommand(addresses ...string) string {
	var entries []string
	for _, address := range addresses {
		if u, err := url.Parse(address); err == nil && u.Host != "" {
			address = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme]))
		}
		entries = append(entries, text.ShellWord(address))
	}

	slices.Sort(entries)
	return "keyferry configure --allow " + strings.Join(slices.Compact(entries), ",")
}
